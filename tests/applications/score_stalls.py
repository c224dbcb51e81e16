#!/usr/bin/env python3
"""Plants causes of stalls on a real server, and scores what cachebench says about them.

Each cause gets a new server and one run. The truth is what was planted, and how long a separate client had to wait for a PING meanwhile.
A planting that delays this client by less than 25 ms is no stall, and is not counted. The exit code is 0 if at least nine in ten are
named, and no run names anything else.
"""

import argparse
import contextlib
import json
import os
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from servers import (
    HOST,
    PATIENCE_S,
    Connection,
    RigError,
    connect_when_ready,
    encode,
    free_port,
    running,
)

WORKLOAD = """
keys: 300
threads: 1
phases:
  - save: {{ pipeline: 100 }}
  - mix: {{ operations: {{ get: 90%, set: 10% }}, clients: 10, for: 4s{rate} }}
"""
# Its hash slot is 3300, which belongs to the first of three masters.
TAG = "{b}"
SLOW_S = 0.02
STALL_MIN_S = 0.025


@dataclass
class Scene:
    """The server with the planted cause. `load` is the process of cachebench, and `delay_s` that of a proxy in each direction."""

    server: subprocess.Popen[bytes]
    port: int
    other: Connection
    load: subprocess.Popen[bytes] | None = None
    delay_s: float = 0.0

    def fill(self, count: int, call: str) -> None:
        """Runs the Lua arguments `call` of `redis.call` for each `i` up to `count`. `tag` is the hash tag."""
        script = f"local tag = KEYS[1] for i = 1, {count} do redis.call({call}) end"
        self.other.call(("EVAL", script, 1, TAG))

    def figure(self, section: str, field: str) -> int:
        text = self.other.call(("INFO", section)).decode()
        return int(dict(line.split(":", 1) for line in text.splitlines() if ":" in line).get(field, 0))


Action = Callable[[], object]


def command(fill: tuple[int, str] | None, *commands: tuple[str | int, ...]) -> Callable[[Scene], Action]:
    def prepare(scene: Scene) -> Action:
        if fill:
            scene.fill(*fill)
        return lambda: scene.other.pipeline(commands)

    return prepare


def expiry(scene: Scene) -> Action:
    # Setting 200,000 TTLs during the run would be a stall itself. Large keys need fewer.
    scene.fill(20_000, "'SADD', tag .. 'model', 'member' .. i")
    scene.fill(60, "'COPY', tag .. 'model', tag .. 'cart' .. i")
    return lambda: scene.fill(60, "'PEXPIRE', tag .. 'cart' .. i, 100")


def eviction(scene: Scene) -> Action:
    scene.fill(20_000, "'SADD', tag .. 'model', 'member' .. i")
    scene.other.call(("EXPIRE", TAG + "model", 600))
    scene.fill(60, "'COPY', tag .. 'model', tag .. 'cart' .. i")
    limit = scene.figure("memory", "used_memory") // 2
    return lambda: scene.other.call(("CONFIG", "SET", "maxmemory", limit))


def flood(*words: str) -> Callable[[Scene], Action]:
    def prepare(scene: Scene) -> Action:
        clients = [socket.create_connection((HOST, scene.port)) for _ in range(300)]
        burst = encode(words) * 700

        def send() -> None:
            # A stopped server finds all commands at once, however slowly this process writes them.
            with stopped(scene.server):
                for client in clients:
                    client.sendall(burst)

        return send

    return prepare


@contextlib.contextmanager
def stopped(process: subprocess.Popen[bytes] | None) -> Iterator[None]:
    assert process
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def stop(process: Callable[[Scene], subprocess.Popen[bytes] | None]) -> Callable[[Scene], Action]:
    def act(scene: Scene) -> None:
        with stopped(process(scene)):
            time.sleep(0.25)

    return lambda scene: lambda: act(scene)


def slow_network(scene: Scene) -> Action:
    def act() -> None:
        scene.delay_s = 0.04
        time.sleep(0.6)
        scene.delay_s = 0.0

    return act


