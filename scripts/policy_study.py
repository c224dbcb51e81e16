"""Compares policy studies and Lua policies with libCacheSim: their miss ratios, and their speed on the same cores.

Usage: policy_study.py CACHEBENCH ROUNDS TRACE...

The traces are in oracleGeneral format. `scripts/bench.sh study` installs libCacheSim's Python package and calls this.
"""

import csv
import importlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

peer: Any = importlib.import_module("libcachesim")

SCRIPT = str(Path(__file__).resolve().parent.parent / "workloads/policy.lua")
# For each of our names, the class in libCacheSim with its arguments.
POLICIES: dict[str, tuple[str, dict[str, float]]] = {
    "fifo": ("FIFO", {}),
    "lru": ("LRU", {}),
    "sieve": ("Sieve", {}),
    "s3-fifo": ("S3FIFO", {}),
    "slru": ("SLRU", {}),
    "lfu-exact": ("LFU", {}),
    "s3-fifo:small=20%": ("S3FIFO", {"small_size_ratio": 0.2}),
    "s3-fifo:ghost=50%:promotion=1": ("S3FIFO", {"ghost_size_ratio": 0.5, "move_to_main_threshold": 1}),
}
Row = dict[str, str]


class Sieve:
    """The algorithm of policy.lua, as a plugin of libCacheSim."""

    def __init__(self, _parameters: Any) -> None:
        self.newer = {-1: -1}
        self.older = {-1: -1}
        self.visited: dict[int, bool] = {}
        self.hand = -1

    def access(self, request: Any) -> None:
        self.visited[request.obj_id] = True

    def insert(self, request: Any) -> None:
        key = request.obj_id
        newest = self.older[-1]
        self.newer[newest], self.older[key] = key, newest
        self.newer[key], self.older[-1] = -1, key
        self.visited[key] = False

    def remove(self, key: int) -> None:
        before, after = self.older.pop(key), self.newer.pop(key)
        self.newer[before], self.older[after] = after, before
        if self.hand == key:
            self.hand = after

    def evict(self, _request: Any) -> int:
        while self.hand == -1 or self.visited[self.hand]:
            self.visited[self.hand] = False
            self.hand = self.newer[self.hand]
        key = self.hand
        self.remove(key)
        return key


def peer_miss_ratio(row: Row) -> float:
    size = int(row["capacity_keys"])
    # The default table has 16 million buckets, which would slow a small cache down.
    hashpower = max(size.bit_length() + 1, 12)
    if row["policy"] == SCRIPT:
        hooks = [Sieve, Sieve.access, Sieve.insert, Sieve.evict, Sieve.remove, lambda _: None]
        cache = peer.PluginCache(size, *hooks, hashpower=hashpower)
    else:
        name, arguments = POLICIES[row["policy"]]
        cache = getattr(peer, name)(size, hashpower=hashpower, **arguments)
    options = peer.ReaderInitParam(ignore_obj_size=True)
    reader = peer.TraceReader(row["trace"], peer.TraceType.ORACLE_GENERAL_TRACE, options)
    return float(cache.process_trace(reader)[0])


def peer_study(rows: list[Row]) -> list[float]:
    with ProcessPoolExecutor() as pool:
        return list(pool.map(peer_miss_ratio, rows))


def study(command: list[str], policies: list[str]) -> list[Row]:
    with tempfile.TemporaryDirectory() as folder:
        options = ["--capacity", "1%,10%", "--policy", ",".join(policies), "--out", folder]
        subprocess.run(command + options, check=True, stdout=subprocess.DEVNULL)
        with open(Path(folder) / "study.csv") as table:
            return [row for row in csv.DictReader(table) if row["policy"] in policies]


def seconds(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def compare_speed(command: list[str], policies: list[str], rounds: int) -> None:
    rows = study(command, policies)
    ratios = [seconds(lambda: peer_study(rows)) / seconds(lambda: study(command, policies)) for _ in range(rounds)]
    print(f"{','.join(policies)}: {statistics.median(ratios):.1f} times as fast ({min(ratios):.1f} to {max(ratios):.1f})")


def main() -> None:
    program, rounds, *traces = sys.argv[1:]
    command = [program, "simulate", *traces]
    rows = study(command, [*POLICIES, SCRIPT])
    differences: dict[str, list[float]] = {}
    for row, theirs in zip(rows, peer_study(rows), strict=True):
        differences.setdefault(row["policy"], []).append(100 * abs(float(row["miss_ratio"]) - theirs))
    for policy, points in differences.items():
        print(f"{policy}: at most {max(points):.3f} points apart in {len(points)} results")
    compare_speed(command, ["fifo", "lru", "sieve", "s3-fifo"], int(rounds))
    compare_speed(command, [SCRIPT], int(rounds))


if __name__ == "__main__":
    main()
