// The syntax of URLs, and the options that they stand for.
#include <tranca/detail/protocol/url.hpp>

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

/// Formats the addresses of a URL, and those of its other parts that are set.
[[nodiscard]] std::string parts_of(const std::string& url) {
    const auto options = connection_options::parse(url);
    auto hosts = options.cluster.empty() ? options.sentinels : options.cluster;
    if (hosts.empty() && options.unix_socket.empty()) hosts.push_back({options.host, options.port});

    std::string text = options.tls ? "tls" : "plain";
    for (const auto& each : hosts)
        text += " " + each.host + " " + std::to_string(each.port);
    const auto add = [&](const std::string& name, const std::string& value) {
        if (!value.empty()) text += " " + name + "=" + value;
    };
    add("path", options.unix_socket);
    add("master", options.master_name);
    add("user", options.user);
    add("password", options.password);
    if (options.database != 0) add("database", std::to_string(options.database));
    if (options.tls) add("ca_file", options.tls->ca_file);
    add("sentinel_user", options.sentinel_user);
    add("sentinel_password", options.sentinel_password);
    return text;
}

struct url_example {
    std::string url;
    std::string result;
};

void expect_parts(url_target target, const std::vector<url_example>& examples) {
    for (const auto& [url, result] : examples) {
        EXPECT_EQ(split_url(url).scheme.target, target) << url;
        EXPECT_EQ(parts_of(url), result) << url;
    }
}

void expect_malformed(const std::string& reason, std::initializer_list<const char*> urls) {
    for (const char* const url : urls)
        EXPECT_TRUE(fails_with(errc::invalid_url, reason, [&] { return connection_options::parse(url); })) << url;
}

void expect_unusable(const std::string& url, const std::string& reason) {
    const auto failure = error_of([&] { return connection{url}; });
    EXPECT_THAT(failure.reason(), AnyOf(errc::invalid_url, errc::invalid_argument)) << url;
    EXPECT_THAT(failure.text(), HasSubstr(reason)) << url;
}

TEST(Url, NamesAServer) {
    const std::vector<url_example> all{
        {"cache:7000", "plain cache 7000"},
        {"redis:6379", "plain redis 6379"},
        {"[::1]:7000", "plain ::1 7000"},
        {"tcp://10.0.0.1:7000", "plain 10.0.0.1 7000"},
        {"redis://cache.example.com:6380/15", "plain cache.example.com 6380 database=15"},
        {"redis://h:65535/", "plain h 65535"},
        {"redis://h?", "plain h 6379"},
        {"redis://h/?&db=7", "plain h 6379 database=7"},
        {"redis://u:p@[2001:db8::7]", "plain 2001:db8::7 6379 user=u password=p"},
        {"rediss://[::ffff:10.0.0.1]?ca_file=/a%20b", "tls ::ffff:10.0.0.1 6379 ca_file=/a b"},
        {"redis://[fe80::1%25eth0]:7000", "plain fe80::1%eth0 7000"},  // RFC 6874
        {"redis://@h", "plain h 6379"},
        {"redis://:@h", "plain h 6379"},
        // A plus sign is literal, because it stands for a space only in HTML forms.
        {"rediss://u+v:a+b@h?ca_file=c+d", "tls h 6379 user=u+v password=a+b ca_file=c+d"},
        // Unambiguous characters do not need percent-encoding.
        {"redis://:a:b@c@h", "plain h 6379 password=a:b@c"},
        {"redis://:!$&'()*,;=~-._\xc3\xa9@h", "plain h 6379 password=!$&'()*,;=~-._\xc3\xa9"},
    };
    expect_parts(url_target::server, all);
}

TEST(Url, NamesAUnixSocket) {
    const std::vector<url_example> all{
        {"unix:///run/redis/redis.sock", "plain path=/run/redis/redis.sock"},
        {"unix://u:p%40@/a%20b/c%3Fd.sock?db=2", "plain path=/a b/c?d.sock user=u password=p@ database=2"},
    };
    expect_parts(url_target::unix_socket, all);
}

TEST(Url, NamesSentinelsAndTheirMaster) {
    const std::vector<url_example> all{
        {"redis-sentinel://s1,s2:7000,[::1]:7001,[2001:db8::7]/mymaster/5",
         "plain s1 26379 s2 7000 ::1 7001 2001:db8::7 26379 master=mymaster database=5"},
        {"redis-sentinel://worker:p%40%2Css@s1/m?sentinel_user=watch&sentinel_password=q%26q",
         "plain s1 26379 master=m user=worker password=p@,ss sentinel_user=watch sentinel_password=q&q"},
        {"redis-sentinel://s1/a%2Fb%2541", "plain s1 26379 master=a/b%41"},
        {"rediss-sentinel://s1/m?ca_file=/ca.pem", "tls s1 26379 master=m ca_file=/ca.pem"},
    };
    expect_parts(url_target::sentinels, all);
}

