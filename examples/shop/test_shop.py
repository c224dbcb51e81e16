"""The tests of the shop. They use the server in REDIS_URL, and delete its keys."""

import os

import pytest
from redis import Redis
from shop import Shop

COLOURS = ["red", "green", "blue", "black", "white"]


@pytest.fixture
def shop() -> Shop:
    cache = Redis.from_url(os.environ["REDIS_URL"])
    cache.flushdb()
    database = {
        number: {
            "name": f"{COLOURS[number % 5]} chair {number}",
            "cents": 1000 + number,
            "description": "Solid oak, oiled by hand. " * 20,
        }
        for number in range(100)
    }
    return Shop(cache, database)


def test_a_listing_comes_from_the_cache(shop: Shop) -> None:
    first = shop.products(list(range(41)))
    shop.database.clear()
    assert shop.products(list(range(41))) == first


def test_a_new_price_is_shown(shop: Shop) -> None:
    shop.products([1, 2, 3])
    shop.set_price(2, 999)
    assert [one["cents"] for one in shop.products([1, 2, 3])] == [1001, 999, 1003]


def test_a_search_finds_its_colour(shop: Shop) -> None:
    for _ in range(3):
        for colour in COLOURS:
            assert len(shop.search(colour)) == 20


def test_each_session_has_its_user(shop: Shop) -> None:
    tokens = {user: shop.log_in(user) for user in ["ann", "bob", "eve", "joe"]}
    for user, token in tokens.items():
        assert shop.user(token) == user


def test_logging_out_ends_the_session(shop: Shop) -> None:
    token = shop.log_in("ann")
    assert shop.user(token) == "ann"
    shop.log_out(token)
    assert shop.user(token) is None
