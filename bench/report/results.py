"""Reads the JSON of Google Benchmark, for the scripts beside this file."""

import json
import math
import statistics

TWIN = "by_hand"


def load(path):
    """Returns the context, and the median of every figure as results[work][library][figure]."""
    with open(path, encoding="utf-8") as file:
        document = json.load(file)
    repetitions = {}
    for run in document["benchmarks"]:
        if run.get("aggregate_name", "median") == "median":
            repetitions.setdefault(run["run_name"], []).append(run)
    results = {}
    for name, runs in repetitions.items():
        work, library = name.split("/")[:2]
        figures = [figure for figure, value in runs[0].items() if isinstance(value, float)]
        results.setdefault(work, {})[library] = {
            figure: statistics.median(run[figure] for run in runs) for figure in figures
        }
    return document["context"], results


def speed(libraries, library, figure):
    """How many times as fast as the hand-written twin a library is, by a figure that is a time.

    NaN if the server does not report the figure, or if a library has saved work by losing locks."""
    subject, twin = libraries[library], libraries[TWIN]
    if subject[figure] == 0 or subject.get("lost") or twin.get("lost"):
        return math.nan
    return twin[figure] / subject[figure]


def machine(context):
    return f"{context['num_cpus']} cores, {context['server']}"
