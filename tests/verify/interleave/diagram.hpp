// Draws a schedule as text, with one column per client and one line per step.
//
//     diagram steps{2};
//     steps.add_request(0, bytes);                     // "SET lock:thing <A> NX PX 60000", "EVAL ... lock:thing"
//     steps.add(0, "CRASHES");  steps.add_remark("TIME PASSES");
//     std::cout << steps.text();
#pragma once

namespace tranca::interleave {

inline constexpr std::size_t token_size = 32;

// Returns the owner tokens in a request.
[[nodiscard]] std::vector<std::string> tokens_in(std::string_view bytes);

class diagram {
public:
    explicit diagram(std::size_t clients) : clients_(clients) {}

    void add(std::size_t client, std::string text) { lines_.push_back({client, std::move(text)}); }
    void add_remark(std::string text) { add(clients_, std::move(text)); }
    void add_request(std::size_t client, std::string_view bytes, std::string_view remark = {});
    [[nodiscard]] std::string text() const;

private:
    struct line {
        std::size_t column;
        std::string text;
    };

    [[nodiscard]] std::string describe(const std::vector<std::string>& command) const;

    std::size_t clients_;
    std::vector<line> lines_;
    std::map<std::string, char> owners_;  // maps an owner token to the first client that sent it
};

}  // namespace tranca::interleave
