// The implementation for Windows 10 version 2004 or later. Before that, WSAPoll() did not report a refused connection.

#include <tranca/managed/detail/system/native.hpp>

#ifdef _WIN32

#include <algorithm>
#include <memory>
#include <new>

namespace tranca::inline TRANCA_ABI::managed::detail::os {

namespace {

// Winsock takes buffer sizes as int.
int size_for_winsock(std::size_t size) noexcept { return static_cast<int>((std::min)(size, std::size_t{1} << 30)); }

int open_socket_of_type(int family, int type) noexcept {
    start_sockets();
    const SOCKET opened = ::WSASocketW(family, type, 0, nullptr, 0, WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT);
    if (opened == INVALID_SOCKET) return -1;
    u_long is_non_blocking = 1;
    ::ioctlsocket(opened, static_cast<long>(FIONBIO), &is_non_blocking);
    return static_cast<int>(opened);
}

#ifdef __GLIBCXX__
// Stop tokens use a table that libstdc++ creates on first use, with a call of atexit(). That call blocks during exit(),
// where the destructor of a client would wait for it. So the table is created when the module is loaded.
[[gnu::constructor(101)]] void create_table_of_atomic_waits() { std::atomic<int>{}.notify_one(); }
#endif

}  // namespace

void pin_module() noexcept {
    static const wchar_t in_this_module = 0;
    HMODULE module = nullptr;
    ::GetModuleHandleExW(GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS | GET_MODULE_HANDLE_EX_FLAG_PIN, &in_this_module,
                         &module);
}

void call_around_fork(void (*)(), void (*)(), void (*)()) noexcept {}

std::thread start_thread(std::function<void()> work) { return std::thread{std::move(work)}; }

std::string make_private_directory(const std::string&) { return {}; }
int start_child(const std::vector<std::string>&) { return -1; }
bool reap_child(int) noexcept { return true; }
void kill_child(int) noexcept {}

// WSACleanup() is never called, because a static guard releases its lock after main() has returned.
std::error_code last_error() noexcept {
    const int failure = ::WSAGetLastError();
    if (failure == WSAEMFILE || failure == WSAENOBUFS) return std::make_error_code(std::errc::too_many_files_open);
    return {failure, std::system_category()};
}

bool would_block() noexcept { return ::WSAGetLastError() == WSAEWOULDBLOCK; }

void close(int descriptor) noexcept { ::closesocket(native_socket(descriptor)); }

// The entries must be converted and filtered, because WSAPoll() uses a different layout than poll(), reports negative
// descriptors as invalid, and fails if there is no valid one.
int poll(std::span<poll_entry> entries, std::chrono::nanoseconds limit) noexcept {
    const auto time = std::chrono::ceil<std::chrono::milliseconds>(limit).count();
    std::array<WSAPOLLFD, 32> stack_entries;
    const std::unique_ptr<WSAPOLLFD[]> heap_entries{
        entries.size() > stack_entries.size() ? new (std::nothrow) WSAPOLLFD[entries.size()] : nullptr};
    auto* const native = entries.size() > stack_entries.size() ? heap_entries.get() : stack_entries.data();
    if (native == nullptr) {
        ::WSASetLastError(WSAENOBUFS);
        return -1;
    }
    ULONG count = 0;
    for (auto& entry : entries) {
        entry.revents = 0;
        const int events = (entry.events & readable ? POLLRDNORM : 0) | (entry.events & writable ? POLLWRNORM : 0);
        if (entry.descriptor >= 0) native[count++] = {native_socket(entry.descriptor), static_cast<SHORT>(events), 0};
    }
    if (count == 0) {
        ::Sleep(static_cast<DWORD>(time));
        return 0;
    }
    const int ready = ::WSAPoll(native, count, static_cast<INT>(time));
    if (ready <= 0) return ready;
    constexpr int failed = 8;  // Any bit other than `readable` and `writable` would do.
    const auto* result = native;
    for (auto& entry : entries) {
        const int events = entry.descriptor >= 0 ? (result++)->revents : 0;
        entry.revents = static_cast<short>((events & POLLRDNORM ? readable : 0) | (events & POLLWRNORM ? writable : 0) |
                                           (events & ~(POLLRDNORM | POLLWRNORM) ? failed : 0));
    }
    return ready;
}

// WSAPoll() accepts only sockets, so an event is a loopback UDP socket. Connecting it to itself excludes other senders.
event::event() noexcept {
    const int descriptor = open_socket_of_type(AF_INET, SOCK_DGRAM);
    if (descriptor < 0) return;
    sockaddr_in loopback{};
    loopback.sin_family = AF_INET;
    loopback.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
    auto* const address = reinterpret_cast<sockaddr*>(&loopback);
    int size = sizeof loopback;
    const SOCKET opened = native_socket(descriptor);
    if (::bind(opened, address, size) != 0 || ::getsockname(opened, address, &size) != 0 ||
        ::connect(opened, address, size) != 0) {
        close(descriptor);
        return;
    }
    read_end_ = write_end_ = descriptor;
    while (reset()) {  // Discard any datagrams that arrived before connect().
    }
}

// A lost signal would never be repeated, so this retries through a brief shortage of buffers.
void event::signal() const noexcept {
    for (int attempt = 0; attempt < 100; ++attempt) {
        if (::send(native_socket(write_end_), "", 1, 0) == 1) return;
        if (::WSAGetLastError() != WSAENOBUFS && !would_block()) return;
        ::Sleep(1);
    }
}

bool event::reset() const noexcept {
    char byte = 0;
    return ::recv(native_socket(read_end_), &byte, 1, 0) >= 0 || ::WSAGetLastError() == WSAEMSGSIZE;
}

int open_socket(int family) noexcept { return open_socket_of_type(family, SOCK_STREAM); }

std::ptrdiff_t send(int descriptor, std::span<const char> bytes) noexcept {
    return ::send(native_socket(descriptor), bytes.data(), size_for_winsock(bytes.size()), 0);
}

std::ptrdiff_t receive(int descriptor, std::span<char> buffer) noexcept {
    return ::recv(native_socket(descriptor), buffer.data(), size_for_winsock(buffer.size()), 0);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail::os

#endif
