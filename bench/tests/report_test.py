#!/usr/bin/python3
"""Tests the charts, footnotes and conclusions of the report with made-up results, and the published files."""

import importlib.util
import json
import lzma
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

REPORT = Path(__file__).resolve().parent.parent / "report"
PUBLISHED = REPORT.parent / "published"
CONTEXT = {"tranca_version": "1.2.3", "date": "2020-01-01", "num_cpus": 2, "server": "Redis"}
MICROSECONDS = {
    "uncontended_mutex": 125.0,
    "separate_locks_16": 50.0,
    "rtt_1ms_read_modify_write_16": 2_000.0,
    "long_holds_8x1": 75_000.0,  # Its 400 turns take 30 s.
}


def run_script(name, *arguments, **counters):
    """Returns what a script prints or draws if every workload has these counters."""
    counters = {"p99_us": 1e6, "max_us": 2e6, "socket_reads": 2.0, **counters}
    runs = [{"run_name": f"{workload}/raw_hiredis", "real_time": time, **counters} for workload, time in MICROSECONDS.items()]
    return render(runs, name, *arguments)


def render(runs, name, *arguments):
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "results.json").write_text(json.dumps({"context": CONTEXT, "benchmarks": runs}))
        output = subprocess.check_output([REPORT / name, "results.json", *arguments], cwd=directory, text=True)
        return output + "".join(chart.read_text(encoding="utf-8") for chart in Path(directory).glob("*.svg"))


def overview(**counters):
    return run_script("plot", "chart.svg", "overview", **counters)


def repetitions(name, metric, values, **counters):
    """Returns a run for each value of the metric. A single number stands for four equal repetitions."""
    defaults = dict.fromkeys(["real_time", "p99_us", "max_us", "socket_reads", "listed", "retries", "mean_us"], 1.0)
    values = values if isinstance(values, list) else [values] * 4
    return [{"run_name": name, **defaults, metric: float(value), **counters} for value in values]


def cost(ours, theirs, **counters):
    runs = repetitions("primitive_px_lock/tranca", "real_time", ours)
    return runs + repetitions("primitive_px_lock/raw_hiredis", "real_time", theirs, **counters)


def market(ours, theirs, mode="item_lock"):
    runs = repetitions(f"marketplace_5_5/{mode}", "bought", ours)
    return runs + repetitions("marketplace_5_5/watch", "bought", theirs)


def waits(ours, theirs, workload="hot_lock_64x1", turn_us=1e5, **counters):
    runs = repetitions(f"{workload}/tranca_fifo_lock", "max_us", ours, real_time=turn_us, **counters)
    return runs + repetitions(f"{workload}/tranca_px_lock", "max_us", theirs, real_time=turn_us)


def conclusions(runs):
    """Returns everything after the heading of the conclusions, as one string for each list item."""
    items = render(runs, "summary").partition("\nConclusions")[2].split("\n- ")[1:]
    return [" ".join(item.split()) for item in items]


def texts_in(directory):
    """Returns the text of each file. A chart's is only its labels, because its layout depends on matplotlib's version."""
    texts = {}
    for file in directory.iterdir():
        text = (lzma.decompress(file.read_bytes()) if file.suffix == ".xz" else file.read_bytes()).decode()
        texts[file.name] = "\n".join(re.findall(r">([^<]*)</text>", text)) if file.suffix == ".svg" else text
    return texts


