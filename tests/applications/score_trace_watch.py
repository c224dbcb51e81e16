"""Does `capture --watch` forecast what real traffic gets from another size or policy?"""

import math
from collections.abc import Iterator

from score_trace_minute import CACHES, SIZE_FACTOR, multiple_for, simulated
from scoring import Refusal, Row
from trace_experiments import POLICIES, Capture, TraceExperiments

HEADINGS = ["trace", "server", "observed", *(f"{multiple:g}x {policy[-3:]}" for multiple, policy in CACHES), "size for goal"]
LEGEND = (
    "Misses against today: said/real during the watch/real in the last third of the trace, which follows it. `?` is beyond `observed`.\n"
    "The watch takes half of the trace: 30 minutes of an hour. The goal is what twice the memory really gives in the last third."
)
TOLERANCE = 0.15


def compare(experiments: TraceExperiments, watch: Capture) -> Row:
    answer, caches = simulated(experiments, watch)
    today, ahead = (1, watch.policy), slice(experiments.watched.stop, None)
    observed = answer["watch"]["largest_observed_bytes"] or math.inf
    row = Row([f"{observed / experiments.trace.maxmemory(1):.1f}x"], [])

    def real(cache: tuple[float, str], seconds: slice) -> float:
        return experiments.truth(*cache).miss_ratio(seconds) / experiments.truth(*today).miss_ratio(seconds)

    for cache in CACHES:
        one = caches[cache]
        said, during, after = one["miss_ratio"] / caches[today]["miss_ratio"], real(cache, experiments.watched), real(cache, ahead)
        is_observed, error = one["capacity_bytes"] <= observed, abs(said / after - 1)
        row.cells.append(f"{said:.2f}{'' if is_observed else '?'}/{during:.2f}/{after:.2f}")
        if cache == today:
            continue
        name = f"{cache[0]:g}x, {'same' if cache[1] == watch.policy else 'other'} policy, {'observed' if is_observed else 'beyond'}"
        hits = 1 - after * caches[today]["miss_ratio"]
        row.figures[f"{name}: error of the misses, %"] = [100 * error]
        row.figures.setdefault("ranges that hold, %", []).append(100 * (one["hit_ratio_low"] <= hits <= one["hit_ratio_high"]))
        if is_observed and error > TOLERANCE:
            row.faults = ["misses"]
    size = multiple_for(experiments, watch, caches[today]["miss_ratio"] * real((2, watch.policy), ahead))
    is_near = 2 / SIZE_FACTOR <= size <= 2 * SIZE_FACTOR
    row.cells.append(f"{size:.2f}x")
    row.figures[f"size for the goal within a factor of {SIZE_FACTOR}, %"] = [100 * is_near]
    row.faults += [] if is_near else ["memory"]
    return row


def rows(experiments: TraceExperiments) -> Iterator[Row]:
    for policy in POLICIES:
        try:
            row = compare(experiments, experiments.watch(policy))
        except Refusal as refusal:
            row = Row([], [f"refused ({refusal})"])
        row.cells[:0] = [experiments.trace.name, policy[-3:]]
        yield row
