#!/usr/bin/env python3
"""Lets a release write a file of each stored kind, as tests/fixtures/behaviour/README.md describes."""

import argparse
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

FIXTURES = Path(__file__).resolve().parent.parent / "tests/fixtures"
INPUTS = FIXTURES / "behaviour"
EXIT_BAD_INPUT = 2
START_LIMIT_S = 60

# The folder in the release, the command lines that write `out`, and the files that are kept of it.
RESULTS = [
    ("folder", ["run folder --out out"], ["tests.json", "*/recording.json"]),
    (
        "key_patterns",
        ["run exact/log.yaml --out out"],
        ["recording.json", "key_patterns.json"],
    ),
    (
        "simulation",
        ["simulate small.yaml --capacity 20,40 --policy allkeys-lru --out out"],
        ["recording.json"],
    ),
    ("compared", ["simulate compared.yaml --out out"], ["recording.json"]),
    (
        "merged",
        [
            "run folder/reads.yaml --out first",
            "run folder/reads.yaml --out second",
            "merge first second --out out",
        ],
        ["recording.json"],
    ),
]


@contextmanager
def copy_of(inputs: Path) -> Iterator[Path]:
    """Relative paths in a copy keep the folders and the commit of this machine out of the files."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(inputs, folder, dirs_exist_ok=True)
        yield Path(folder)


def run(program: Path, line: str, folder: Path) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run(
        ["cachebench", *line.split()],
        executable=program,
        cwd=folder,
        stdout=subprocess.DEVNULL,
        check=False,
    )


def pin_baselines(program: Path, release: Path) -> None:
    (release / "baselines").mkdir(parents=True, exist_ok=True)
    for workload in sorted(INPUTS.glob("gated/*.yaml")):
        baseline = release / f"baselines/{workload.stem}.json"
        if baseline.exists():
            continue
        with copy_of(workload.parent) as folder:
            result = run(program, f"run {workload.name} --quiet --out out", folder)
            if result.returncode == EXIT_BAD_INPUT:
                print(f"refused, so not pinned: {workload.name}")
                continue
            result.check_returncode()
            shutil.copy(folder / "out/recording.json", baseline)


def pin_results(program: Path, release: Path) -> None:
    for name, lines, patterns in RESULTS:
        if (release / name).exists():
            continue
        with copy_of(INPUTS) as folder:
            for line in lines:
                run(program, line, folder).check_returncode()
            out = folder / "out"
            for file in (file for pattern in patterns for file in out.glob(pattern)):
                pinned = release / name / file.relative_to(out)
                pinned.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(file, pinned)


@contextmanager
def server(command: str, folder: Path) -> Iterator[int]:
    """Starts `command` on a free port, for which it has the word PORT."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    words = command.replace("PORT", str(port)).split()
    with subprocess.Popen(words, cwd=folder, stdout=subprocess.DEVNULL) as process:
        try:
            deadline = time.monotonic() + START_LIMIT_S
            while not is_listening(port):
                if process.poll() is not None or time.monotonic() > deadline:
                    raise SystemExit(f"{words[0]} did not start; is it installed?")
                time.sleep(0.05)
            yield port
        finally:
            process.terminate()


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


def pin_capture(program: Path, file: Path, command: str, scheme: str, how: str) -> None:
    """Captures a server while it gets the load of `captured.yaml`."""
    if file.exists():
        return
    with copy_of(INPUTS) as folder, server(command, folder) as port:
        url = f"{scheme}://127.0.0.1:{port}"
        load = ["cachebench", "run", "captured.yaml", "--quiet", "--target", url]
        with subprocess.Popen(
            load, executable=program, cwd=folder, stdout=subprocess.DEVNULL
        ):
            # The first phase stores the keys.
            time.sleep(3)
            line = f"capture {url} {how} --out capture.json"
            run(program, line, folder).check_returncode()
        file.parent.mkdir(exist_ok=True)
        shutil.copy(folder / "capture.json", file)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("program", type=Path)
    arguments = parser.parse_args()
    program = arguments.program.resolve()
    release = FIXTURES / arguments.commit
    pin_baselines(program, release)
    pin_results(program, release)
    pin_capture(
        program,
        release / "captures/watch.json",
        "redis-server --bind 127.0.0.1 --port PORT --maxmemory 8mb --maxmemory-policy allkeys-lru",
        "redis",
        "--for 2s --keys-per-second 600 --watch 6s",
    )
    pin_capture(
        program,
        release / "captures/memcached.json",
        "memcached -u nobody -l 127.0.0.1 -p PORT",
        "memcached",
        "--for 2s",
    )


if __name__ == "__main__":
    main()
