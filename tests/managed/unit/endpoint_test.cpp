// Tests the parsing, validation and printing of URLs and endpoints.
#include <tranca/managed/detail/net/discovery.hpp>

namespace tranca::testing {
namespace {

/// Formats the members that differ from their defaults, as in "host=h port=1".
class member_text {
public:
    template <class Value>
    member_text& add(const char* name, const Value& value, const Value& defaults) {
        if (value == defaults) return *this;
        text_ += std::string{text_.empty() ? "" : " "} + name + "=";
        if constexpr (std::is_same_v<Value, timespan>) text_ += std::to_string(value.count()) + "ms";
        else if constexpr (std::is_arithmetic_v<Value>) text_ += std::to_string(value);
        else text_ += value;
        return *this;
    }
    [[nodiscard]] const std::string& text() const { return text_; }

private:
    std::string text_;
};

std::string members_of(const endpoint& parsed, const endpoint& defaults = {}) {
    const std::vector<std::string> kinds{"tcp", "tls", "unix"};
    return member_text{}
        .add("kind", kinds[static_cast<std::size_t>(parsed.kind)], kinds[static_cast<std::size_t>(defaults.kind)])
        .add("host", parsed.host, defaults.host)
        .add("port", parsed.port, defaults.port)
        .add("path", parsed.path, defaults.path)
        .add("user", parsed.user, defaults.user)
        .add("password", parsed.password, defaults.password)
        .add("database", parsed.database, defaults.database)
        .add("client_name", parsed.client_name, defaults.client_name)
        .add("connect_timeout", parsed.connect_timeout, defaults.connect_timeout)
        .add("command_timeout", parsed.command_timeout, defaults.command_timeout)
        .add("ca_file", parsed.tls.ca_file, defaults.tls.ca_file)
        .add("ca_directory", parsed.tls.ca_directory, defaults.tls.ca_directory)
        .add("certificate", parsed.tls.certificate, defaults.tls.certificate)
        .add("private_key", parsed.tls.private_key, defaults.tls.private_key)
        .add("server_name", parsed.tls.server_name, defaults.tls.server_name)
        .add("verify", parsed.tls.verify, defaults.tls.verify)
        .text();
}

std::string read_url(const std::string& url) {
    const auto parsed = endpoint::parse(url);
    std::string text;
    for (const auto& one : parsed.seeds)
        text += one.host + " " + std::to_string(one.port) + ", ";
    const endpoint defaults{.host = parsed.seeds.empty() ? "127.0.0.1" : ""};
    const auto sentinel_members = member_text{}
                                      .add("master", parsed.master_name, ""s)
                                      .add("user", parsed.sentinel_user, ""s)
                                      .add("password", parsed.sentinel_password, ""s)
                                      .add("sentinel_timeout", parsed.sentinel_timeout, timespan{500ms})
                                      .add("check_every", parsed.check_every, timespan{1'000ms});
    return text + (parsed.master_name.empty() ? "" : sentinel_members.text() + "; ") + members_of(parsed, defaults);
}

struct url_example {
    std::string url;
    std::string result;
};

TEST(Endpoint, AcceptsHostAndPortWithoutTheRedisScheme) {
    for (const std::string server : {"cache:7000", "redis:6379", "10.0.0.1:7000", "[::1]:7000"}) {
        EXPECT_EQ(endpoint::parse(server).printable(), "redis://" + server);
        EXPECT_EQ(endpoint::parse("tcp://" + server).printable(), "redis://" + server);
    }
}

TEST(Endpoint, ParsesUrl) {
    const std::vector<url_example> all{
        {"redis://127.0.0.1", ""},
        {"redis://cache", "host=cache"},
        {"redis://cache.example.com:6380/15", "host=cache.example.com port=6380 database=15"},
        {"redis://h:65535/", "host=h port=65535"},
        {"redis://[::1]:7000/2", "host=::1 port=7000 database=2"},
        {"redis://u:p@[2001:db8::7]", "host=2001:db8::7 user=u password=p"},
        {"rediss://[::ffff:10.0.0.1]", "kind=tls host=::ffff:10.0.0.1"},
        {"redis://[fe80::1%25eth0]:7000", "host=fe80::1%eth0 port=7000"},  // RFC 6874
        {"redis://:secret@h", "host=h password=secret"},
        {"redis://@h", "host=h"},
        {"redis://:@h", "host=h"},
        // A plus sign is literal, because it stands for a space only in HTML forms.
        {"redis://u+v:a+b@h?client_name=c+d", "host=h user=u+v password=a+b client_name=c+d"},
        // Unambiguous characters do not need percent-encoding.
        {"redis://:a:b@h", "host=h password=a:b"},
        {"redis://:p@ss@h", "host=h password=p@ss"},
        {"redis://:!$&'()*,;=~-._@h", "host=h password=!$&'()*,;=~-._"},
        {"redis://:\xc3\xa9@h", "host=h password=\xc3\xa9"},
        {"unix:///run/redis/redis.sock", "kind=unix path=/run/redis/redis.sock"},
        {"unix://u:p%40@/a%20b/c%3Fd.sock?db=2&command_timeout=50ms",
         "kind=unix path=/a b/c?d.sock user=u password=p@ database=2 command_timeout=50ms"},
        {"unix:///" + std::string(106, 'x'), "kind=unix path=/" + std::string(106, 'x')},
        {"redis://h?db=7&connect_timeout=250ms&command_timeout=2s&client_name=worker%2D1",
         "host=h database=7 client_name=worker-1 connect_timeout=250ms command_timeout=2000ms"},
        {"redis://h/?db=7", "host=h database=7"},
        {"redis://h?", "host=h"},
        {"redis://h?command_timeout=1ms&connect_timeout=007s", "host=h connect_timeout=7000ms command_timeout=1ms"},
        {"redis://h?connect_timeout=3153600000s", "host=h connect_timeout=3153600000000ms"},
        {"rediss://h?verify=yes", "kind=tls host=h"},
        {"rediss://h:1?ca_file=/a%20b/ca.pem&ca_directory=/certs&certificate=/c.pem&private_key=/k.pem"
         "&server_name=redis.internal&verify=no",
         "kind=tls host=h port=1 ca_file=/a b/ca.pem ca_directory=/certs certificate=/c.pem private_key=/k.pem "
         "server_name=redis.internal verify=0"},
        {"redis-sentinel://s1,s2:7000,[::1]:7001,[2001:db8::7]/mymaster/5",
         "s1 26379, s2 7000, ::1 7001, 2001:db8::7 26379, master=mymaster; database=5"},
        {"redis-sentinel://worker:p%40%2Css@s1/m?sentinel_user=watch&command_timeout=70ms&sentinel_password=q%26q"
         "&sentinel_timeout=90ms&db=3&check_every=0",
         "s1 26379, master=m user=watch password=q&q sentinel_timeout=90ms check_every=0ms; "
         "user=worker password=p@,ss database=3 command_timeout=70ms"},
        {"redis-sentinel://s1/a%2Fb%2541?check_every=2s", "s1 26379, master=a/b%41 check_every=2000ms; "},
        {"rediss-sentinel://s1/m?ca_file=/ca.pem", "s1 26379, master=m; kind=tls ca_file=/ca.pem"},
        {"redis-cluster://n1,n2:7000,[::1]:7001,[2001:db8::7]/", "n1 6379, n2 7000, ::1 7001, 2001:db8::7 6379, "},
        {"redis-cluster://n1/0", "n1 6379, "},
        {"rediss-cluster://worker:p%40%2Css@n1?command_timeout=70ms&client_name=me&ca_file=/ca.pem",
         "n1 6379, kind=tls user=worker password=p@,ss client_name=me command_timeout=70ms ca_file=/ca.pem"},
    };
    for (const auto& [url, result] : all)
        EXPECT_EQ(read_url(url), result) << url;
}

TEST(Endpoint, DecodesPercentSignsOnce) {
    const std::vector<url_example> all{{"p%40ss", "p@ss"},     {"a%3Ab", "a:b"},     {"a%3ab", "a:b"},
                                       {"a%2Fb", "a/b"},       {"a%23b", "a#b"},     {"a%3Fb", "a?b"},
                                       {"a%25b", "a%b"},       {"a%2525b", "a%25b"}, {"a%20b", "a b"},
                                       {"%C3%A9", "\xc3\xa9"}, {"%00", "\0"s},       {"a%0D%0Ab", "a\r\nb"}};
    for (const auto& [encoded, decoded] : all) {
        EXPECT_EQ(endpoint::parse("redis://:" + encoded + "@h:1/3").password, decoded) << encoded;
        if (decoded == "\0"s) continue;  // A username cannot contain NUL.
        EXPECT_EQ(endpoint::parse("redis://" + encoded + ":x@h").user, decoded) << encoded;
        endpoint verbatim;  // Members that are assigned directly are not decoded.
        verbatim.user = verbatim.password = encoded;
        EXPECT_NO_THROW(verbatim.validate());
        EXPECT_EQ(verbatim.password, encoded);
    }
}

TEST(Endpoint, DerivedEndpointsGetTheRightCredentials) {
    const auto sentinels = endpoint::parse(
        "rediss-sentinel://me:p@s1,s2/m/3?sentinel_user=watch&sentinel_password=q&sentinel_timeout=90ms&ca_file=/ca");
    EXPECT_EQ(members_of(sentinel_endpoint(sentinels).at(sentinels.seeds[1])),
              "kind=tls host=s2 port=26379 user=watch password=q connect_timeout=90ms command_timeout=90ms "
              "ca_file=/ca");
    EXPECT_EQ(members_of(sentinels.at({"10.0.0.1", 6380})),
              "kind=tls host=10.0.0.1 port=6380 user=me password=p database=3 ca_file=/ca");
    const auto cluster = endpoint::parse("redis-cluster://me:p@n1,n2:7000?client_name=x");
    EXPECT_EQ(members_of(cluster.at(cluster.seeds[1])), "host=n2 port=7000 user=me password=p client_name=x");
}

TEST(Endpoint, ShowsEverythingButThePassword) {
    const std::vector<url_example> all{{"redis://h", "redis://h:6379"},
                                       {"redis://:secret@h:1/5", "redis://h:1/5"},
                                       {"redis://worker:secret@h:1", "redis://worker@h:1"},
                                       {"redis://w%0A%1B:secret@h", "redis://w\\x0a\\x1b@h:6379"},
                                       {"rediss://worker:secret@[::1]:1/2?verify=no", "rediss://worker@[::1]:1/2"},
                                       {"unix://:secret@/run/a%0Ab.sock", "unix:///run/a\\x0ab.sock"},
                                       {"unix://u:secret@/run/r.sock?db=3", "unix://u@/run/r.sock?db=3"},
                                       {"redis-sentinel://me:secret@s1,[::1]:7/m/2?sentinel_password=secret",
                                        "redis-sentinel://me@s1:26379,[::1]:7/m/2"},
                                       {"redis-cluster://me:secret@n1,[::1]:7/", "redis-cluster://me@n1:6379,[::1]:7"}};
    for (const auto& [url, result] : all)
        EXPECT_EQ(endpoint::parse(url).printable(), result);
}

void expect_rejected(const std::string& url, std::string_view reason) {
    const auto failure = error_of([&] { return read_url(url); });
    EXPECT_TRUE(failure.code() == errc::invalid_url || failure.code() == errc::invalid_argument) << url;
    EXPECT_THAT(failure.text(), HasSubstr(reason)) << url;
}

TEST(EndpointValidation, ErrorDescribesTheProblem) {
    struct invalid_case {
        std::string reason;
        std::vector<std::string> urls;
    };
    const std::vector<invalid_case> all{
        {"redis://, rediss://, valkey://",
         {"", "redis", "rediss:secret@h:6379", "h:6379/5", "http://h", "redis:/h", "redis:h", "REDIS://h", "://h",
          "//h", " redis://h", "redis+socket:///a", "unix:/a"}},
        {"host",
         {"redis://", "redis:///5", "redis://:6379", "redis://u:p@", "redis://u:p@/1", "redis://[]", "redis://a b",
          "redis://a%00b", "redis://a%0Ab", "redis://h%zz", "redis-sentinel://", "redis-sentinel:///m",
          "redis-sentinel://s1,,s2/m", "redis-sentinel://s1,/m", "redis-cluster://", "redis-cluster:///",
          "redis-cluster://n1,,n2", "redis-cluster://n1,"}},
        {"[", {"redis://[::1", "redis-cluster://::1"}},
        {"]", {"redis://[::1]6379"}},
        {"IPv6", {"redis://[localhost]", "redis://[1.2.3.4]:5", "redis://::1", "redis://fe80::1:6379"}},
        {"port",
         {"redis-sentinel://s1:0/m", "redis-sentinel://s1:99999/m", "redis-cluster://n1:0",
          "redis-cluster://n1:99999"}},
        {"database",
         {"redis-sentinel://s1/m/x", "redis-sentinel://s1/m/1/2", "redis-cluster://n1/1", "redis-cluster://n1/?db=1",
          "redis-cluster://n1/x"}},
        {"master name", {"redis-sentinel://s1", "redis-sentinel://s1/"}},
        {"retries", {"redis://h?retries=3", "redis-sentinel://s1/m?retries=1"}},
        {"DB", {"redis://h?DB=3"}},
        {"value", {"redis://h?db", "redis://h?db=1&x"}},
        {"option", {"redis://h?=3"}},
        {"client_name", {"redis://h?client_name=a%20b", "redis://h?client_name=%C3%A9", "redis://h?client_name=a%0Ab"}},
        {"%", {"redis://h?client_name=%zz", "redis-sentinel://s1/%zz"}},
        {"verify", {"rediss://h?verify=maybe", "rediss://h?verify="}},
        {"private_key", {"rediss://h?certificate=/c.pem"}},
        {"certificate", {"rediss://h?private_key=/k.pem"}},
        {"needs rediss://", {"redis://h?ca_file=/ca.pem", "redis://h?verify=no", "unix:///a?server_name=h"}},
        {"rediss", {"redis-cluster://n1?ca_file=x"}},
        {"path", {"unix://", "unix://relative/path.sock", "unix://h:1/a"}},
        {"too long", {"unix:///" + std::string(107, 'x')}},
        // OpenSSL skips hostname verification entirely if the name contains a NUL byte.
        {"NUL",
         {"unix:///a%00b", "rediss://h?server_name=%00h", "rediss://h?server_name=h%00.example.com",
          "rediss://h?ca_file=/a%00b", "rediss://h?ca_directory=%00", "rediss://h?certificate=a%00&private_key=b"}},
        {"", {"redis://u%00:p@h", "redis://h?client_name=%00", "redis-sentinel://h/my%00master"}},
        {"sentinel_timeout",
         {"redis-sentinel://s1/m?sentinel_timeout=5", "redis-sentinel://s1/m?sentinel_timeout=0ms"}},
        {"sentinel_user", {"redis-cluster://n1?sentinel_user=u"}},
        {"check_every", {"redis-sentinel://s1/m?check_every=soon"}},
        {"#", {"redis-sentinel://s1/m#1", "redis-cluster://n1/#1"}},
        {"@", {"redis-sentinel://s1/m?sentinel_password=a@b", "redis-cluster://u:p/w@n1"}},
        {"%40",
         {"redis://u:p@w?secret=@h/0", "redis-sentinel://:p@h/secret@h/5", "unix://:pa@/secret@/run/r.sock",
          "redis-cluster://u:p1@n1,u:p2@n2"}},
        {"must be a name or an address", {"redis://a%3Ab", "redis://%40h"}},
        {"%2F", {"redis://:a/b@h"}},  // The message explains how to encode the password.
        {"%40", {"redis://:a/b@h"}},
    };
    for (const auto& [reason, urls] : all)
        for (const auto& url : urls)
            expect_rejected(url, reason);
}

TEST(EndpointValidation, RejectsInvalidNumbers) {
    for (const auto* port : {"0", "65536", "-1", "+1", "", "1x", "x", "0x1", "1.5", " 1", "99999999999999999999"})
        for (const auto* host : {"h:", "[::1]:"})
            expect_rejected("redis://"s + host + port, "port");
    for (const auto* number : {"-1", "+1", "x", "1x", "1/2", "1/", "0x1", "2147483648", "1.5", "%31"})
        expect_rejected("redis://h/"s + number, "database");
    for (const auto* number : {"-1", "x", "", "2147483648"})
        for (const auto* server : {"redis://h", "unix:///a"})
            expect_rejected(server + "?db="s + number, "database");
    for (const auto* time : {"0ms", "0s", "-1ms", "1", "1us", "1m", "1h", "ms", "", "1.5s", "1 s", "1S", "1ms ",
                             "1e3ms", "3153600001s", "9223372036854775807s", "99999999999999999999s"})
        for (const std::string option : {"connect_timeout", "command_timeout"})
            expect_rejected("redis://h?" + option + "=" + time, option);
}

TEST(EndpointValidation, NeverShowsThePassword) {
    std::vector<std::string> urls{"redis-sentinel://me:Geheim@s1:x/m",
                                  "redis-sentinel://me:Geheim/m@s1/m",
                                  "redis-sentinel://:Geheim@/m",
                                  "redis-cluster://me:Geheim@n1:x",
                                  "redis-sentinel://s1/m?sentinel_password=Geheim&x=Geheim",
                                  "redis-cluster://me:Geheim/m@n1",
                                  "redis-cluster://:Geheim@",
                                  "redis-cluster://n1/Geheim",
                                  "redis-cluster://n1?x=Geheim"};
    // No part of a password may appear, even if its percent-encoding is missing or malformed.
    for (const auto* userinfo : {":Ge/heim", ":Ge?heim", ":Ge#heim", ":Ge%heim", ":Geheim%", ":Geheim%4", ":Ge%zzheim",
                                 "u:Ge/heim", "u:Ge?db=1&heim", ":Ge/heim?x", ":Geheim/1", ":Ge[heim/"})
        urls.push_back("redis://"s + userinfo + "@h:6379/0");
    for (const auto* rest : {"", ":0", ":x", "h:x", "h/x", "[::1", "h?db=x", "h?x=Geheim", "h?Geheim", "h#Geheim",
                             "h?command_timeout=Geheim", "h?client_name=a%20Geheim", "h/Geheim", "h:Geheim", "h%zz"})
        for (const auto* scheme : {"redis", "rediss", "http", "unix"})
            urls.push_back(scheme + "://user:Geheim@"s + rest);
    for (const auto& url : urls) {
        const auto failure = error_of([&] { return read_url(url); });
        EXPECT_THAT(failure.what(), Not(HasSubstr("Ge"))) << url;
        EXPECT_THAT(failure.what(), Not(HasSubstr("heim"))) << url;
    }
}

TEST(EndpointValidation, NamesTheInvalidMember) {
    struct invalid_case {
        std::function<void(endpoint&)> make;
        std::string_view reason;
    };
    const std::vector<invalid_case> all{
        {[](endpoint& e) { e.connect_timeout = 0ms; }, "connect_timeout (0 ms)"},
        {[](endpoint& e) { e.command_timeout = -5ms; }, "command_timeout (-5 ms)"},
        {[](endpoint& e) { e.command_timeout = milliseconds::max(); }, "command_timeout (9223372036854775807 ms)"},
        {[](endpoint& e) { e.database = -1; }, "database (-1)"},
        {[](endpoint& e) { e.client_name = "a b"; }, "client_name"},
        {[](endpoint& e) { e.host = ""; }, "host"},
        {[](endpoint& e) { e.host = "h\0x"s; }, "host"},
        {[](endpoint& e) { e.port = 0; }, "port"},
        {[](endpoint& e) { e.user = "w\0x"s, e.password = "p"; }, "user"},
        {[](endpoint& e) { e.tls.private_key = "/k"; }, "private_key"},
        {[](endpoint& e) { e.tls.server_name = "\0h"s; }, "NUL"},
        {[](endpoint& e) { e.kind = endpoint::transport::unix_socket; }, "path"}};
    for (const auto& [make, reason] : all) {
        endpoint where;
        make(where);
        const auto failure = error_of([&] { return client{where}; });
        EXPECT_EQ(failure.code(), errc::invalid_argument) << reason;
        EXPECT_THAT(failure.text(), HasSubstr(reason));
    }
}

TEST(EndpointValidation, RejectsInvalidSentinelAndClusterMembers) {
    using enum endpoint::deployment;
    for (const auto& where : std::vector<endpoint>{
             {.servers = sentinel, .master_name = "m"},
             {.servers = sentinel, .seeds = {{"s1", 1}}},
             {.servers = sentinel, .seeds = {{"a b", 1}}, .master_name = "m"},
             {.servers = cluster},
             {.servers = cluster, .seeds = {{"a b", 1}}},
             {.servers = cluster, .seeds = {{"n1", 0}}},
             {.database = 3, .servers = cluster, .seeds = {{"n1", 1}}},
             {.kind = endpoint::transport::unix_socket, .path = "/s", .servers = cluster, .seeds = {{"n1", 1}}}})
        EXPECT_EQ(error_of([&] { return client{where}; }).code(), errc::invalid_argument) << where.printable();
    EXPECT_EQ(endpoint({.kind = endpoint::transport::unix_socket, .servers = sentinel}).printable(), "invalid://");
    EXPECT_NO_THROW(client(endpoint{.servers = sentinel, .seeds = {{"s1", 26379}, {"s2", 7000}}, .master_name = "m"}));
    EXPECT_NO_THROW(client(endpoint{.servers = cluster, .seeds = {{"n1", 6379}, {"n2", 7000}}}));
}

TEST(Endpoint, TranslatesAnnouncedAddressesOnce) {
    const auto where = endpoint::parse("redis-cluster://seed?address_map=a:1=b:2,b:2=a:1,a=c,[::2]:3=[::1]:4");
    EXPECT_EQ(where.at({"a", 1}).printable(), "redis://b:2");
    EXPECT_EQ(where.at({"a", 1}).at({"b", 2}).printable(), "redis://b:2");
    EXPECT_EQ(where.at({"a", 9}).printable(), "redis://c:9");
    EXPECT_EQ(where.at({"b", 9}).printable(), "redis://b:9");
    EXPECT_EQ(where.at({"::2", 3}).printable(), "redis://[::1]:4");
    for (const std::string invalid : {"a", "a=", "=b", "a=b:0", "a=b,a=c", "a=b%20c"})
        EXPECT_TRUE(thrown_by([&] { return endpoint::parse("redis-cluster://seed?address_map=" + invalid); }))
            << invalid;
    EXPECT_TRUE(fails_with(errc::invalid_argument, [] { return endpoint::parse("redis://a?address_map=a=b"); }));
}

TEST(EndpointValidation, RequiresAPasswordOrACallbackForAUser) {
    const auto callback = [] { return credentials{.password = "token"}; };
    for (const char* const url : {"redis://Geheim@h", "redis://Geheim:@h", "redis-cluster://Geheim@n1",
                                  "redis-sentinel://s1/m?sentinel_user=Geheim"}) {
        EXPECT_THAT(error_of([&] { return client{url}; }).what(),
                    AllOf(HasSubstr("no password"), Not(HasSubstr("Geheim"))));
        const client accepted{url, {.credentials = callback, .sentinel_credentials = callback}};
        EXPECT_THAT(accepted.where().printable(), Not(HasSubstr("Geheim")));
    }
}

}  // namespace
}  // namespace tranca::testing