class Conclusions(unittest.TestCase):
    def assert_ends(self, runs, ending):
        (sentence,) = conclusions(runs)
        self.assertEqual(sentence[-len(ending) :], ending)

    def test_full_run_ends_with_five_sentences_even_after_a_failure(self):
        runs = cost(125, 100) + market(1000, 100, "market_lock") + market(2500, 100)
        runs += waits([2e5], [2e6]) + waits(5e5, 2e6, "long_holds_8x1")
        runs += [{"run_name": "hand_over/redisson", "error_message": "crashed"}]
        self.assertEqual(conclusions(runs), [
            "Without contention, px_lock made 8,000 operations/s and raw hiredis 10,000, "
            "so the throughput of px_lock was 20% lower.",
            "With 5 sellers and 5 buyers, one lock for the market made 60,000 purchases a minute and WATCH 6,000, "
            "so the throughput with locking was 10.0 times as high.",
            "With 5 sellers and 5 buyers, one lock per item made 150,000 purchases a minute and WATCH 6,000, "
            "so the throughput with locking was 25.0 times as high.",
            "With 64 connections and holds of 2 ms, the longest wait was 200 ms for fifo_lock and 2,000 ms for px_lock, "
            "so the wait for fifo_lock was 90% shorter (one repetition).",
            "With 8 connections and long holds, the longest wait was 500 ms for fifo_lock and 2,000 ms for px_lock, "
            "so the wait for fifo_lock was 75% shorter.",
        ])

    def test_px_lock_beats_raw_hiredis(self):
        self.assert_ends(cost(100, 125), "the throughput of px_lock was 25% higher.")

    def test_locks_lose_to_watch(self):
        self.assert_ends(market(100, 400), "the throughput with locking was 75% lower.")
        self.assert_ends(market(1, 1000), "the throughput with locking was over 99% lower.")

    def test_fifo_lock_loses_to_px_lock(self):
        self.assert_ends(waits(3e6, 2e6), "the wait for fifo_lock was 50% longer.")
        self.assert_ends(waits(6e6, 2e6), "the wait for fifo_lock was 3.0 times as long.")

    def test_small_difference_that_the_repetitions_agree_on_is_not_noise(self):
        self.assert_ends(cost([117, 117.5, 118, 118.5], 100), "so the throughput of px_lock was 15% lower.")
        self.assert_ends(cost(100, 103), "so the throughput of px_lock was 3% higher.")
        self.assert_ends(cost(1001, 1000), "so the throughput of px_lock was less than 1% lower.")

    def test_equal_results_are_called_the_same(self):
        self.assert_ends(waits(1e6, 1e6), "so the wait for fifo_lock was the same.")
        self.assert_ends(market(0, 0), "so the throughput with locking was the same.")

    def test_interval_that_includes_no_difference_is_noise(self):
        noise = "However, the run is too noisy to rank them, because the repetitions vary by more than the difference."
        self.assert_ends(cost([90, 100, 110, 120], 100), f"was 5% lower. {noise}")
        varying = [60, 90, 200, 300]
        for runs, change in (cost(varying, 100), "31% lower"), (cost(100, varying), "45% higher"):
            self.assertRegex(conclusions(runs)[0], rf"was {change}, although that ratio is uncertain by \d+%\. {noise}$")

    def test_cpu_steal_on_either_side_is_noise(self):
        for runs in cost(300, 100, steal_cores=0.5), waits(2e5, 2e6, steal_cores=0.5):
            self.assert_ends(runs, "because the host was busy (CPU steal).")

    def test_one_or_two_repetitions_need_a_factor_of_two(self):
        for count in 1, 2:
            self.assert_ends(waits([1.1e6] * count, [2e6] * count), "However, there were too few repetitions to rank them.")
        self.assert_ends(waits([1.1e6] * 3, [2e6] * 3), "the wait for fifo_lock was 45% shorter.")

    def test_wait_that_lasts_for_the_whole_run_cannot_win(self):
        self.assert_ends(waits(7e6, 2.95e6, turn_us=2500.0), "because its end cut off the shorter wait.")
        self.assert_ends(waits(2e5, 2.95e6, turn_us=2500.0), "the wait for fifo_lock was 93% shorter.")

    def test_few_purchases_give_an_uncertain_ratio(self):
        for watch in [0, 0, 2.5, 5], [2.5, 5, 10, 20]:
            self.assertRegex(conclusions(market(1000, watch))[0], r"times as high, although that ratio is uncertain by \d+%\.$")

    def test_no_purchases_give_a_direction_without_a_ratio(self):
        self.assert_ends(market(1000, 0), "was higher, by an uncertain amount.")
        self.assert_ends(market(0, 1000), "was lower, by an uncertain amount.")

    def test_missing_or_failed_workloads_are_left_out(self):
        failure = {"run_name": "primitive_px_lock/raw_hiredis", "error_message": "crashed"}
        for runs in [], market(1000, []), waits([], 2e6), [*cost(125, 100), failure]:
            self.assertNotIn("Conclusions", render(runs, "summary"))


