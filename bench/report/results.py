"""Loads and aggregates Google Benchmark's JSON output for the report scripts."""

import json
import math
import random
import statistics
from pathlib import Path

BASELINE = "raw_hiredis"
MAX_SPREAD = 0.15  # A result with a wider interval is marked as varying between runs.
TURNS = {"hot_lock_1x256": 1200, "hot_lock_64x1": 1200, "long_holds_8x1": 400}  # As in suite/lock_workloads.cpp.


def trimmed_mean(values):
    """Returns the mean without the lowest and the highest tenth.

    The median is unstable because run times are bimodal, depending on whether client and server share a core."""
    dropped = max(len(values) // 10, 1) if len(values) > 2 else 0
    return statistics.fmean(sorted(values)[dropped : len(values) - dropped])


def is_disturbed(run):
    """Returns whether CPU steal exceeded 5% of a core during this repetition."""
    return run.get("steal_cores", 0) > 0.05


def undisturbed(runs):
    """Drops the disturbed repetitions, but always keeps the least disturbed third, and at least three."""
    least_disturbed = sorted(runs, key=lambda run: run.get("steal_cores", 0))[: max(len(runs) // 3, 3)]
    return [run for run in runs if not is_disturbed(run) or run in least_disturbed]


class Metrics(dict):
    """The trimmed mean of each metric of one benchmark. `runs` holds the repetitions that were kept."""

    def __init__(self, all_runs):
        self.runs = undisturbed(all_runs)
        names = [name for name, value in self.runs[0].items() if isinstance(value, float)]
        super().__init__({name: trimmed_mean([run[name] for run in self.runs]) for name in names})
        self.is_disturbed = any(map(is_disturbed, self.runs))


def read_document(path):
    """Parses a file of results, which is compressed if its name ends in .xz."""
    data = Path(path).read_bytes()
    if Path(path).suffix == ".xz":
        import lzma  # A Python that was built from source may lack this module, which bench/run does not need.

        data = lzma.decompress(data)
    return json.loads(data)


def load(path):
    """Returns the context, results[workload][library][metric], and error messages as failures[workload, library]."""
    document = read_document(path)
    repetitions, failures = {}, {}
    for run in document["benchmarks"]:
        key = tuple(run["run_name"].split("/")[:2])
        if "error_message" in run:
            failures.setdefault(key, run["error_message"])
        elif "aggregate_name" not in run:
            repetitions.setdefault(key, []).append(run)
    results = {}
    for (workload, library), runs in repetitions.items():
        if (workload, library) not in failures:
            results.setdefault(workload, {})[library] = Metrics(runs)
    return document["context"], results, failures


def duration(microseconds):
    return f"{microseconds / 1000:,.2f} ms" if microseconds >= 1000 else f"{microseconds:.{int(microseconds < 100)}f} us"


def per_second(microseconds):
    """Formats the rate of an operation that takes this long, with three significant digits."""
    return f"{float(f'{1e6 / microseconds:.3g}'):,.0f}" if microseconds > 0 else "n/a"


def per_minute(rate):
    return f"{round(rate * 60, -1):,.0f}"


def milliseconds(microseconds):
    return f"{microseconds / 1000:,.0f} ms"


def is_cut_off(metrics, workload):
    """Returns whether the longest wait has lasted for nearly the whole run, and so could have been longer."""
    return metrics["max_us"] > 0.9 * TURNS[workload] * metrics["real_time"]


def relative_throughput(subject, baseline):
    return baseline["real_time"] / subject["real_time"]


def ratio_spread(subject, baseline, metric):
    """Returns the relative half-width of the 90% bootstrap confidence interval of the ratio of two results."""
    if not (subject[metric] and baseline[metric]):
        return 0

    def resampled_ratio(generator):
        return resampled_mean(baseline, metric, generator) / (resampled_mean(subject, metric, generator) or math.inf)

    return half_width(resampled_ratio) * subject[metric] / baseline[metric]


def spread(metrics, metric):
    """Returns the same measure as ratio_spread() for one result."""
    return half_width(lambda generator: resampled_mean(metrics, metric, generator)) / (metrics[metric] or math.inf)


def resampled_mean(metrics, metric, generator):
    return trimmed_mean([run[metric] for run in generator.choices(metrics.runs, k=len(metrics.runs))])


def interval(draw):
    """Returns the bounds of the middle 90% of the values that `draw` returns."""
    generator = random.Random(0)
    samples = sorted(draw(generator) for _ in range(400))
    return samples[20], samples[380]


def half_width(draw):
    low, high = interval(draw)
    return (high - low) / 2


def origin(context):
    """Returns the version that a run measured, its date and its machine."""
    version, date = context.get("tranca_version", "(unknown version)"), context["date"][:10]
    cores = f"{context['num_cpus']} cores{' kept awake' if 'steady' in context else ''}"
    return f"tranca {version}, measured on {date} with {cores} and {context['server']}"


def marked(text, measurements, relative_spread=0):
    varies = any(metrics.is_disturbed for metrics in measurements) or relative_spread > MAX_SPREAD
    return text + (" *" if varies else "")
