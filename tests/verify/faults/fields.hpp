// Converts a struct to one line of text and back, as in `t=17 lock="thing"`.
//
// `each_field(use)` must call use(name, member) for every member. A vector repeats its name for each element.
#pragma once

#include <algorithm>
#include <chrono>
#include <iomanip>
#include <sstream>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <vector>

namespace tranca::faults_test {

template <class Value>
void write_field(std::ostream& out, const char* name, Value value) {
    if constexpr (std::is_same_v<Value, std::vector<std::string>>) {
        for (const auto& element : value)
            write_field(out, name, element);
    } else if constexpr (std::is_same_v<Value, std::string>) {
        std::ranges::replace(value, '\n', ' ');
        out << name << '=' << std::quoted(value) << ' ';
    } else if constexpr (std::is_same_v<Value, std::chrono::milliseconds>) {
        write_field(out, name, value.count());
    } else if constexpr (std::is_enum_v<Value>) {
        write_field(out, name, static_cast<int>(value));
    } else {
        out << name << '=' << value << ' ';
    }
}

template <class Value>
void read_value(std::istream& in, Value& value) {
    if constexpr (std::is_same_v<Value, std::vector<std::string>>) {
        read_value(in, value.emplace_back());
    } else if constexpr (std::is_same_v<Value, std::string>) {
        in >> std::quoted(value);
    } else if constexpr (std::is_arithmetic_v<Value>) {
        in >> value;
    } else {  // a duration or an enum
        long long number = 0;
        in >> number;
        value = static_cast<Value>(number);
    }
}

/// Sets the members that the line names. Throws std::runtime_error if it is malformed.
void read_fields(const std::string& line, const auto& each_field) {
    std::istringstream in{line};
    for (std::string name; std::getline(in >> std::ws, name, '=');) {
        bool is_known = false;
        each_field([&](const char* candidate, auto& member) {
            if (name != candidate) return;
            read_value(in, member);
            is_known = true;
        });
        if (!is_known || !in) throw std::runtime_error{"malformed field " + name + " in: " + line};
    }
}

}  // namespace tranca::faults_test
