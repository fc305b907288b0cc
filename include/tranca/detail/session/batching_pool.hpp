#pragma once

// Lets hundreds of threads share a few contexts. A claim or release that would have to wait for a context joins a
// *batch*. The first thread of the batch waits as usual, and then sends all its requests as one pipeline.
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

    /// Appends a request and the commands that take it back, unless the batch is too full for them.
    [[nodiscard]] bool try_add(const command_words& command, const command_list& undo) {
        // After a stall, Redis runs only the first 16 KB from a client that has left, which must include the undo
        // commands.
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

    /// Only the first call counts. Only the first thread of the batch may call this and is_finished().
    void finish(outcome result) {
        if (!is_finished_) promise_.set_value(std::move(result));
        is_finished_ = true;
    }

    [[nodiscard]] bool is_finished() const noexcept { return is_finished_; }

    /// Waits for finish(), and returns its argument.
    [[nodiscard]] const outcome& wait() const { return outcome_.get(); }

    std::vector<command_words> commands;  ///< These refer to the memory of their threads, which wait for finish().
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

/// An owned_pool with batches. It must use TCP, because a Unix socket loses the undo commands after a stall.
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
        return run(commands, options.undo, start);  // Also if the batch was not sent, with the time that is left.
    }

private:
    using batch_ptr = std::shared_ptr<request_batch>;

    struct gathering {
        std::mutex mutex;
        batch_ptr batch;  // The one that requests can still join, or null.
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

    // Sends the batch, and returns the reply to its first request. If this thread has to open a context, which can take
    // any time, it lets the other threads go and sends only its own request.
    reply lead(const batch_ptr& batch, const undo_command& own_undo, clock::time_point start) {
        request_batch::outcome result = request_batch::not_sent{};
        const auto finish = [&] {
            close(batch);
            batch->finish(std::move(result));
        };
        const auto send = [&](hiredis::owned_context& context) {
            if (batch->is_finished()) return context.run({batch->commands.front()}, own_undo, {}).front();
            close(batch);
            result = error{errc::no_resources, "sending a pipeline", effect::in_doubt};  // In case of std::bad_alloc.
            auto replies = context.run(batch->commands, [&] { return batch->undo_commands; }, {});
            auto first = replies.front();
            result = std::move(replies);
            return first;
        };

        // The other threads wake only when the context is back in the pool. Otherwise, their retries after a failure
        // would get contexts that are just as stale.
        const scope_exit finish_at_last{finish};
        try {
            return with_context(start, send, /*before_opening=*/finish);
        } catch (const error& failure) {
            if (std::holds_alternative<request_batch::not_sent>(result)) throw;
            // Behind a proxy, even a rejection of the connection may come from one shard, while the others have
            // written.
            result = with_effect(failure, effect::in_doubt);
            throw error{std::get<error>(result)};
        }
    }

    process_local<gathering> gathering_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
