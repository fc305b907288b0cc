"""Draws the conclusions that end the report, with one for each comparison that the run has measured."""

from results import BASELINE, MAX_SPREAD, interval, is_cut_off, milliseconds, per_minute, per_second
from results import ratio_spread, resampled_mean

MARKET_LOCKS = {"market_lock": "one lock for the market", "item_lock": "one lock per item"}
BUSY_LOCKS = {"hot_lock_64x1": "64 connections and holds of 2 ms", "long_holds_8x1": "8 connections and long holds"}


def repetitions(*pair):
    return min(len(metrics.runs) for metrics in pair)


def doubt(ours, theirs, metric):
    """Returns why the run cannot rank two results, or None if it can."""
    smaller, larger = sorted([ours[metric], theirs[metric]])
    if ours.is_disturbed or theirs.is_disturbed:
        return "the run is too noisy to rank them, because the host was busy (CPU steal)"
    if repetitions(ours, theirs) < 3 and larger < 2 * smaller:
        return "there were too few repetitions to rank them"
    low, high = interval(lambda rng: resampled_mean(ours, metric, rng) - resampled_mean(theirs, metric, rng))
    if low < high and low <= 0 <= high:
        return "the run is too noisy to rank them, because the repetitions vary by more than the difference"
    return None


def difference(ours, theirs, metric):
    """Describes how our result compares with theirs, such as "15% lower"."""
    more, less, much = ("longer", "shorter", "long") if metric == "max_us" else ("higher", "lower", "high")
    own, other = (1 / each[metric] if metric == "real_time" else each[metric] for each in (ours, theirs))
    direction = more if own > other else less
    if own == other:
        return "the same"
    if not (own and other):
        return f"{direction}, by an uncertain amount"
    if own >= 2 * other:
        return f"{own / other:,.1f} times as {much}"
    if own < other / 100:
        return f"over 99% {direction}"
    change = abs(own / other - 1)
    return f"less than 1% {direction}" if change < 0.01 else f"{change:.0%} {direction}"


def verdict(subject, ours, theirs, metric):
    """Returns the end of a conclusion, which gives the measured difference and any reason to distrust it."""
    finding = f"so {subject} was {difference(ours, theirs, metric)}"
    if (uncertainty := ratio_spread(ours, theirs, metric)) > MAX_SPREAD:
        finding += f", although that ratio is uncertain by {uncertainty:.0%}"
    if reason := doubt(ours, theirs, metric):
        return f"{finding}. However, {reason}."
    return f"{finding}{' (one repetition)' if repetitions(ours, theirs) == 1 else ''}."


def conclusions(results):
    def measured(workload, *libraries):
        pair = [results.get(workload, {}).get(library) for library in libraries]
        return pair if all(pair) else None

    if pair := measured("primitive_px_lock", "tranca", BASELINE):
        ours, theirs = (per_second(metrics["real_time"]) for metrics in pair)
        figures = f"px_lock made {ours} operations/s and raw hiredis {theirs}"
        yield f"Without contention, {figures}, {verdict('the throughput of px_lock', *pair, 'real_time')}"
    for mode, label in MARKET_LOCKS.items():
        if pair := measured("marketplace_5_5", mode, "watch"):
            ours, theirs = (per_minute(metrics["bought"]) for metrics in pair)
            figures = f"{label} made {ours} purchases a minute and WATCH {theirs}"
            yield f"With 5 sellers and 5 buyers, {figures}, {verdict('the throughput with locking', *pair, 'bought')}"
    for workload, label in BUSY_LOCKS.items():
        if pair := measured(workload, "tranca_fifo_lock", "tranca_px_lock"):
            ours, theirs = (milliseconds(metrics["max_us"]) for metrics in pair)
            figures = f"the longest wait was {ours} for fifo_lock and {theirs} for px_lock"
            ending = verdict("the wait for fifo_lock", *pair, "max_us")
            if is_cut_off(min(pair, key=lambda metrics: metrics["max_us"]), workload):
                ending = "but the run cannot rank them, because its end cut off the shorter wait."
            yield f"With {label}, {figures}, {ending}"