TEST(Url, NamesTheNodesOfACluster) {
    const std::vector<url_example> all{
        {"redis-cluster://n1,n2:7000,[::1]:7001,[2001:db8::7]/", "plain n1 6379 n2 7000 ::1 7001 2001:db8::7 6379"},
        {"redis-cluster://n1/0", "plain n1 6379"},
        {"rediss-cluster://worker:p%40%2Css@n1?ca_file=/ca", "tls n1 6379 user=worker password=p@,ss ca_file=/ca"},
    };
    expect_parts(url_target::cluster, all);
}

TEST(Url, DecodesPercentSignsOnce) {
    const std::vector<url_example> all{{"p%40ss", "p@ss"},     {"a%3Ab", "a:b"},     {"a%3ab", "a:b"},
                                       {"a%2Fb", "a/b"},       {"a%23b", "a#b"},     {"a%3Fb", "a?b"},
                                       {"a%25b", "a%b"},       {"a%2525b", "a%25b"}, {"a%20b", "a b"},
                                       {"%C3%A9", "\xc3\xa9"}, {"%00", "\0"s},       {"a%0D%0Ab", "a\r\nb"}};
    for (const auto& [encoded, decoded] : all) {
        EXPECT_EQ(connection_options::parse("redis://:" + encoded + "@h:1/3").password, decoded) << encoded;
        EXPECT_EQ(connection_options::parse("redis://" + encoded + ":x@h").user, decoded) << encoded;
    }
}

TEST(Url, SetsTheOptionsOfAConnection) {
    const auto options =
        connection_options::parse("redis://u:p@h:1/2?connect_timeout=007s&command_timeout=250ms&max_connections=3");
    EXPECT_EQ(options.user, "u");
    EXPECT_EQ(options.password, "p");
    EXPECT_EQ(options.host, "h");
    EXPECT_EQ(options.port, 1);
    EXPECT_EQ(options.database, 2);
    EXPECT_EQ(options.connect_timeout, 7s);
    EXPECT_EQ(options.command_timeout, 250ms);
    EXPECT_EQ(options.max_connections, 3);

    const auto local = connection_options::parse("unix:///run/redis.sock?db=4");
    EXPECT_EQ(local.unix_socket, "/run/redis.sock");
    EXPECT_EQ(local.database, 4);
}

TEST(Url, ExplainsWhatIsMalformed) {
    expect_malformed("redis://, rediss://, valkey://",
                     {"redis", "rediss:secret@h:6379", "h:6379/5", "http://h", "redis:/h", "redis:h", "REDIS://h",
                      "://h", "//h", " redis://h", "redis+socket:///a", "unix:/a"});
    expect_malformed("empty or unset; pass a URL such as", {""});
    expect_malformed("host is missing", {"redis://", "redis:///5", "redis://:6379", "redis://u:p@", "redis://[]",
                                         "redis-sentinel:///m", "redis-sentinel://s1,,s2/m", "redis-sentinel://s1,/m",
                                         "redis-cluster://", "redis-cluster://n1,"});
    expect_malformed("not closed", {"redis://[::1"});
    expect_malformed("follows the ]", {"redis://[::1]6379"});
    expect_malformed("IPv6", {"redis://::1", "redis://fe80::1:6379", "redis-cluster://::1"});
    expect_malformed("port", {"redis-sentinel://s1:0/m", "redis-cluster://n1:99999"});
    expect_malformed("database", {"redis-sentinel://s1/m/x", "redis-sentinel://s1/m/1/2", "redis-cluster://n1/x"});
    expect_malformed("max_connections", {"redis://h?max_connections=many"});
    expect_malformed("no value", {"redis://h?db", "redis://h?db=1&x"});
    expect_malformed("hexadecimal", {"redis://h%zz", "redis://h?db=%1", "redis-sentinel://s1/%zz"});
    expect_malformed("yes or no", {"rediss://h?verify=maybe", "rediss://h?verify="});
    expect_malformed("needs rediss://",
                     {"redis://h?verify=no", "unix:///a?server_name=h", "redis-cluster://n1?ca_file=x"});
    expect_malformed("path", {"unix://relative/path.sock", "unix://h:1/a"});
    expect_malformed("%23", {"redis-sentinel://s1/m#1", "redis-cluster://n1/#1"});
    expect_malformed("%2F", {"redis://:a/b@h", "redis-cluster://u:p/w@n1"});
    expect_malformed("%40", {"redis://u:p@w?secret=@h/0", "redis-sentinel://s1/m?sentinel_password=a@b",
                             "unix://:pa@/secret@/run/r.sock", "redis-cluster://u:p1@n1,u:p2@n2"});
}

