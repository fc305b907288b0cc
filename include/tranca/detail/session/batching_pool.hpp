#pragma once

// Lets hundreds of threads share a few contexts. A claim (one attempt to take a lock) or a release that would have to
// wait for a context joins a *batch*. The first thread of the batch, its *leader*, waits for a context as usual, and
// then sends all requests of the batch as one pipeline.
//
// The requests of a batch share any failure of their socket. That is why renewals, commits and the application's
// commands never join one: a single silent socket would lose many leases, or leave many writes in doubt.

#include <cassert>
#include <cstddef>
#include <future>
#include <memory>
#include <mutex>
#include <utility>
#include <variant>
#include <vector>

#include <tranca/detail/session/owned_pool.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The requests that share a pipeline, and its outcome.
class request_batch {
public:
    struct not_sent {};
    struct interrupted {};  ///< The leader has run out of memory after it began to send.
    using outcome = std::variant<not_sent, interrupted, std::vector<reply>, error>;

    enum class phase { waiting_for_context, sent, finished };

    /// Appends a request and its undo commands, which reverse it after a timeout (see undo_command). Returns false if
    /// the batch is too full for them.
    [[nodiscard]] bool try_add(const command_words& command, const command_list& undo) {
        // If a client disconnects while Redis is stalled, Redis later runs only the first 16 KB that the client has
        // sent. The requests and their undo commands must fit into that size together.
        constexpr std::size_t max_bytes = 16'000;
        auto bytes = bytes_ + encoded_size(command);
        for (const auto& each : undo)
            bytes += encoded_size(words_of(each));
        if (bytes > max_bytes && !commands.empty()) return false;
        bytes_ = bytes;
        undo_commands.insert(undo_commands.end(), undo.begin(), undo.end());
        commands.push_back(command);
        return true;
    }

    /// Hands the outcome to the waiting threads. The leader calls this exactly once.
    void finish(outcome result) {
        assert(progress != phase::finished);
        promise_.set_value(std::move(result));
        progress = phase::finished;
    }

    /// Waits for finish(), and returns its argument.
    [[nodiscard]] const outcome& wait() const { return outcome_.get(); }

    /// Views into the memory of the requesting threads, which stay valid because those threads wait for finish().
    std::vector<command_words> commands;
    command_list undo_commands;
    phase progress = phase::waiting_for_context;  ///< Only the leader may access this member.

private:
    [[nodiscard]] static std::size_t encoded_size(const command_words& command) noexcept {
        constexpr std::size_t max_framing = 10;  // As in "$16000\r\n" before a word, and "\r\n" after it.
        std::size_t size = max_framing;
        for (const auto word : command)
            size += max_framing + word.size();
        return size;
    }

    std::size_t bytes_ = 0;
    std::promise<outcome> promise_;
    const std::shared_future<outcome> outcome_ = promise_.get_future();
};

/// An owned_pool that batches requests. It must use TCP, because on a Unix socket the undo commands are lost after the
/// server has stalled.
class batching_pool final : public owned_pool {
public:
    explicit batching_pool(const connection_options& options) : owned_pool(options) {}

    std::vector<reply> pipeline(const std::vector<command_words>& commands, const send_options& options) override {
        follow_host_name();
        const auto start = clock::now();
        const bool may_be_batched = options.may_be_batched && commands.size() == 1;
        if (may_be_batched && is_busy()) {
            const auto [batch, position] = join(commands.front(), options.undo ? options.undo() : command_list{});
            if (position == 0) return {lead(batch, options.undo, start)};
            const auto& result = batch->wait();
            if (const auto* const replies = std::get_if<std::vector<reply>>(&result)) return {(*replies)[position]};
            if (const auto* const failure = std::get_if<error>(&result)) throw error{*failure};
            if (std::holds_alternative<request_batch::interrupted>(result))
                throw error(errc::no_resources, "sending a pipeline", effect::in_doubt);
        }
        // A request whose batch was not sent also ends up here, and waits for a context for the rest of its timeout.
        return run(commands, options.undo, start);
    }

private:
    using batch_ptr = std::shared_ptr<request_batch>;
    using phase = request_batch::phase;

    struct gathering {
        std::mutex mutex;
        batch_ptr batch;  // The batch that requests can still join, or null.
    };

    // Returns the request's batch, and its position there.
    std::pair<batch_ptr, std::size_t> join(const command_words& command, const command_list& undo) {
        auto& open = gathering_.get();
        const std::lock_guard lock{open.mutex};
        auto batch = open.batch;
        while (!batch || !batch->try_add(command, undo))
            batch = std::make_shared<request_batch>();
        open.batch = batch;
        return {batch, batch->commands.size() - 1};
    }

    void close(const batch_ptr& batch) {
        auto& open = gathering_.get();
        const std::lock_guard lock{open.mutex};
        if (open.batch == batch) open.batch.reset();
    }

    // Wakes the other threads without replies, unless they already have an outcome.
    void dissolve(const batch_ptr& batch) {
        if (batch->progress == phase::finished) return;
        close(batch);
        if (batch->progress == phase::sent) batch->finish(request_batch::interrupted{});
        else batch->finish(request_batch::not_sent{});
    }

    // Sends the batch, or only the leader's request if the batch has been dissolved.
    std::vector<reply> send(hiredis::owned_context& context, const batch_ptr& batch, const undo_command& own_undo) {
        if (batch->progress == phase::finished) return context.run({batch->commands.front()}, own_undo, {});
        close(batch);
        batch->progress = phase::sent;
        return context.run(batch->commands, [&] { return batch->undo_commands; }, {});
    }

    // Sends the batch as its leader, and returns the reply to the leader's own request. Opening a context can take
    // arbitrarily long, so a leader that has to open one first dissolves the batch, and each thread sends its own
    // request.
    //
    // A batch that was sent finishes only after its context has been given back, which is when the pool notices a
    // failure and closes its idle contexts. Otherwise, the other threads could retry on those stale contexts.
    reply lead(const batch_ptr& batch, const undo_command& own_undo, clock::time_point start) {
        const scope_exit leave_nobody_waiting{[&] { dissolve(batch); }};
        try {
            const auto work = [&](hiredis::owned_context& context) { return send(context, batch, own_undo); };
            auto replies = with_context(start, work, /*before_opening=*/[&] { dissolve(batch); });
            auto own_reply = replies.front();
            if (batch->progress == phase::sent) batch->finish(std::move(replies));
            return own_reply;
        } catch (const error& failure) {
            if (batch->progress != phase::sent) throw;
            // Once the batch has been sent, every failure is in doubt. Behind a proxy, even a reply that rejects the
            // connection may come from a single shard, while the other shards have run their commands.
            const auto shared_failure = with_effect(failure, effect::in_doubt);
            batch->finish(shared_failure);
            throw error{shared_failure};
        }
    }

    process_local<gathering> gathering_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
