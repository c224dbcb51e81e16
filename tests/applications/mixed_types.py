"""The applications of `score.py ranking`. Some of their keys take several commands to store, each of which LFU counts."""

from traffic import FILLER, Request, Site, application, remember, value


@application(room=0.08)
def searches_as_hashes(site: Site) -> None:
    """Nobody reads a result again, but EXPIRE lifts its counter above that of a new product."""
    product = site.zipf(400, 0.6)

    def search(key: str) -> Request:
        yield [("HSET", key, "rows", FILLER[:5000]), ("EXPIRE", key, 60)]

    site.requests(60, lambda: remember(site, f"product:{product()}", 1000, 60))
    site.requests(6, lambda: search(f"search:{site.token()}"))


@application(room=0.08)
def products_as_hashes(site: Site) -> None:
    """The other way round: the second command helps the keys that are read again."""
    product = site.zipf(400, 0.6)

    def view(key: str) -> Request:
        if not (yield ("HGETALL", key)):
            yield site.query()
            yield [("HSET", key, "text", value(key, 1000)), ("EXPIRE", key, 60)]

    def search(key: str) -> Request:
        yield ("SET", key, FILLER[:5000], "EX", 60)

    site.requests(60, lambda: view(f"product:{product()}"))
    site.requests(6, lambda: search(f"search:{site.token()}"))


@application(room=0.08)
def set_then_expire(site: Site) -> None:
    """Only a log shows that the reports get their TTL from a command of its own."""
    page, tag = site.zipf(400, 0.5), site.zipf(100, 0.9)

    def report(key: str) -> Request:
        yield ("SET", key, FILLER[:6000])
        yield ("EXPIRE", key, 60)

    def tagged(key: str) -> Request:
        if not (yield ("SMEMBERS", key)):
            yield site.query()
            yield ("SADD", key, *range(20))

    site.requests(50, lambda: remember(site, f"page:{page()}", 1000, 60))
    site.requests(5, lambda: tagged(f"tag:{tag()}"))
    site.requests(6, lambda: report(f"report:{site.token()}"))


@application(room=0.08, policy="allkeys-lfu")
def feeds_as_lists(site: Site) -> None:
    """The server has LFU today. A feed takes three commands, and few are read twice."""
    profile, reader = site.zipf(400, 0.7), site.zipf(20_000, 0.3)

    def feed(key: str) -> Request:
        if not (yield ("LRANGE", key, 0, 9)):
            yield site.query()
            yield [("RPUSH", key, *[FILLER[:400]] * 10), ("LTRIM", key, 0, 9), ("EXPIRE", key, 50)]

    site.requests(50, lambda: remember(site, f"profile:{profile()}", 1000, None))
    site.requests(8, lambda: feed(f"feed:{reader()}"))


@application(room=0.08)
def rankings_without_ttl(site: Site) -> None:
    """Sorted sets are built member by member, and nothing in a sample hints at that."""
    article = site.zipf(400, 0.7)

    def rank(key: str) -> Request:
        yield [("ZADD", key, place, FILLER[: 900 + place]) for place in range(3)]

    site.requests(60, lambda: remember(site, f"article:{article()}", 1500, None))
    site.requests(5, lambda: rank(f"ranking:{site.token()}"))