TEST(Url, ExplainsWhatAConnectionCannotUse) {
    expect_unusable("redis://a b", "host");
    expect_unusable("redis://%40h", "host");
    expect_unusable("redis://h?retries=3", "retries");
    expect_unusable("redis://h?DB=3", "DB");
    expect_unusable("redis://u@h", "password");
    expect_unusable("redis://a%00b", "NUL");
    expect_unusable("unix:///a%00b", "NUL");
    expect_unusable("unix://", "path");
    expect_unusable("unix:///" + std::string(107, 'x'), "too long");
}

TEST(Url, RejectsInvalidNumbers) {
    for (const auto* port : {"0", "65536", "-1", "+1", "", "1x", "x", "0x1", "1.5", " 1", "99999999999999999999"})
        for (const auto* host : {"h:", "[::1]:"})
            expect_unusable("redis://"s + host + port, "port");
    for (const auto* number : {"-1", "+1", "x", "1x", "1/2", "1/", "0x1", "2147483648", "1.5", "%31"})
        expect_unusable("redis://h/"s + number, "database");
    for (const auto* number : {"-1", "x", "", "2147483648"})
        for (const auto* server : {"redis://h", "unix:///a"})
            expect_unusable(server + "?db="s + number, "database");
    for (const auto* time : {"0ms", "0s", "-1ms", "1", "1us", "1m", "1h", "ms", "", "1.5s", "1 s", "1S", "1ms ",
                             "1e3ms", "3153600001s", "9223372036854775807s", "99999999999999999999s"})
        for (const std::string option : {"connect_timeout", "command_timeout"})
            expect_unusable("redis://h?" + option + "=" + time, option);
}

TEST(Url, NeverShowsThePassword) {
    std::vector<std::string> urls{"redis-sentinel://me:Geheim@s1:x/m",
                                  "redis-sentinel://me:Geheim/m@s1/m",
                                  "redis-sentinel://:Geheim@/m",
                                  "redis-cluster://me:Geheim@n1:x",
                                  "redis-sentinel://s1/m?sentinel_password=Geheim&x=Geheim",
                                  "redis-sentinel://s1/m?sentinel_password=a&Geheim=x",
                                  "redis-sentinel://s1/m?sentinel_password=&Geheim=x",
                                  "redis://host?sentinel_password=a&Geheim=x",
                                  "redis-cluster://me:Geheim/m@n1",
                                  "redis-cluster://:Geheim@",
                                  "redis-cluster://n1/Geheim",
                                  "redis-cluster://n1?x=Geheim"};
    // No part of a password may appear, even if its percent-encoding is missing or malformed.
    for (const auto* userinfo : {":Ge/heim", ":Ge?heim", ":Ge#heim", ":Ge%heim", ":Geheim%", ":Geheim%4", ":Ge%zzheim",
                                 "u:Ge/heim", "u:Ge?db=1&heim", ":Ge/heim?x", ":Geheim/1", ":Ge[heim/"})
        urls.push_back("redis://"s + userinfo + "@h:6379/0");
    for (const auto* rest : {"", ":0", ":x", "h:x", "h/x", "[::1", "h?db=x", "h?x=Geheim", "h?Geheim", "h#Geheim",
                             "h?command_timeout=Geheim", "h/Geheim", "h:Geheim", "h%zz"})
        for (const auto* scheme : {"redis", "rediss", "http", "unix"})
            urls.push_back(scheme + "://user:Geheim@"s + rest);
    for (const auto& url : urls) {
        const auto failure = error_of([&] { return connection{url}; });
        EXPECT_THAT(failure.what(), Not(HasSubstr("Ge"))) << url;
        EXPECT_THAT(failure.what(), Not(HasSubstr("heim"))) << url;
    }
}

TEST(Url, IsRejectedLikeAHostIfItsEnvironmentVariableIsUnset) {
    const char* const unset = std::getenv("TRANCA_UNSET_VARIABLE");
    EXPECT_TRUE(fails_with(errc::invalid_url, [&] { return connection{unset}; }));
    EXPECT_TRUE(fails_with(errc::invalid_url, [&] { return connection_options::parse(unset); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, "host", [&] { return connection(unset, 6379); }));
}

}  // namespace
}  // namespace tranca::testing
