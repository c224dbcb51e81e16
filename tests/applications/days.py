"""Shops with days and nights, for the scoring `start`. Each is captured at the peak of its third day, and its sale begins there."""

import math

from traffic import Request, Site, application, remember, value

HOUR = 3600
PEAK_S = 52 * HOUR
PRODUCT_BYTES = 1000
DAYS = {"warm_s": PEAK_S - HOUR, "step_s": 30, "capture_s": HOUR // 2, "capture_rate": 4}


def wave(now: float) -> float:
    return 0.625 + 0.375 * math.cos(2 * math.pi * (now - PEAK_S) / (24 * HOUR))


@application(room=2.0, **DAYS)
def roomy(site: Site) -> None:
    """A TTL of 12 h on a server that evicts nothing."""
    product = site.zipf(40_000, 0.9)
    site.requests(1.6, lambda: remember(site, f"product:{product()}", PRODUCT_BYTES, 12 * HOUR), wave)


@application(room=0.5, **DAYS)
def evicting(site: Site) -> None:
    """A TTL of a day on a server that has room for half of the keys."""
    product = site.zipf(60_000, 0.9)
    site.requests(1.6, lambda: remember(site, f"product:{product()}", PRODUCT_BYTES, 24 * HOUR), wave)


@application(room=2.0, per_visitor=("session:*",), **DAYS)
def with_sessions(site: Site) -> None:
    """Products with a TTL of 6 h, and sessions with a sliding one."""
    product = site.zipf(20_000, 0.8)

    def view(session: str, products: list[int]) -> Request:
        if (yield ("GETEX", session, "EX", HOUR)) is None:
            yield site.query()
            yield ("SET", session, value(session, 500), "EX", HOUR)
        for number in products:
            yield from remember(site, f"product:{number}", PRODUCT_BYTES, 6 * HOUR)

    def visit() -> list[Request]:
        session = f"session:{site.token()}"
        return [view(session, [product() for _ in range(4)]) for _ in site.pages(4)] if site.chance(wave(site.now)) else []

    site.visitors(0.08, visit)
