// The implementation for Linux, macOS and FreeBSD. The last section has fallbacks for builds without linux.ipp.

#include <tranca/detail/system/threads.hpp>
#include <tranca/managed/detail/system/native.hpp>

#ifndef _WIN32

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/wait.h>
#ifdef TRANCA_SYSTEM_LINUX
#include <sys/prctl.h>
#endif

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <memory>

namespace tranca::inline TRANCA_ABI::managed::detail::os {

// The address of a function with external linkage could be that of another copy of the library.
static void in_this_module() noexcept {}

void pin_module() noexcept {
    Dl_info module{};
    if (::dladdr(reinterpret_cast<void*>(&in_this_module), &module) != 0)
        ::dlopen(module.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}

void call_around_fork(void (*before)(), void (*in_parent)(), void (*in_child)()) noexcept {
    ::pthread_atfork(before, in_parent, in_child);
}

std::thread start_thread(std::function<void()> work) { return start_thread_without_signals(std::move(work)); }

std::string make_private_directory(const std::string& prefix) {
    auto name = prefix + "XXXXXX";
    return ::mkdtemp(name.data()) != nullptr ? name : std::string{};
}

int start_child(const std::vector<std::string>& command) {
    auto words = command;
    std::vector<char*> arguments(words.size() + 1);
    std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
    const pid_t parent = ::getpid();
    const pid_t child = ::fork();
    if (child != 0) return child;
#ifdef TRANCA_SYSTEM_LINUX
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
#endif
    ::dup2(::open("/dev/null", O_RDWR), STDOUT_FILENO);
    if (::getppid() == parent) ::execvp(arguments.front(), arguments.data());
    ::_exit(127);
}

bool reap_child(int child) noexcept { return ::waitpid(child, nullptr, WNOHANG) == child; }

void kill_child(int child) noexcept {
    ::kill(child, SIGKILL);
    ::waitpid(child, nullptr, 0);
}

std::error_code last_error() noexcept { return {errno, std::generic_category()}; }

bool would_block() noexcept { return errno == EAGAIN || errno == EINTR; }
static_assert(EAGAIN == EWOULDBLOCK);

void close(int descriptor) noexcept { ::close(descriptor); }

int above_standard_streams(int descriptor) noexcept {
    if (descriptor < 0 || descriptor > STDERR_FILENO) return descriptor;
    const int moved = ::fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    const int failure = errno;
    ::close(descriptor);
    errno = failure;
    return moved;
}

std::ptrdiff_t send(int descriptor, std::span<const char> bytes) noexcept {
    return ::send(descriptor, bytes.data(), bytes.size(), MSG_NOSIGNAL);
}

std::ptrdiff_t receive(int descriptor, std::span<char> buffer) noexcept {
    return ::recv(descriptor, buffer.data(), buffer.size(), 0);
}

#ifndef TRANCA_SYSTEM_LINUX

// macOS cannot set these flags atomically when it creates a descriptor. A program that another thread spawns before
// they are set inherits the descriptor.
static int with_flags(int descriptor) noexcept {
    if (descriptor < 0) return descriptor;
    ::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
    ::fcntl(descriptor, F_SETFL, O_NONBLOCK);
    return above_standard_streams(descriptor);
}

int poll(std::span<poll_entry> entries, std::chrono::nanoseconds limit) noexcept {
    const auto time = static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(limit).count());
    const int ready = ::poll(native_entries(entries), static_cast<nfds_t>(entries.size()), time);
    return ready < 0 && errno == EINTR ? 0 : ready;
}

event::event() noexcept {
    std::array<int, 2> ends{};
    if (::pipe(ends.data()) != 0) return;
    std::ranges::transform(ends, ends.begin(), with_flags);
    if (ends[0] >= 0 && ends[1] >= 0) {
        read_end_ = ends[0];
        write_end_ = ends[1];
    } else {
        std::ranges::for_each(ends, close);
    }
}

void event::signal() const noexcept { [[maybe_unused]] const auto count = ::write(write_end_, "", 1); }

bool event::reset() const noexcept {
    char byte = 0;
    return ::read(read_end_, &byte, 1) == 1;
}

int open_socket(int family) noexcept {
    const int descriptor = with_flags(::socket(family, SOCK_STREAM, 0));
#ifdef __APPLE__  // Older versions ignore MSG_NOSIGNAL.
    const int on = 1;
    if (descriptor >= 0) ::setsockopt(descriptor, SOL_SOCKET, SO_NOSIGPIPE, &on, sizeof on);
#endif
    return descriptor;
}

#endif

}  // namespace tranca::inline TRANCA_ABI::managed::detail::os

#endif
