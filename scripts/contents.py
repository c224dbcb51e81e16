#!/usr/bin/env python3
"""Compares `cachebench report` with MEMORY USAGE on a real server with a million keys.

Usage: scripts/contents.py CACHEBENCH SERVER PORT FOLDER
"""
import json
import pathlib
import subprocess
import sys
import time

KEYS, DAYS_LEFT = 1_000_000, 30
FILL = pathlib.Path(__file__).resolve().parent.parent / "tests/cli/planning/contents.lua"
cachebench, program, port, folder = sys.argv[1:]


def output(*words: object) -> str:
    return subprocess.check_output([str(word) for word in words], text=True)


def redis(*words: object) -> str:
    return output("redis-cli", "-s", f"{folder}/socket", *words)


def used_memory() -> int:
    return int(redis("info", "memory").split("used_memory:")[1].split()[0])


pathlib.Path(folder).mkdir(parents=True, exist_ok=True)
options = ["--bind", "127.0.0.1", "--port", port, "--dir", folder, "--unixsocket", "socket", "--save", ""]
server = subprocess.Popen([program, *options, "--maxmemory-policy", "volatile-lru"], stdout=subprocess.DEVNULL)
try:
    time.sleep(2)
    truth = json.loads(redis("eval", FILL.read_text(), 0, KEYS))
    # The limit is the memory that the server really uses after more days of the leak.
    each_new_key = f"for id = 1, {KEYS // 100 * DAYS_LEFT} do redis.call(ARGV[1], 'query:0' .. id, unpack(ARGV, 2)) end"
    redis("eval", each_new_key, 0, "set", "x" * 300)
    limit = used_memory()
    redis("eval", each_new_key, 0, "del")
    redis("config", "set", "maxmemory", limit)
    redis("save")
    pathlib.Path(folder, "info.txt").write_text(redis("info"))
    capture = [cachebench, "capture", f"redis://127.0.0.1:{port}"]
    captures = [
        subprocess.Popen([*capture, "--keys-per-second", rate, "--out", f"{folder}/{rate}.json"], stdout=subprocess.DEVNULL)
        for rate in ["100", "1500"]
    ]
    assert all(process.wait() == 0 for process in captures)
finally:
    server.terminate()
for files in [["100.json"], ["1500.json"], ["dump.rdb", "info.txt"]]:
    paths = [f"{folder}/{file}" for file in files]
    report = json.loads(output(cachebench, "report", *paths, "--out", folder, "--output-format", "json"))
    print(f"{files[0]}, {report['sampled_keys']} keys: full in {(report['full_in_s'] or 0) / 86400:.1f} of {DAYS_LEFT} days")
    for row in report["patterns"]:
        if true := truth.get(row["pattern"]):
            error, margin = row["memory_bytes"] / true - 1, row["margin_bytes"] / true
            print(f"  {row['pattern']:10} {true / 2**20:4.0f} MiB {error:+7.1%} ± {margin:.1%}", "grows" if row["growth"] else "")
