#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <string_view>

#include <tranca/acquirable.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

class client;

/// A mutex that the thread which holds it may acquire again. In Redis it is the tranca::mutex of the same name.
///
///     tranca::recursive_mutex account{redis, "account:7"};
///     tranca::guard outer = account.acquire();
///     tranca::guard inner = account.acquire();     // at once, without a request; the last guard releases
///
/// Guarantees
/// - All that a mutex guarantees. It works with lockable.
/// - The thread may also enter through another recursive_mutex of the same name and client. The first options stay.
/// - Its guards share the lease, the fence and lost(). They may end in any order, and on any thread.
/// - Only the last guard ends the lease. For the others, release_after() and abandon() are the same as release().
/// - Entering a lease that was lost throws lease_lost. After its last guard has ended, the thread can acquire anew.
/// - The owner is the thread that acquired it. No later thread is taken for it, and a child after fork() owns nothing.
///
/// Not guaranteed
/// - Recursion through another client, a tranca::mutex, or another copy of the library, as in a plug-in.
/// - Exclusion between fibers, such as those of Boost.Fiber. The library sees only their common thread, so a second
///   fiber enters the first one's lock. Use a tranca::mutex with fibers.
/// - A use by coroutines, which share and change threads. tranca::async and Asio refuse it when they are compiled.
///   Through a reference to acquirable they throw errc::invalid_argument.
class TRANCA_API recursive_mutex : public acquirable {
public:
    /// Throws errc::invalid_argument for a bad name or option. No I/O.
    recursive_mutex(const client& redis, std::string_view name, const mutex_options& options = {});
    // Give the client a name.
    recursive_mutex(const client&&, std::string_view, const mutex_options& = {}) = delete;
};

}  // namespace tranca::inline v2
