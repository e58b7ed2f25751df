"""Changes objects of many kinds, uses others without changing them, and prints the names that own_state.py reports."""

import collections
import csv
import io
import itertools
import json
import logging
import queue
import random
import re
import threading

import gevent.queue
import locust
from loadswarm_locust.own_state import OwnState


class Pool:
    __slots__ = ("free",)


def counter():
    def step(state=[0]):  # noqa: B006
        state[0] += 1

    return step


def state():
    pool = Pool()
    pool.free = [{"isUsed": False}]
    line = queue.Queue()
    line.put(1)
    return {
        "empty": ([], lambda it: it.append(1)),
        "large": (list(range(100_000)), lambda it: it.pop(50_000)),
        "totals": (collections.Counter(a=1), lambda it: it.update("a")),
        "cycle": (itertools.cycle("aa"), next),
        "numbers": (itertools.count().__next__, lambda it: it()),
        "generator": ((each for each in range(9)), next),
        "reader": (csv.DictReader(io.StringIO("a\n1\n2\n")), next),
        "file": (open(__file__), next),
        "seeded": (random.Random(1), lambda it: it.random()),
        "line": (line, lambda it: it.put(it.get())),
        "green": (gevent.queue.Queue(), lambda it: it.put(1)),
        "pool": (pool, lambda it: it.free[0].update(isUsed=True)),
        "closure": (counter(), lambda it: it()),
    }


def main():
    global token, created
    used, idle = state(), state()
    globals().update({name: value for name, (value, _) in used.items()})
    globals().update({f"idle_{name}": value for name, (value, _) in idle.items()})
    names = []
    watched = OwnState(lambda _value: False, names.extend)
    for value, change in used.values():
        change(value)
    token = created = "new"
    Settings.count = 1
    with LOCK:
        PATTERN.match(choice(TABLE["a"]))
    LOG.debug("%s", events.request if hasattr(events, "request") else None)
    watched.end()
    print(json.dumps(sorted(names)))


class Settings:
    count = 0
    limit = 5


token = None
TABLE, PATTERN, LOCK, LOG = (
    {"a": ["b", "c"], "nan": float("nan")},
    re.compile("b"),
    threading.Lock(),
    logging.getLogger("a"),
)
choice, events = random.choice, locust.events
main()
