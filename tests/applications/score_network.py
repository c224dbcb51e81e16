#!/usr/bin/env python3
"""Puts a real server behind a slow network, brings it into a known state, and scores what `cachebench bench` says about it.

Each cell of the table is one round trip, one state, and TLS or not. It is false if the limit or the cause of any stall is one that the
state does not have. The exit code is 0 if at least nine in ten cells are named, and none is false.

The script needs Linux with user namespaces and /dev/net/tun, and cc, iproute2 and openssl. The quota needs the right to create a
control group; without it, these cells are not named.
"""

import argparse
import contextlib
import itertools
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from servers import PATIENCE_S, RigError, running

NEAR, FAR = "10.99.0.1", "10.99.0.2"
PORT, TLS_PORT = 6379, 6380
# The beginnings of the sentences with which `bench` names a limit.
LIMITS = {
    "in flight": "Too few requests in flight",
    "server": "The server was the limit",
    "cpu_quota": "CPU quota was the limit",
    "likely quota": "was likely the limit",
    "full_link": "The bandwidth of the link",
    "packet_loss": "Lost packets were the limit",
    "cachebench": "cachebench was the limit",
}


@dataclass
class Scene:
    server: subprocess.Popen[bytes]
    socket: Path

    def call(self, *words: str) -> str:
        """Sends a command past the slow network."""
        return subprocess.run(["redis-cli", "-s", self.socket, *words], capture_output=True, text=True, check=False).stdout


def slow_down(scene: Scene) -> None:
    """Makes each command match its key against so many patterns that a light load saturates the server."""
    scene.call("ACL", "SETUSER", "default", "resetkeys", *(f"~*:other{number}:*" for number in range(500)), "~cachebench:*")


def freeze(scene: Scene) -> None:
    scene.server.send_signal(signal.SIGSTOP)
    time.sleep(0.3)
    scene.server.send_signal(signal.SIGCONT)


@dataclass
class State:
    """`expected` is the limit or the cause that must be named, and `also_true` may be."""

    expected: str
    also_true: tuple[str, ...] = ()
    options: str = "-c 8 -r 1000"
    loss_share: float = 0.0
    bytes_per_s: float = 0.0
    has_quota: bool = False
    prepare: Callable[[Scene], object] = lambda _: None
    disturb: Callable[[Scene], object] = lambda _: None


STATES = {
    "healthy": State("in flight"),
    "saturated": State("server", options="-c 32 -P 16 -r 1000", prepare=slow_down),
    "loss": State("packet_loss", ("in flight",), loss_share=0.01),
    "link": State("full_link", options="-c 16 -r 100 -d 10000", bytes_per_s=2.5e6),
    "quota": State("cpu_quota", options="-c 32 -P 2 -r 1000", has_quota=True, prepare=slow_down),
    "frozen": State("silence", ("in flight",), disturb=freeze),
    "keys": State(
        "KEYS",
        ("in flight",),
        prepare=lambda scene: scene.call("DEBUG", "POPULATE", "400000"),
        disturb=lambda scene: scene.call("KEYS", "*x*"),
    ),
}


