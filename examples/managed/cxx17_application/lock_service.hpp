// The application's own C++17 interface to tranca::managed::mutex.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

class lock_service {
public:
    explicit lock_service(const std::string& url);
    ~lock_service();

    /// Runs `work` under a lock that is renewed automatically, and returns false if the lock stays busy for `wait`.
    /// Throws tranca::error if Redis is unavailable or the lock is lost. Thread-safe.
    bool run_locked(const std::string& name, std::chrono::milliseconds wait,
                    const std::function<void(std::uint64_t fencing_token)>& work) const;

private:
    struct implementation;
    std::unique_ptr<implementation> implementation_;
};
