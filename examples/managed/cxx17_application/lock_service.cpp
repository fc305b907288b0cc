// The only source file of the application that is compiled as C++20.
#include "lock_service.hpp"

#include <tranca/managed.hpp>

struct lock_service::implementation {
    explicit implementation(const std::string& url) : redis(url) {}
    tranca::managed::client redis;
};

lock_service::lock_service(const std::string& url) : implementation_(std::make_unique<implementation>(url)) {}
lock_service::~lock_service() = default;

bool lock_service::run_locked(const std::string& name, std::chrono::milliseconds wait,
                              const std::function<void(std::uint64_t)>& work) const {
    const auto held = tranca::managed::mutex{implementation_->redis, name}.try_acquire_for(wait);
    if (!held) return false;
    work(held.fence().value());
    if (!held) throw tranca::lease_lost{name};
    return true;
}
