"""A small shop that keeps its products, sessions and searches in Redis."""

import json
import secrets
from typing import Any, cast

from redis import Redis

Product = dict[str, Any]

PRODUCT_TTL_S = 3600
SESSION_TTL_S = 1800
SEARCH_TTL_S = 300


class Shop:
    """`database` stands for the tables that the cache protects."""

    def __init__(self, cache: Redis, database: dict[int, Product]) -> None:
        self.cache = cache
        self.database = database

    def products(self, ids: list[int]) -> list[Product]:
        keys = [f"product:{number}" for number in ids]
        cached = cast("list[bytes | None]", self.cache.mget(keys))
        found = []
        with self.cache.pipeline(transaction=False) as pipeline:
            for number, key, value in zip(ids, keys, cached, strict=True):
                if value is None:
                    row = self.database[number]
                    product = {"name": row["name"], "cents": row["cents"]}
                    pipeline.set(key, json.dumps(product), ex=PRODUCT_TTL_S)
                else:
                    product = json.loads(value)
                found.append(product)
            pipeline.execute()
        return found

    def set_price(self, number: int, cents: int) -> None:
        self.database[number]["cents"] = cents
        self.cache.delete(f"product:{number}")

    def search(self, word: str) -> list[int]:
        key = f"search:{word}"
        if cached := cast("bytes | None", self.cache.get(key)):
            return cast("list[int]", json.loads(cached))
        ids = [number for number, row in self.database.items() if word in row["name"]]
        self.cache.set(key, json.dumps(ids), ex=SEARCH_TTL_S)
        return ids

    def log_in(self, user: str) -> str:
        token = secrets.token_urlsafe(16)
        self.cache.set(f"session:{token}", user, ex=SESSION_TTL_S)
        return token

    def user(self, token: str) -> str | None:
        user = cast("bytes | None", self.cache.get(f"session:{token}"))
        return user.decode() if user else None

    def log_out(self, token: str) -> None:
        self.cache.delete(f"session:{token}")
