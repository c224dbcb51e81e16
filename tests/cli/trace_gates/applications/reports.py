"""An application of Celery with its tests, which start a worker. PLANTED names a regression."""

import os
import subprocess
import sys
import time
import uuid
from pathlib import Path

from celery import Celery, chord
from redis import Redis

PLANTED, URL = os.environ.get("PLANTED"), os.environ["REDIS_URL"]
LIMIT_S = 120
app = Celery("reports", broker=URL, backend=URL)
app.conf.result_expires = None if PLANTED == "no_ttl" else 3600
cache = Redis.from_url(URL)


@app.task(name="render")
def render(account, rows):
    key = f"account:{account}"
    is_missing = PLANTED == "exists" and not cache.exists(key)
    if is_missing or cache.get(key) is None:
        cache.set(key, "a" * 120, ex=900)
    return ["a row of the report"] * rows


@app.task(name="total")
def total(reports):
    if PLANTED == "keys":
        cache.keys("account:*")
    return sum(map(len, reports))


def tests():
    accounts = [str(uuid.uuid4()) for _ in range(8)]
    for number in range(24):
        rows = 1 + number % 7 * 3
        assert len(render.delay(accounts[number % 8], rows).get(LIMIT_S)) == rows
    for account in accounts[:4]:
        result, end = render.delay(account, 2), time.monotonic() + LIMIT_S
        while not result.ready():
            assert time.monotonic() < end
            time.sleep(0.01)
    for _ in range(3):
        parts = [render.s(account, 2) for account in accounts[:5]]
        assert chord(parts)(total.s()).get(LIMIT_S) == 10


if __name__ == "__main__":
    arguments = ["-B", "-m", "celery", "-q", "-A", "reports", "worker", "-c", "2"]
    with subprocess.Popen([sys.executable, *arguments], cwd=Path(__file__).parent) as worker:
        try:
            tests()
        finally:
            worker.terminate()