@dataclass
class Planting:
    """`expected` has the fields `cause`, `detail` and `sender` of a stall; with `None`, no cause may be named."""

    expected: tuple[str | None, ...] | None
    prepare: Callable[[Scene], Action]
    settings: tuple[str, ...] = ()


NUMBERS = (300_000, "'RPUSH', tag .. 'list', (i * 7919) % 300007")
MEMBERS = (400_000, "'SADD', tag .. 'set', 'member' .. i")
MEGABYTES = (900, "'SETRANGE', tag .. 'blob' .. i, 1000000, 'x'")
NOT_LAZY = ("--lazyfree-lazy-expire", "no", "--lazyfree-lazy-eviction", "no", "--lazyfree-lazy-user-del", "no")
PLANTINGS = {
    "keys": Planting(("command", "KEYS", "other"), command((400_000, "'SET', tag .. i, ''"), ("KEYS", "*x*"))),
    "sort": Planting(("command", "SORT", "other"), command(NUMBERS, ("SORT", TAG + "list", "STORE", TAG + "sorted"))),
    "script": Planting(("command", "EVAL", "other"), command(None, ("EVAL", "for i = 1, 2e7 do end", 0))),
    "del": Planting(("command", "DEL", "other"), command(MEMBERS, ("DEL", TAG + "set"))),
    "set": Planting(("command", "SET", "other"), command(MEMBERS, ("SET", TAG + "set", "")), ("--lazyfree-lazy-server-del", "no")),
    "expiry": Planting(("expiry", None, None), expiry),
    "eviction": Planting(("eviction", None, None), eviction, ("--maxmemory-policy", "volatile-lru")),
    "fork": Planting(("fork", "a snapshot", None), command(MEGABYTES, ("BGSAVE",))),
    "aof": Planting(
        ("aof", None, None),
        command(None, ("SET", TAG + "upload", "x" * 50_000_000)),
        ("--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"),
    ),
    "pause": Planting(("pause", "CLIENT PAUSE", "other"), command(None, ("CLIENT", "PAUSE", 250))),
    "flood": Planting(("flood", "EXISTS", "other"), flood("EXISTS", TAG)),
    "gets": Planting(("flood", "GET", "other"), flood("GET", TAG)),
    "freeze": Planting(("silence", None, None), stop(lambda scene: scene.server)),
    "network": Planting(("network", None, None), slow_network),
    "cachebench": Planting(None, stop(lambda scene: scene.load)),
    "nothing": Planting(None, lambda _: lambda: None),
}


