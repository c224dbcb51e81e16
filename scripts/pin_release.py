#!/usr/bin/env python3
"""Records the exit codes, JSON fields and baselines of a release, as tests/fixtures/behaviour/README.md describes."""

import argparse
import json
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

FIXTURES = Path(__file__).resolve().parent.parent / "tests/fixtures"
INPUTS = FIXTURES / "behaviour"
EXIT_BAD_INPUT = 2


def fields(value: object, pointer: str = "") -> set[str]:
    """The JSON pointers of the innermost fields, with * for any element of a list."""
    below: set[str] = set()
    if isinstance(value, dict):
        for name, field in value.items():
            path = pointer + "/" + name.replace("~", "~0").replace("/", "~1")
            below |= fields(field, path) or {path}
    elif isinstance(value, list):
        for element in value:
            below |= fields(element, pointer + "/*")
    return below


def run(program: Path, line: str, folder: str) -> subprocess.CompletedProcess[str]:
    words = [word.replace("OUT", f"{folder}/out") for word in line.split()]
    return subprocess.run(
        ["cachebench", *words],
        executable=program,
        cwd=INPUTS,
        capture_output=True,
        text=True,
        check=False,
    )


def endings(program: Path, earlier: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Pins each line that no earlier release has, and each field of a subcommand at the first line that prints it."""
    pinned = {
        (ending["line"].split()[0], field)
        for ending in earlier
        for field in ending["fields"]
    }
    for entry in (INPUTS / "lines.txt").read_text().splitlines():
        line, _, selection = entry.partition(" | ")
        subcommand = line.split()[0]
        has_json = subcommand != "capture"
        line += " --output-format json" if has_json else ""
        with tempfile.TemporaryDirectory() as folder:
            result = run(program, line, folder)
        if result.returncode == EXIT_BAD_INPUT:
            print(f"refused, so not pinned: {line}\n{result.stderr}")
            continue
        printed = fields(json.loads(result.stdout)) if has_json else set()
        new = sorted(
            field
            for field in printed
            if re.search(selection, field) and (subcommand, field) not in pinned
        )
        pinned.update((subcommand, field) for field in new)
        if new or all(ending["line"] != line for ending in earlier):
            yield {"line": line, "code": result.returncode, "fields": new}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("program", type=Path)
    arguments = parser.parse_args()
    program, release = arguments.program.resolve(), FIXTURES / arguments.commit
    (release / "baselines").mkdir(parents=True, exist_ok=True)
    for workload in sorted(INPUTS.glob("gated/*.yaml")):
        baseline = release / f"baselines/{workload.stem}.json"
        if baseline.exists():
            continue
        with tempfile.TemporaryDirectory() as folder:
            # Relative paths keep the folders of this machine out of the recording.
            shutil.copytree(workload.parent, folder, dirs_exist_ok=True)
            command = ["cachebench", "run", workload.name, "--quiet", "--out", "out"]
            result = subprocess.run(
                command,
                executable=program,
                cwd=folder,
                stdout=subprocess.DEVNULL,
                check=False,
            )
            if result.returncode == EXIT_BAD_INPUT:
                print(f"refused, so not pinned: {workload.name}")
                continue
            result.check_returncode()
            shutil.copy(f"{folder}/out/recording.json", baseline)
    earlier = [
        ending
        for file in FIXTURES.glob("*/endings.json")
        for ending in json.loads(file.read_text())
    ]
    # What a release has pinned stays as it is, and new lines are added.
    file = release / "endings.json"
    pinned = json.loads(file.read_text()) if file.exists() else []
    pinned.extend(endings(program, earlier))
    file.write_text(json.dumps(pinned, indent=1) + "\n")


if __name__ == "__main__":
    main()