def wait_until(what: str, is_true: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not is_true():
        if time.monotonic() > deadline:
            raise RigError(f"waited in vain until {what}")
        time.sleep(0.02)


@contextlib.contextmanager
def quota(process: int) -> Iterator[None]:
    """Limits a process to a fifth of a core, in either version of control groups."""
    root = Path("/sys/fs/cgroup")
    is_old = (root / "cpu/cpu.cfs_quota_us").exists()
    parent = root / "cpu" if is_old else root
    group = parent / f"cachebench-{process}"
    group.mkdir()
    try:
        (group / ("cpu.cfs_quota_us" if is_old else "cpu.max")).write_text("20000")
        (group / "cgroup.procs").write_text(str(process))
        yield
    finally:
        (parent / "cgroup.procs").write_text(str(process))
        group.rmdir()


def start(program: str, round_trip_ms: float, state: State, folder: Path, stack: contextlib.ExitStack) -> Scene:
    """Starts the server in a network namespace of its own, and joins that to this one with the delay line."""
    socket = folder / "server.sock"
    settings = ["--protected-mode", "no", "--save", "", "--enable-debug-command", "yes", "--dir", folder, "--unixsocket", socket]
    settings += ["--tls-port", str(TLS_PORT), "--tls-auth-clients", "no", "--tls-cert-file", "cert.pem", "--tls-key-file", "key.pem"]
    server = stack.enter_context(running(["unshare", "--net", program, *settings], stdout=subprocess.DEVNULL))
    scene = Scene(server, socket)
    wait_until("the server answers", lambda: "PONG" in scene.call("PING"))
    stack.enter_context(running([folder / "delay_line", *map(str, (round_trip_ms / 1e3, state.loss_share, state.bytes_per_s))]))
    move = ["ip", "link", "set", "far", "netns", str(server.pid)]
    wait_until("the devices exist", lambda: subprocess.run(move, capture_output=True, check=False).returncode == 0)
    for device, address, enter in (("near", NEAR, []), ("far", FAR, ["nsenter", "--net", "--target", str(server.pid)])):
        commands = f"address add {address}/24 dev {device}\nlink set {device} txqueuelen 10000 up\n"
        subprocess.run([*enter, "ip", "-batch", "-"], input=commands, text=True, check=True)
    state.prepare(scene)
    if state.has_quota:
        stack.enter_context(quota(server.pid))
    return scene


def claims(program: str, round_trip_ms: float, state: State, has_tls: bool, folder: Path) -> tuple[set[str], str]:
    """Returns the limit and the causes that cachebench has named, and its screen."""
    with contextlib.ExitStack() as stack:
        scene = start(program, round_trip_ms, state, folder, stack)
        target = [f"rediss://{FAR}:{TLS_PORT}", "--insecure"] if has_tls else [f"redis://{FAR}:{PORT}"]
        line = [os.environ["CB"], "bench", *target, *state.options.split(), "--out", folder / "out"]
        load = stack.enter_context(running(line, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        wait_until("the load has begun", lambda: load.poll() is not None or "keyspace_hits:0" not in scene.call("INFO", "stats"))
        time.sleep(1.3)
        state.disturb(scene)
        screen = load.communicate(timeout=PATIENCE_S)[0].decode()
        if load.returncode != 0:
            raise RigError(screen)
    phase = json.loads((folder / "out/recording.json").read_text())["cells"][0]["repetitions"][0]["phases"][-1]
    causes = {stall.get("detail", stall["cause"]) for stall in phase["stalls"].get("list", [])} - {"unexplained", "cachebench"}
    return causes | {limit for limit, words in LIMITS.items() if words in " ".join(screen.split())}, screen


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("states", nargs="*", help=f"default: {' '.join(STATES)}")
    parser.add_argument("--server", default="redis-server", help="it must support TLS")
    parser.add_argument("--round-trips", default="0.5,2,20", help="in milliseconds")
    parser.add_argument("--show", action="store_true", help="print the screen of each cell, and not only of those that are not named")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if not arguments.inside:
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", sys.executable, *sys.argv, "--inside"])
    verdicts = []
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        subprocess.run([os.environ.get("CC", "cc"), "-O2", "-o", folder / "delay_line", Path(__file__).with_name("delay_line.c")], check=True)
        certificate = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=far -keyout key.pem -out cert.pem"
        subprocess.run(certificate.split(), cwd=folder, capture_output=True, check=True)
        round_trips_ms = map(float, arguments.round_trips.split(","))
        for state_name, round_trip_ms, has_tls in itertools.product(arguments.states or STATES, round_trips_ms, (False, True)):
            state = STATES[state_name]
            try:
                named, screen = claims(arguments.server, round_trip_ms, state, has_tls, folder)
            except (RigError, OSError) as error:
                named, screen = set(), f"did not run: {error}"
            if named - {state.expected, *state.also_true}:
                verdict = "FALSE"
            else:
                verdict = "named" if state.expected in named else "NOT NAMED"
            verdicts.append(verdict)
            print(f"{state_name:10} {round_trip_ms:4g} ms  {'TLS' if has_tls else '':3}  {verdict:9}  {', '.join(sorted(named))}", flush=True)
            if arguments.show or verdict != "named":
                print(screen)
    named_cells, false = verdicts.count("named"), verdicts.count("FALSE")
    print(f"{named_cells} of {len(verdicts)} named, {false} false")
    return int(false > 0 or named_cells < 0.9 * len(verdicts))


if __name__ == "__main__":
    sys.exit(main())