def start_proxy(scene: Scene, stack: contextlib.ExitStack) -> int:
    listener = stack.enter_context(socket.create_server((HOST, 0)))

    def copy(source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError), sink:
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                time.sleep(scene.delay_s)
                sink.sendall(data)

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                ends = listener.accept()[0], socket.create_connection((HOST, scene.port))
                for pair in (ends, ends[::-1]):
                    threading.Thread(target=copy, args=pair, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return int(listener.getsockname()[1])


def wait_until(is_true: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not is_true():
        if time.monotonic() > deadline:
            raise RigError("the cluster did not form, or the load did not begin")
        time.sleep(0.01)


def start_servers(program: str, settings: tuple[str, ...], masters: int, folder: Path, stack: contextlib.ExitStack) -> Scene:
    scenes = []
    for number in range(masters):
        port = free_port()
        own = ["--bind", HOST, "--port", str(port), "--save", "", "--dir", tempfile.mkdtemp(dir=folder)]
        own += ["--cluster-enabled", "yes" if masters > 1 else "no"]
        server = stack.enter_context(running([program, *own, *NOT_LAZY, *settings], stdout=subprocess.DEVNULL))
        scenes.append(Scene(server, port, connect_when_ready(port, server)))
        if masters > 1:
            scenes[-1].other.call(("CLUSTER", "ADDSLOTSRANGE", 16384 * number // masters, 16384 * (number + 1) // masters - 1))
            scenes[-1].other.call(("CLUSTER", "MEET", HOST, scenes[0].port))
    if masters > 1:
        wait_until(lambda: all(b"cluster_state:ok" in scene.other.call(("CLUSTER", "INFO")) for scene in scenes))
    return scenes[0]


def waited_s(port: int, action: Action) -> float:
    """For how long slow PINGs were waiting during `action` and the second after it."""
    probe = Connection(port)
    waits_s = []
    actor = threading.Thread(target=lambda: (action(), time.sleep(1)))
    actor.start()
    while actor.is_alive():
        began = time.monotonic()
        probe.call(("PING",))
        waits_s.append(time.monotonic() - began)
        time.sleep(0.002)
    return sum(wait_s for wait_s in waits_s if wait_s >= SLOW_S)


def run(name: str, arguments: argparse.Namespace) -> tuple[float, str | None, list[dict]]:
    """Returns the true length of the stall, its node, and the stalls that cachebench has listed."""
    planting = PLANTINGS[name]
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        scene = start_servers(arguments.server, planting.settings, 3 if arguments.cluster else 1, folder, stack)
        action = planting.prepare(scene)
        port = start_proxy(scene, stack) if name == "network" else scene.port
        (folder / "load.yaml").write_text(WORKLOAD.format(rate="" if arguments.closed else ", rate: 1000/s"))
        hits = scene.figure("stats", "keyspace_hits")
        line = [os.environ["CB"], "run", folder / "load.yaml", "--target", f"redis://{HOST}:{port}", "--out", folder / "out"]
        scene.load = stack.enter_context(running([*line, "--output-format", "json", "--quiet"], stdout=subprocess.PIPE))
        wait_until(lambda: scene.figure("stats", "keyspace_hits") > hits)
        time.sleep(1.5)
        length_s = waited_s(port, action)
        result = json.loads(scene.load.communicate(timeout=PATIENCE_S)[0])
    stalls = [stall for phase in result.get("stalls", []) for stall in phase["list"]]
    return length_s, f"{HOST}:{port}" if arguments.cluster else None, stalls


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("causes", nargs="*", help=f"default: {' '.join(PLANTINGS)}")
    parser.add_argument("--server", default="redis-server")
    parser.add_argument("--closed", action="store_true", help="use a closed loop instead of 1,000 requests/s")
    parser.add_argument("--cluster", action="store_true", help="plant the causes on one of three masters")
    arguments = parser.parse_args()
    verdicts = []
    errors = []
    # The nodes of a cluster would name their own addresses, and not that of the proxy.
    for name in arguments.causes or [name for name in PLANTINGS if not (arguments.cluster and name == "network")]:
        length_s, node, stalls = run(name, arguments)
        expected = PLANTINGS[name].expected
        claims = [stall for stall in stalls if stall["cause"] not in ("unexplained", "cachebench")]
        fields = ("cause", "detail", "sender", "node")
        right = [stall for stall in claims if expected and tuple(map(stall.get, fields)) == (*expected, node)]
        if len(right) < len(claims):
            verdict = "FALSE"
        elif not expected or length_s < STALL_MIN_S:
            verdict = "no stall"
        else:
            verdict = "named" if right else "NOT NAMED"
        found_s = sum(stall["length_s"] for stall in right)
        if verdict == "named":
            errors.append(abs(found_s / length_s - 1))
        verdicts.append(verdict)
        others = sorted({stall["text"] for stall in stalls if stall not in right})
        print(f"{name:10} {length_s * 1e3:4.0f} ms  found {found_s * 1e3:4.0f} ms  {verdict:9}  {'; '.join(others)}", flush=True)
    named, false = verdicts.count("named"), verdicts.count("FALSE")
    planted = len(verdicts) - verdicts.count("no stall")
    print(f"{named} of {planted} named, {false} false; median error of the length: {statistics.median(errors or [0]):.0%}")
    return int(false > 0 or named < 0.9 * planted)


if __name__ == "__main__":
    sys.exit(main())
