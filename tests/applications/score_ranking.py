"""Does `simulate` for a capture ever name the worse of LRU and LFU as the better one?"""

import re
from collections.abc import Iterator

from experiments import Experiments
from score_warm import POLICIES, RANK_POINTS
from scoring import Refusal, Row, ask
from warm_experiments import WarmExperiments

APPLICATIONS = "mixed_types.py"
HEADINGS = ["application", "policy", "source", *POLICIES, "named"]
LEGEND = "Hit ratios in % at today's size: said/real."


def rows(small: Experiments, _is_quick: bool) -> Iterator[Row]:
    experiments = WarmExperiments(small)
    application, size = experiments.application, experiments.memory_for(small.application.room)
    sample = experiments.windows(size, application.policy)["capture"].files
    watch = experiments.watch(size, application.policy)
    real = {policy: 100 * experiments.steady(size, policy).hit_ratio for policy in POLICIES}
    options = ["--capacity", f"{size // 1024}kb", "--policy", ",".join(POLICIES)]
    for source, files in {"sample": sample[:1], "sample+log": sample, "watch": watch[:1], "watch+log": watch}.items():
        cells = [application.name, application.policy, source]
        try:
            answer = ask(experiments.product, ["simulate", *files, *options], experiments.folder / "answers" / source)
        except Refusal as refusal:
            yield Row(cells, [f"refused ({refusal})"])
            continue
        said = {cache["policy"]: 100 * (1 - cache["miss_ratio"]) for cache in answer["caches"]}
        named = re.search(r"(allkeys-\w+) is better than", answer["answer"])
        cells += [*(f"{said[policy]:.1f}/{real[policy]:.1f}" for policy in POLICIES), named[1] if named else "none"]
        yield Row(cells, ["wrong winner"] if named and real[named[1]] < max(real.values()) - RANK_POINTS else [])
