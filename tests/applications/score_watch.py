"""Does `capture --watch` tell what applications with TTLs, deletions and rewrites get from another size or policy?"""

import itertools
from collections.abc import Iterator

from experiments import Experiments
from score_warm import FULL, POLICIES, SIZES, simulated
from scoring import Refusal, Row
from warm_experiments import WarmExperiments

APPLICATIONS = "watch_applications.py"
HEADINGS = ["application", "policy", "source", *(f"{size} {policy[-3:]}" for size in SIZES for policy in POLICIES)]
LEGEND = "Hit ratios in %: said(range)/real. The watched server is the full one."
HIT_POINTS = 3.0


def rows(small: Experiments, _is_quick: bool) -> Iterator[Row]:
    experiments = WarmExperiments(small)
    application = experiments.application
    sizes = [experiments.memory_for(min(application.room, FULL) * multiple) for multiple in SIZES.values()]
    files = experiments.watch(sizes[1], application.policy)
    options = ["--capacity", ",".join(f"{size // 1024}kb" for size in sizes), "--policy", ",".join(POLICIES)]
    for source, given in {"watch": files[:1], "watch+log": files}.items():
        row = Row([application.name, application.policy, source], [])
        try:
            caches = simulated(experiments, [*given, *options], experiments.folder / "answers" / source)
        except Refusal as refusal:
            yield Row(row.cells, [f"refused ({refusal})"])
            continue
        errors = row.figures[f"{source}: error, points"] = []
        for cache in itertools.product(sizes, POLICIES):
            said, real = caches[cache], 100 * experiments.steady(*cache).hit_ratio
            row.cells.append(f"{said.percent:.1f}({said.bounds[0]:.0f}-{said.bounds[1]:.0f})/{real:.1f}")
            errors.append(abs(said.percent - real))
        row.faults += ["hit ratio"] if max(errors) > HIT_POINTS else []
        yield row
