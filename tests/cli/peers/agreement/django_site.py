"""A Django site with cached pages, cached objects and sessions in Redis, and visitors who use it. The argument is the server's URL."""

import random
import sys

import django
from django.conf import settings
from django.core.cache import cache
from django.http import HttpResponse
from django.urls import path
from django.views.decorators.cache import cache_page

settings.configure(
    SECRET_KEY="only for this test",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF=__name__,
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
    CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": sys.argv[1]}},
)
django.setup()


@cache_page(600)
def product(request, number):
    names = [f"price:{other}" for other in range(number, number + 4)]
    prices = cache.get_many(names)
    cache.set_many({name: 100 + len(name) for name in names if name not in prices}, 600)
    return HttpResponse(f"product {number} " * 60)


def buy(request, number):
    request.session["cart"] = [*request.session.get("cart", []), number]
    cache.add(f"sold:{number}", 0, None)
    cache.incr(f"sold:{number}")
    cache.touch(f"price:{number}", 900)
    if cache.get(f"offer:{number}") is None:
        cache.delete(f"price:{number}")
    return HttpResponse(cache.get_or_set(f"stock:{number}", 7, 600))


def leave(request, number):
    request.session.flush()
    return HttpResponse()


urlpatterns = [path(f"{view.__name__}/<int:number>", view) for view in (product, buy, leave)]


def visit():
    from django.test import Client

    draws = random.Random(1)
    visitors = [Client() for _ in range(8)]
    for number in range(160):
        page = draws.choices(["product", "buy", "leave"], [12, 6, 1])[0]
        reply = draws.choice(visitors).get(f"/{page}/{min(draws.randrange(60), draws.randrange(60))}")
        assert reply.status_code == 200
        if number == 100:
            cache.clear()


visit()
