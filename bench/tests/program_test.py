#!/usr/bin/env python3
"""program_test.py PROGRAM: runs tranca_bench as a whole, with runs that are too short to measure anything."""

import json
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

PROGRAM = sys.argv.pop(1)
REPORT = Path(__file__).resolve().parent.parent / "report"
sys.dont_write_bytecode = True
sys.path.insert(0, str(REPORT))
from results import TWIN, load, undisturbed

ENVIRONMENT = {name: value for name, value in os.environ.items() if name != "REDIS_URL"}
NEEDS_UNIT = "<float>s" in subprocess.run([PROGRAM, "--help"], capture_output=True, text=True).stdout
TAKE_OVER_THE_LOCKS = "for _, key in ipairs(redis.call('KEYS', 'lock:*:0')) do redis.call('SET', key, 'another') end"


def start_suite(pattern, *options, **environment):
    command = [PROGRAM, f"--benchmark_filter={pattern}", "--benchmark_min_time=0.01" + "s" * NEEDS_UNIT, *options]
    environment = {**ENVIRONMENT, "TRANCA_BENCH_MARKET_SECONDS": "0.1", **environment}
    return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def run_suite(*arguments, **environment):
    """Returns the exit code, stdout and stderr."""
    with start_suite(*arguments, **environment) as suite:
        output, errors = suite.communicate()
    return suite.returncode, output, errors


def temporary_folder(add_cleanup):
    folder = tempfile.TemporaryDirectory()
    add_cleanup(folder.cleanup)
    return Path(folder.name)


