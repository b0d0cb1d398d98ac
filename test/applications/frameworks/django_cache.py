"""A Django cache. Usage: django_cache.py fill COUNT | read COUNT | clear"""

import os
import sys

from django.conf import settings

settings.configure(
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": os.environ["REDIS_URL"]}}
)

from django.core.cache import cache


def entries(count):
    return {f"view:{id}": id for id in range(int(count))}


match sys.argv[1:]:
    case ["fill", count]:
        cache.set("other", "kept", timeout=None)
        cache.set_many(entries(count), timeout=3600)
    case ["read", count]:
        print(cache.get_many(entries(count)) == entries(count))
    case ["clear"]:
        # This release of delete_pattern sends one DEL at a time, so it gets only a thousandth of the keys.
        deleted = cache.delete_pattern("view:*000", itersize=100_000)
        print(deleted, cache.delete_many(cache.keys("view:*")), cache.keys("*"))
