#!/usr/bin/python3
"""Tests the charts and the footnotes of the report with made-up results, and that the published ones agree."""

import importlib.util
import json
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

REPORT = Path(__file__).resolve().parent.parent / "report"
PUBLISHED = REPORT.parent / "published"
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
    context = {"tranca_version": "1.2.3", "date": "2020-01-01", "num_cpus": 2, "server": "Redis"}
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "results.json").write_text(json.dumps({"context": context, "benchmarks": runs}))
        output = subprocess.check_output([REPORT / name, "results.json", *arguments], cwd=directory, text=True)
        return output + "".join(chart.read_text(encoding="utf-8") for chart in Path(directory).glob("*.svg"))


def overview(**counters):
    return run_script("plot", "chart.svg", "overview", **counters)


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

    def test_summary_explains_its_mark(self):
        self.assertIn("* Varies between runs", run_script("summary", steal_cores=0.5))

    def test_published_charts_show_the_run_of_the_published_summary(self):
        summary = (PUBLISHED / "summary.txt").read_text(encoding="utf-8")
        for name in "chart.svg", "marketplace.svg", "overview.svg":
            with self.subTest(name):
                chart = (PUBLISHED / name).read_text(encoding="utf-8")
                self.assertIn(summary.splitlines()[0], chart)
                if name == "marketplace.svg":
                    continue  # It has purchases per second, whereas the summary has them per minute.
                rates = set(re.findall(r">([\d,]+)[ *]*</text>", chart))
                self.assertTrue(rates)
                self.assertEqual(rates - set(re.findall(r"[\d,]+", summary)), set())


if not importlib.util.find_spec("matplotlib"):
    print("missing tool: python3-matplotlib")
    sys.exit(77)
unittest.main()
