// One thread acquires and releases a mutex while it holds another. A client that has a lease to renew sends all
// requests through its I/O thread, which holding the outer lock on a separate client avoids.

#include "support/suite.hpp"
#include "support/with_client.hpp"

namespace tranca::bench {
namespace {

class nested_lock final : public lock {
public:
    nested_lock(std::unique_ptr<lock> outer, std::unique_ptr<lock> inner)
        : outer_(std::move(outer)), inner_(std::move(inner)) {
        outer_->acquire();
    }
    ~nested_lock() override { outer_->release(); }

    void acquire() override { inner_->acquire(); }
    bool release() override { return inner_->release(); }

private:
    std::unique_ptr<lock> outer_;
    std::unique_ptr<lock> inner_;
};

enum class outer_client { same, separate };

library nested(library subject, outer_client choice) {
    if (choice == outer_client::separate) subject.name += "_two_clients";
    subject.make_client = [choice, make_client = subject.make_client](const client_settings& settings) -> lock_factory {
        const auto make_inner = make_client(settings);
        const auto make_outer = choice == outer_client::same ? make_inner : make_client(settings);
        return [=](const std::string& name) {
            return std::make_unique<nested_lock>(make_outer(name + "outer"), make_inner(name));
        };
    };
    return subject;
}

const bool nested_mutex =
    add("nested_mutex", {},
        {nested(raw_hiredis<set_nx_lock>(), outer_client::same), nested(tranca_mutex(), outer_client::same),
         nested(tranca_mutex(), outer_client::separate)});

}  // namespace
}  // namespace tranca::bench
