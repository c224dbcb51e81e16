"""Does the database get at the start of the sale what `cachebench plan` says, and does its advice help?"""

import itertools
import shutil
from collections.abc import Iterator
from typing import Any

from days import HOUR, PEAK_S, PRODUCT_BYTES
from experiments import Experiments, Jump
from score_plan import HEADROOM, joined_memory, true_growth, write_price_list
from scoring import Refusal, Row, ask

APPLICATIONS = "days.py"
HEADINGS = ["application", "sources", "limit", "peak", "minutes above", "loaded keys", "then", "rise, min", "then"]
LEGEND = "Queries per second and minutes: said/real. `then` is the peak, really that of the busiest half hour with that advice."

FACTOR = 6
PEAK_MINUTES = 5  # shorter times have too few queries
PEAK_SHARE = 0.15
LENGTH_SHARE = 0.25


def busiest(loads: list[float], minutes: int) -> float:
    return max(sum(loads[first : first + minutes]) / minutes for first in range(0, len(loads), minutes))


def minutes_above(loads: list[float], limit: float) -> int:
    """Single minutes scatter, so the overload ends where the queries beyond the limit stop piling up, before the next day."""
    piled = list(itertools.accumulate((load - limit for load in loads[: 12 * 60]), initial=0.0))
    return piled.index(max(piled))


def compare(experiments: Experiments, plan: Any, limit: float) -> Row:
    start = plan["start"]

    def run(seconds: float, **advice: int) -> list[float]:
        return experiments.start(Jump(PEAK_S, FACTOR, joined_memory(plan["order"]), round(seconds), **advice))

    loads = run(24 * HOUR)
    peak, minutes = busiest(loads, PEAK_MINUTES), minutes_above(loads, limit)
    said_minutes = sum(one["seconds"] for one in start["overloads"][:1]) / 60
    errors = {"peak": abs(start["peak_per_s"] / peak - 1), "length": abs(said_minutes / max(minutes, 1) - 1)}
    faults = [name for name, most in (("peak", PEAK_SHARE), ("length", LENGTH_SHARE)) if errors[name] > most]
    cells = [f"{start['peak_per_s']:.3g}/{peak:.3g}", f"{said_minutes:.0f}/{minutes}"]
    ttl_s = next(round(one["ttl_s"]) for one in plan["patterns"] if one["pattern"] == "product:*")
    for name in ("preload", "slow_rise"):
        if not (advice := start[name]):
            cells += ["-", "-"]
            continue
        keys, rise_s = round(advice.get("keys", 0)), round(advice.get("seconds", 0))
        then = busiest(run(advice["holds_s"], rise_s=rise_s, loaded=keys, ttl_s=ttl_s, usual_bytes=PRODUCT_BYTES), 30)
        cells += [f"{keys or rise_s // 60}", f"{advice['peak_per_s']:.3g}/{then:.3g}"]
        faults += [name] if then > (1 + PEAK_SHARE) * max(limit, advice["peak_per_s"]) else []
    return Row(cells, faults, {f"error of the {name}, %": [100 * error] for name, error in errors.items()})


def rows(experiments: Experiments, is_quick: bool) -> Iterator[Row]:
    application, captures = experiments.application, experiments.captures()
    prices = experiments.folder / "nodes.csv"
    write_price_list(prices)
    for variant in ["log"] if is_quick else captures:
        out = experiments.folder / "answers" / f"start-{variant}"
        shutil.rmtree(out, ignore_errors=True)
        question = ["plan", *captures[variant], *true_growth(application), "--traffic", f"{FACTOR}x", "--lasts", "24h"]
        question += ["--database", "*", "--nodes", prices, "--replicas", "0"]
        try:
            least = ask(experiments.product, question, out / "no-limit")["order"]["database_per_s"]["value"]
            limit = float(f"{HEADROOM * least:.2g}")
            row = compare(experiments, ask(experiments.product, [*question, "--database-limit", f"{limit}/s"], out), limit)
            row.cells.insert(0, f"{limit:g}")
        except Refusal as refusal:
            row = Row([], [f"refused ({refusal})"])
        row.cells[:0] = [application.name, variant]
        yield row