class WholeSuite(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = temporary_folder(cls.addClassCleanup)
        cls.path = cls.folder / "results.json"
        status, output, errors = run_suite(".", "--benchmark_format=json", TMPDIR=str(cls.folder))
        assert status == 0, errors
        cls.path.write_text(output)
        cls.results = load(cls.path)[1]

    def test_every_work_has_a_twin(self):
        for work, libraries in self.results.items():
            self.assertLessEqual({"watch"} if work.startswith("marketplace") else {TWIN, "tranca"}, libraries.keys())

    def test_basic_primitives_send_as_many_commands_as_their_baselines(self):
        steps = [work for work in self.results if work.startswith("basic")]
        self.assertEqual(len(steps), 6)
        for step in steps:
            for counter in "requests", "commands":
                self.assertEqual(self.results[step]["tranca"][counter], self.results[step][TWIN][counter], step)

    def test_counters_are_exact(self):
        twin = self.results["uncontended_mutex"][TWIN]
        self.assertEqual((twin["requests"], twin["commands"], twin["connections"]), (2, 4, 1))
        self.assertEqual(self.results["many_names"][TWIN]["connections"], 512)
        self.assertEqual(self.results["many_waits"][TWIN]["connections"], 1001)

    def test_distant_server_adds_a_millisecond_to_each_round_trip(self):
        for library in TWIN, "tranca":
            self.assertGreater(self.results["distant_mutex"][library]["p50_us"], 2000)

    def test_summary_fits_one_screen(self):
        lines = subprocess.check_output([REPORT / "summary", self.path], text=True).splitlines()
        self.assertIn(len(lines), range(25, 41))
        self.assertLessEqual(max(map(len, lines)), 100)

    def test_summary_marks_disturbed_lines_and_keeps_its_width(self):
        document = json.loads(self.path.read_text())
        for run in document["benchmarks"]:
            run["stolen"] = 0.5
        path = temporary_folder(self.addCleanup) / "disturbed.json"
        path.write_text(json.dumps(document))
        summary = subprocess.check_output([REPORT / "summary", path], text=True)
        self.assertIn("1/1 watch *", summary)
        self.assertIn("one thread, mutex *", summary)
        self.assertLessEqual(max(map(len, summary.splitlines())), 100)

    def test_private_servers_leave_no_files(self):
        self.assertEqual(list(self.folder.iterdir()), [self.path])


class GivenServer(unittest.TestCase):
    def setUp(self):
        self.socket = temporary_folder(self.addCleanup) / "redis.sock"
        command = ["redis-server", "--port", "0", "--unixsocket", self.socket, "--requirepass", "s3cret", "--save", ""]
        self.server = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.addCleanup(self.server.kill)
        next(line for line in self.server.stdout if "ready to accept" in line.lower())
        self.url = f"unix://:s3cret@{self.socket}"
        self.redis("SET", "market:", "not ours")

    def redis(self, *command):
        login = ["redis-cli", "-s", self.socket, "--no-auth-warning", "-a", "s3cret"]
        return subprocess.check_output([*login, *command], text=True).strip()

    def start_long_run(self, pattern, *options):
        suite = start_suite(pattern, *options, REDIS_URL=self.url, TRANCA_BENCH_MARKET_SECONDS="300")
        self.addCleanup(suite.communicate)
        self.addCleanup(suite.kill)
        while self.redis("DBSIZE") == "1":
            self.assertIsNone(suite.poll())
        return suite

    def test_only_other_keys_remain(self):
        status, output, errors = run_suite("basic|uncontended|marketplace_1_1", REDIS_URL=self.url)
        self.assertEqual(status, 0, errors)
        self.assertEqual(self.redis("KEYS", "*"), "market:")
        self.assertNotIn("s3cret", output + errors)

    def test_interrupt_removes_the_keys(self):
        suite = self.start_long_run("marketplace")
        suite.send_signal(signal.SIGINT)
        self.assertEqual(suite.wait(60), 130)
        self.assertEqual(self.redis("KEYS", "*"), "market:")

    def test_server_that_dies_ends_the_run(self):
        suite = self.start_long_run("marketplace")
        self.server.kill()
        self.assertEqual(suite.wait(60), 1)

    def test_server_that_dies_ends_a_wait_of_tranca(self):
        suite = self.start_long_run("uncontended_mutex/tranca/", "--benchmark_min_time=300" + "s" * NEEDS_UNIT)
        # The server is to die during a wait, not during a release, which is retried for a minute.
        while not self.redis("PUBSUB", "CHANNELS"):
            self.redis("EVAL", TAKE_OVER_THE_LOCKS, "0")
            self.assertIsNone(suite.poll())
        self.server.kill()
        self.assertEqual(suite.wait(60), 1)

    def test_failure_to_read_the_counters_ends_the_run(self):
        suite = self.start_long_run("uncontended_mutex/tranca/", "--benchmark_repetitions=10000")
        self.redis("ACL", "SETUSER", "default", "-info")
        self.assertEqual(suite.wait(60), 1)

    def test_wrong_password_is_not_printed(self):
        status, _, errors = run_suite(".", REDIS_URL=self.url.replace("s3cret", "mistaken"))
        self.assertEqual(status, 1)
        self.assertIn("WRONGPASS", errors)
        self.assertNotIn("mistaken", errors)


class Peer(unittest.TestCase):
    def run_peer(self, results):
        program = temporary_folder(self.addCleanup) / "fake"
        program.write_text(
            "#!/bin/sh\nfor line in 1 2 3 4 5 6; do read -r line; done; echo ready\n"
            f"while read -r request; do echo start; read -r line; echo stop; read -r line; echo {results}; done\n"
        )
        program.chmod(0o755)
        return run_suite("hand_over/fake", "--benchmark_format=json", TRANCA_BENCH_PEERS=str(program.parent))

    def test_latencies_become_counters(self):
        _, output, _ = self.run_peer("0 0 0 0 30 10 20")
        self.assertEqual(json.loads(output)["benchmarks"][0]["p50_us"], 20)

    def test_overlap_fails_the_run(self):
        status, _, errors = self.run_peer("1 0 0 0 30")
        self.assertEqual(status, 1)
        self.assertIn("hand_over/fake: broken invariant", errors)


class BusyHost(unittest.TestCase):
    @staticmethod
    def kept(*stolen):
        return [run["stolen"] for run in undisturbed([{"stolen": cores} for cores in stolen])]

    def test_disturbed_repetitions_are_left_out(self):
        self.assertEqual(self.kept(0, 0.5, 0.04, 0, 0.06, 0), [0, 0.04, 0, 0])

    def test_least_disturbed_repetitions_remain(self):
        self.assertEqual(self.kept(0.5, 0.4, 0.3, 0.2, 0.1), [0.3, 0.2, 0.1])
        self.assertEqual(self.kept(0.5), [0.5])


unittest.main()
