"""Applications whose commands for one key depend on what they find under another, or come late, or on another connection."""

import zlib

from traffic import FILLER, Request, Site, application, digest, remember, value


@application()
def django_like(site: Site) -> None:
    """A cached page is found through its list of headers, so a miss of that list hides the read of the page."""
    page = site.zipf(8000, 0.9)

    def view(number: int) -> Request:
        headers = f":1:views.decorators.cache.cache_header..{digest(number)}.en-us.UTC"
        body = f":1:views.decorators.cache.cache_page..GET.{digest(number)}.{digest('')}.en-us.UTC"
        if (yield ("GET", headers)) is None or (yield ("GET", body)) is None:
            yield site.query()
            yield ("SET", headers, FILLER[:30], "EX", 40)
            yield ("SET", body, value(body, 5000), "EX", 40)

    site.requests(100, lambda: view(page()))


@application()
def rails_like(site: Site) -> None:
    """A listing is made of cached fragments, which are read together only if the listing is missing."""
    listing, product = site.zipf(2500, 0.9), site.zipf(6000, 0.9)

    def view(number: int) -> Request:
        key = f"views/listings/{number}"
        if (yield ("GET", key)) is None:
            parts = [f"views/products/{(number * 37 + step * 101) % 1500}" for step in range(3)]
            found = yield ("MGET", *parts)
            missing = [part for part, data in zip(parts, found) if data is None]
            yield site.query(1 + len(missing))
            if missing:
                yield [("SET", part, value(part, 2000), "PX", 60_000) for part in missing]
            yield ("SET", key, value(key, 6000), "PX", 30_000)

    site.requests(60, lambda: view(listing()))
    site.requests(40, lambda: remember(site, f"prices/{product()}", 1000, 40))


@application(connections=32)
def dogpile_like(site: Site) -> None:
    """A slow database behind a lock for each key. A tenth of the ids do not exist, and nothing is stored for them."""
    item = site.zipf(10_000, 0.9)

    def load(key: str, token: str, seconds: float) -> Request:
        if (yield ("GET", key)) is not None:
            return
        while (yield ("SET", f"_lock{key}", token, "NX", "PX", 5000)) is None:
            yield 0.1
        if (yield ("GET", key)) is None:
            yield site.query(1, seconds)
            if zlib.crc32(key.encode()) % 10:
                yield ("SETEX", key, 40, value(key, 4000))
        yield ("DEL", f"_lock{key}")

    site.requests(100, lambda: load(f"shop.models:load_item|{item()}", site.token(), site.random.uniform(0.02, 0.2)))


@application(policy="volatile-lru", room=2.0)
def aspnet_like(site: Site) -> None:
    """Entries are hashes whose TTL slides with each hit. Translations are cached field by field, and a job rewrites the best sellers."""
    item, text, language = site.zipf(8000, 0.9), site.zipf(1000, 0.9), site.zipf(8, 1.0)

    def store(key: str) -> Request:
        yield [("HSET", key, "absexp", -1, "sldexp", 300_000_000, "data", value(key, 4000)), ("EXPIRE", key, 30)]

    def view(key: str, texts: str, field: str) -> Request:
        if (yield ("HMGET", key, "absexp", "sldexp", "data"))[2] is None:
            yield site.query()
            yield from store(key)
        else:
            yield ("EXPIRE", key, 30)
        if (yield ("HGET", texts, field)) is None:
            yield site.query()
            yield [("HSET", texts, field, value(texts + field, 1500)), ("EXPIRE", texts, 50)]

    site.requests(80, lambda: view(f"Shop_Item_{item()}", f"Shop_Texts_{text()}", f"language{language()}"))
    site.requests(5, lambda: store(f"Shop_Item_{site.random.randrange(200)}"), grows=False)


@application()
def express_like(site: Site) -> None:
    """EXISTS before GET, feeds that are lists, and a loader that batches its reads and writes, in a second database."""
    user, feed, product = site.zipf(6000, 0.9), site.zipf(2000, 0.9), site.zipf(8000, 0.9)

    def view(profile: str, posts: str, products: list[str]) -> Request:
        if (yield ("EXISTS", profile)):
            yield ("GET", profile)
        else:
            yield site.query()
            yield ("SET", profile, value(profile, 3000))
            yield ("EXPIRE", profile, 40)
        if not (yield ("LRANGE", posts, 0, -1)):
            yield site.query()
            entries = [value(f"{posts}{place}", 500) for place in range(3 + zlib.crc32(posts.encode()) % 10)]
            yield [("MULTI",), ("DEL", posts), ("RPUSH", posts, *entries), ("EXPIRE", posts, 30), ("EXEC",)]
        _, found, _ = yield [("SELECT", 1), ("MGET", *products), ("SELECT", 0)]
        if missing := [key for key, data in zip(products, found) if data is None]:
            yield site.query(len(missing))
            pairs = [word for key in missing for word in (key, value(key, 2000))]
            yield [("SELECT", 1), ("MSET", *pairs), *(("EXPIRE", key, 50) for key in missing), ("SELECT", 0)]

    site.requests(35, lambda: view(f"user:{user()}", f"feed:{feed()}", sorted({f"product:{product()}" for _ in range(3)})))


@application()
def cache_warmer(site: Site) -> None:
    """A job renders the most visited pages anew on a schedule, whether or not they were read. Other pages are cached when read."""
    page = site.zipf(9000, 0.8)

    def render() -> Request:
        for number in range(400):
            yield site.query(0, 0.01)
            yield ("SET", f"page:{number}", value(f"page:{number}", 4000), "EX", 45)

    site.requests(100, lambda: remember(site, f"page:{page()}", 4000, 45))
    site.every(12, render)
