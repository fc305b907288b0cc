// Tests the CLI under the conditions of managed servers and proxies: password rotation, unsupported commands, and a
// single endpoint for all hash slots.
#include "managed/support/tool_fixture.hpp"
#include "support/real_proxy.hpp"

namespace tranca::testing {
namespace {

class ToolInDeployments : public Tool {
protected:
    /// Starts a single-node Cluster that has no slots assigned yet.
    [[nodiscard]] static redis_server cluster_node() {
        return redis_server{{.arguments = {"--cluster-enabled", "yes", "--cluster-require-full-coverage", "no"}}};
    }

    [[nodiscard]] static bool has_slots(redis_server& node, const std::string& count) {
        return eventually(30s, [&] {
            const auto info = node.checked_command({"CLUSTER", "INFO"});
            return info.field("cluster_state") == "ok" && info.field("cluster_slots_ok") == count;
        });
    }
};

TEST_F(ToolInDeployments, RunSurvivesPasswordRotation) {
    const auto file = home / "password";
    std::ofstream{file} << "first\n";
    raw.checked_command({"ACL", "SETUSER", "rotated", "reset", "on", ">first", "~*", "+@all"});
    const auto wait_for_file = "echo ready; until test -e " + (home / "done").native() + "; do sleep 0.02; done";
    auto job = start({"--password-file", file, "run", "job", "--", "sh", "-c", wait_for_file},
                     server.url_as("rotated", "stale"));
    ASSERT_TRUE(eventually(20s, [&] { return output() == "ready\n"; }));
    std::ofstream{file} << "second\n";
    raw.checked_command({"ACL", "SETUSER", "rotated", "resetpass", ">second"});
    raw.checked_command({"CLIENT", "KILL", "USER", "rotated"});
    std::ofstream{home / "done"} << '\n';
    EXPECT_EQ(job.wait(20s), exited_with(0)) << output();
    EXPECT_EQ(raw.exists("lock:job"), 0);
}

TEST_F(ToolInDeployments, ReadsAPasswordFromAPipeOnce) {
    raw.checked_command({"ACL", "SETUSER", "piped", "on", ">secret", "~*", "+@all"});
    const auto url = "redis://piped@" + server.tcp().text();
    EXPECT_EQ(run_script("tranca --url " + url + " --password-file <(echo secret) audit"), exited_with(0)) << output();
    EXPECT_EQ(run({"--password-file", home / "missing", "list"}), exited_with(64));
}

TEST_F(ToolInDeployments, ServerWithoutStreamsRequiresNoFenceFlag) {
    const redis_server limited{{.arguments = {"--rename-command", "XADD", "", "--rename-command", "WAIT", ""}}};
    EXPECT_EQ(run({"--url", limited.url(), "run", "job", "--", "true"}), exited_with(69));
    EXPECT_THAT(output(), AllOf(HasSubstr("--no-fence"), Not(HasSubstr("fencing::off"))));
    EXPECT_EQ(run({"--url", limited.url(), "run", "--try", "--no-fence", "job", "--", "printenv", "TRANCA_FENCE"}),
              exited_with(1));
    EXPECT_EQ(output(), "");
    EXPECT_EQ(run({"--url", limited.url(), "audit"}), exited_with(0));
    EXPECT_THAT(output(), AllOf(HasSubstr("fences: no"), HasSubstr("--no-fence"), HasSubstr("WAIT: no")));
}

// Redis 6.2 has neither ADDSLOTSRANGE nor DELSLOTSRANGE.
command_args slot_range_command(int first, const std::string& subcommand) {
    command_args command{"CLUSTER", subcommand};
    for (int slot = first; slot < 16'384; ++slot)
        command.push_back(std::to_string(slot));
    return command;
}

TEST_F(ToolInDeployments, ListAcceptsANodeOnlyIfItHasAllSlots) {
    auto node = cluster_node();
    auto other_node = cluster_node();
    node.checked_command(slot_range_command(0, "ADDSLOTS"));
    const auto limited = user_without(node, {"cluster"});
    ASSERT_TRUE(has_slots(node, "16384"));
    node.checked_command({"SET", "lock:old", "theirs"});
    for (const auto& url : {node.url(), limited.url()}) {
        EXPECT_EQ(run({"--url", url, "list"}), exited_with(0));
        EXPECT_THAT(output(), HasSubstr("lock:old  (mutex)"));
    }
    node.checked_command({"FLUSHALL"});
    node.checked_command(slot_range_command(15000, "DELSLOTS"));
    other_node.checked_command(slot_range_command(15000, "ADDSLOTS"));
    node.checked_command({"CLUSTER", "MEET", "127.0.0.1", std::to_string(other_node.port())});
    ASSERT_TRUE(has_slots(node, "16384"));
    for (const auto& url : {node.url(), limited.url()}) {
        EXPECT_EQ(run({"--url", url, "list"}), exited_with(64));
        EXPECT_THAT(output(), HasSubstr("only some of the keys"));
    }
}

// Masters also appear to share an address if they use the same port and announce no host.
TEST_F(ToolInDeployments, ListDetectsASecondMasterThatAnnouncesTheSameAddress) {
    auto node = cluster_node();
    auto other_node = cluster_node();
    other_node.checked_command({"CONFIG", "SET", "cluster-announce-port", std::to_string(node.port())});
    other_node.checked_command({"CLUSTER", "ADDSLOTS", "0"});
    node.checked_command(slot_range_command(1, "ADDSLOTS"));
    other_node.checked_command({"CLUSTER", "MEET", "127.0.0.1", std::to_string(node.port())});
    ASSERT_TRUE(has_slots(node, "16384"));
    EXPECT_EQ(run({"--url", node.url(), "list"}), exited_with(64));
    EXPECT_THAT(output(), HasSubstr("only some of the keys"));
}

// CLUSTER SLOTS reports a nil host for the first endpoint type, and "?" for the second if no host name is configured.
TEST_F(ToolInDeployments, ReportsWorkIfClusterNodesAnnounceNoHost) {
    auto node = cluster_node();
    const std::string setting = "cluster-preferred-endpoint-type";
    if (node.checked_command({"CONFIG", "GET", setting}).size() == 0) GTEST_SKIP() << "this server has no " << setting;
    node.checked_command(slot_range_command(0, "ADDSLOTS"));
    ASSERT_TRUE(has_slots(node, "16384"));
    for (const auto* const type : {"unknown-endpoint", "hostname"}) {
        SCOPED_TRACE(type);
        node.checked_command({"CONFIG", "SET", setting, type});
        EXPECT_EQ(run({"--url", node.url(), "list"}), exited_with(0)) << output();
        EXPECT_EQ(run({"--url", "redis-cluster://" + node.tcp().text(), "audit"}), exited_with(0));
        EXPECT_THAT(output(), HasSubstr("eviction: noeviction"));
    }
}

TEST_F(ToolInDeployments, AuditReportsServerCapabilities) {
    const redis_server small{{.arguments = {"--maxclients", "50"}}};
    EXPECT_EQ(run({"--url", small.url(), "audit"}), exited_with(0));
    EXPECT_THAT(output(), AllOf(HasSubstr("waiting: notices\n"), HasSubstr("fences: yes\n"), HasSubstr("WAIT: yes\n"),
                                HasSubstr("eviction: noeviction\n"), HasSubstr("locks held: 0\n"),
                                ::testing::ContainsRegex("connections left: 4[0-9] .of 50")));
    EXPECT_EQ(run({"--url", small.url(), "audit", "--json"}), exited_with(0));
    EXPECT_THAT(output(), AllOf(HasSubstr(R"("waiting": "notices")"), HasSubstr(R"("connections_left": 4)"),
                                HasSubstr(R"("problems": [])")));
}

TEST_F(ToolInDeployments, AuditReportsMissingAclPermissions) {
    const auto limited = user_with(server, {"~*", "resetchannels", "+@all", "-info", "-wait"});
    EXPECT_EQ(run({"--url", limited.url(), "audit"}), exited_with(0));
    EXPECT_THAT(output(), AllOf(HasSubstr("waiting: polling"), HasSubstr("&tranca:*"), HasSubstr("+wait"),
                                HasSubstr("eviction: unknown"), HasSubstr("+info")));
    const auto without_publish = user_without(server, {"publish"});
    EXPECT_EQ(run({"--url", without_publish.url(), "audit"}), exited_with(0));
    EXPECT_THAT(output(), HasSubstr("waiting: polling"));
}

TEST_F(ToolInDeployments, WorksBehindTwemproxy) {
    if (!is_installed("nutcracker")) GTEST_SKIP() << "missing tool: nutcracker";
    redis_server second;
    const auto proxy = real_proxy::twemproxy({server.tcp(), second.tcp()});
    const auto setup = "export TRANCA_URL=" + proxy.url() + "; ";
    EXPECT_EQ(run_script(setup + "tranca run job -- tranca show job"), exited_with(0));
    EXPECT_THAT(output(), HasSubstr("lock:job  (mutex)"));
    EXPECT_EQ(run_script(setup + "tranca list"), exited_with(69));
    EXPECT_THAT(output(), HasSubstr("`tranca show`"));
    EXPECT_EQ(run_script(setup + "tranca audit"), exited_with(0));
    EXPECT_THAT(output(), AllOf(HasSubstr("waiting: polling"), HasSubstr("fences: yes"), HasSubstr("WAIT: no"),
                                HasSubstr("eviction: unknown"), HasSubstr("connections left: unknown"),
                                HasSubstr("locks held: unknown")));
    EXPECT_EQ(run_script(setup + "tranca audit --json"), exited_with(0));
    EXPECT_THAT(output(), HasSubstr(R"("eviction": "unknown")"));
    const auto first_gone = unreachable(server);
    second.sigkill();
    EXPECT_EQ(run_script(setup + "tranca audit"), exited_with(69)) << output();
}

}  // namespace
}  // namespace tranca::testing
