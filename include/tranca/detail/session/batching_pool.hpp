#pragma once

// Lets hundreds of threads share a few contexts. A claim (one attempt to take a lock) or a release that would have to
// wait for a context joins a *batch*. The first thread of the batch, its *leader*, waits for a context as usual, and
// then sends all requests of the batch as one pipeline.
//
// The requests of a batch share any failure of their socket. That is why renewals, commits and the application's
// commands never join one: a single silent socket would lose many leases, or leave many writes in doubt.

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
    using outcome = std::variant<not_sent, std::vector<reply>, error>;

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

    /// Hands the outcome to the waiting threads. Calls after the first are ignored. Only the leader may call finish()
    /// and is_finished().
    void finish(outcome result) {
        if (!is_finished_) promise_.set_value(std::move(result));
        is_finished_ = true;
    }

    [[nodiscard]] bool is_finished() const noexcept { return is_finished_; }

    /// Waits for finish(), and returns its argument.
    [[nodiscard]] const outcome& wait() const { return outcome_.get(); }

    /// Views into the memory of the requesting threads, which stay valid because those threads wait for finish().
    std::vector<command_words> commands;
    command_list undo_commands;

private:
    [[nodiscard]] static std::size_t encoded_size(const command_words& command) noexcept {
        constexpr std::size_t max_framing = 10;  // As in "$16000\r\n" before a word, and "\r\n" after it.
        std::size_t size = max_framing;
        for (const auto word : command)
            size += max_framing + word.size();
        return size;
    }

    std::size_t bytes_ = 0;
    bool is_finished_ = false;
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
        }
        // A request whose batch was not sent also ends up here, and waits for a context for the rest of its timeout.
        return run(commands, options.undo, start);
    }

private:
    using batch_ptr = std::shared_ptr<request_batch>;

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

    // Sends the batch as its leader, and returns the reply to the leader's own request. Opening a context can take
    // arbitrarily long, so a leader that has to open one first finishes the batch as `not_sent`. Each thread then sends
    // its own request.
    reply lead(const batch_ptr& batch, const undo_command& own_undo, clock::time_point start) {
        request_batch::outcome result = request_batch::not_sent{};
        const auto finish = [&] {
            close(batch);
            batch->finish(std::move(result));
        };
        const auto send = [&](hiredis::owned_context& context) {
            if (batch->is_finished()) return context.run({batch->commands.front()}, own_undo, {}).front();
            close(batch);
            // The other threads get this outcome if the lines below throw std::bad_alloc.
            result = error{errc::no_resources, "sending a pipeline", effect::in_doubt};
            auto replies = context.run(batch->commands, [&] { return batch->undo_commands; }, {});
            auto first = replies.front();
            result = std::move(replies);
            return first;
        };

        // Wake the other threads only after the context has been given back, which is when the pool notices a failure
        // and closes its idle contexts. Otherwise, the threads could retry on those stale contexts.
        const scope_exit finish_at_last{finish};
        try {
            return with_context(start, send, /*before_opening=*/finish);
        } catch (const error& failure) {
            if (std::holds_alternative<request_batch::not_sent>(result)) throw;
            // Once the batch has been sent, every failure is in doubt. Behind a proxy, even a reply that rejects the
            // connection may come from a single shard, while the other shards have run their commands.
            result = with_effect(failure, effect::in_doubt);
            throw error{std::get<error>(result)};
        }
    }

    process_local<gathering> gathering_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
