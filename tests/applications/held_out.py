"""Applications with which the margin of a plan is measured. The model was not developed with them."""

import itertools

from traffic import Request, Site, application, digest, remember, value


@application()
def forum(site: Site) -> None:
    """Threads that each reply deletes, and profiles that a reader sees again on every page of a visit."""
    thread, member = site.zipf(9000, 1.0), site.zipf(40_000, 0.5)

    def view(number: int, reader: int, replies: bool) -> Request:
        yield from remember(site, f"profile:{reader}", 1500, 45)
        yield from remember(site, f"thread:{number}", 6000, 60)
        if replies:
            yield ("DEL", f"thread:{number}")

    def visit() -> list[Request]:
        reader = member()
        return [view(thread(), reader, site.chance(0.04)) for _ in site.pages(5)]

    site.visitors(16, visit)


@application(warm_s=200, measure_s=110)
def small_catalogue(site: Site) -> None:
    """Few products that are almost equally popular, so the hit ratio rises steeply with the memory."""
    product = site.zipf(4000, 0.4)
    site.requests(140, lambda: remember(site, f"sku:{product()}", 4000, 45))


@application(room=0.7)
def travel_search(site: Site) -> None:
    """A visitor pages through the results of one search, and opens hotels that others open too."""
    search, hotel = site.zipf(60_000, 0.8), site.zipf(6000, 1.1)

    def view(words: int, number: int) -> Request:
        yield from remember(site, f"results:{digest(words)}", 9000, 25)
        yield from remember(site, f"hotel:{number}", 4000, 60)

    def visit() -> list[Request]:
        words = search()
        return [view(words, hotel()) for _ in site.pages(3)]

    site.visitors(25, visit)


@application(room=2.0)
def price_feed(site: Site) -> None:
    """A job deletes prices in turn, whatever the traffic."""
    product, steps = site.zipf(6000, 0.9), itertools.count()

    def change(number: int) -> Request:
        yield ("DEL", f"price:{number}")

    site.requests(150, lambda: remember(site, f"price:{product()}", 3500, 60))
    site.requests(150, lambda: change(next(steps) * 7 % 6000), grows=False)


@application()
def tiles(site: Site) -> None:
    """Four neighbouring tiles of a map are read together, and each hit restarts the TTL."""
    place = site.zipf(12_000, 1.1)

    def view(first: int) -> Request:
        for key in (f"tile:{number}" for number in range(first, first + 4)):
            if (yield ("GETEX", key, "EX", 40)) is None:
                yield site.query()
                yield ("SET", key, value(key, 4000), "EX", 40)

    site.requests(45, lambda: view(2 * place()))


@application(room=2.0)
def dashboards(site: Site) -> None:
    """The name of a chart contains its 20 s period, so all charts turn cold together."""
    chart, account = site.zipf(3000, 0.9), site.zipf(8000, 0.8)

    def view(number: int, owner: int) -> Request:
        yield from remember(site, f"account:{owner}", 2500, 50)
        yield from remember(site, f"chart:{number}:{int(site.now) // 20}", 4000, 40)

    site.requests(70, lambda: view(chart(), account()))