class Report(unittest.TestCase):
    def test_overview_shows_three_rates_and_a_wait(self):
        chart = overview()
        for value in "8,000", "20,000", "500", "2.00 s":
            self.assertIn(f">{value}<", chart)

    def test_overview_says_how_the_baseline_waits(self):
        self.assertIn("block on a list", overview())

    def test_chart_explains_only_the_marks_that_it_uses(self):
        for counters, expected in ({}, []), ({"steal_cores": 0.5}, ["* Varies"]), ({"max_us": 29e6}, ["† Cut off"]):
            with self.subTest(counters):
                chart = overview(**counters)
                self.assertEqual([note for note in ("* Varies", "† Cut off") if note in chart], expected)

    def test_longest_wait_that_varies_is_marked(self):
        runs = waits(5e5, [3e6, 4e6, 7e6])
        summary, chart = render(runs, "summary"), render(runs, "plot", "chart.svg")
        self.assertEqual(re.findall(r"thread, (\w+) \*", summary), ["px_lock"])
        self.assertEqual(re.findall(r">([\d.]+) s \*<", chart), ["4.00"])

    def test_summary_explains_its_mark(self):
        self.assertIn("* Varies between runs", run_script("summary", steal_cores=0.5))


class Publishing(unittest.TestCase):
    def setUp(self):
        """Copies the scripts, so that they publish into a temporary directory."""
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.bench = Path(directory.name)
        shutil.copytree(REPORT, self.bench / "report")
        (self.bench / "published").mkdir()

    def publish(self, results):
        """Returns the text of each published file by its name."""
        subprocess.run([self.bench / "report/publish", results], check=True)
        return texts_in(self.bench / "published")

    def test_results_keep_every_repetition_but_no_host_name_or_path(self):
        runs = repetitions("uncontended_mutex/redis-plus-plus", "real_time", [1 / 3, 2 / 3])
        for workload, time in MICROSECONDS.items():
            runs += repetitions(f"{workload}/tranca_px_lock", "real_time", time)
        message = "panic: i/o timeout\n  /home/a b/secret.go:7\nheld by Secret-Laptop-42\ndial 10.0.0.5:6379\nexit status 10"
        failure = {"run_name": "hand_over/rueidislock", "error_message": message}
        context = CONTEXT | {"host_name": "secret-laptop.1.lan", "executable": "/secret/bench", "server": "Redis at 10.0.0.5:6379"}
        (self.bench / "results.json").write_text(json.dumps({"context": context, "benchmarks": [*runs, failure]}))

        files = self.publish(self.bench / "results.json")
        self.assertEqual([name for name, text in files.items() if re.search(r"(?i)secret|10\.0\.0", text)], [])
        stored = json.loads(files["results.json.xz"])
        self.assertEqual(stored["context"], CONTEXT)
        self.assertEqual(stored["benchmarks"][:-1], runs)
        self.assertRegex(files["summary.txt"], r"(?s)panic: i/o timeout\n.*exit status 10\n")

    def test_published_files_are_those_of_the_published_results(self):
        expected, actual = self.publish(PUBLISHED / "results.json.xz"), texts_in(PUBLISHED)
        self.assertEqual(actual.keys(), expected.keys())
        self.assertEqual([name for name in expected if actual[name] != expected[name]], [])


if not importlib.util.find_spec("matplotlib"):
    print("missing tool: python3-matplotlib")
    sys.exit(77)
unittest.main()
