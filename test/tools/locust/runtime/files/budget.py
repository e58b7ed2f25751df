"""Plays seeded runs against the master's budget of iterations, and checks Requires-Python against packaging."""

import logging
import os
import random

from packaging.specifiers import SpecifierSet

# The adapter's modules expect their pipes.
os.dup2(0, 3)
os.dup2(1, 4)
from loadswarm_locust.iterations import Budget  # noqa: E402
from loadswarm_locust.platforms import accepts  # noqa: E402


def play(chance):
    limit, may_die = chance.randint(1, 200), chance.random() < 0.3
    held = dict.fromkeys("abcd", 0)
    ran, ends = 0, []

    def send(worker, count):
        ends.append(worker) if count is None else held.update({worker: held[worker] + count})

    budget = Budget(limit, send)
    while not ends:
        worker = chance.choice(list(held))
        ended = chance.randint(0, held[worker])
        returned = chance.choice([0, 0, held[worker] - ended])
        ran += ended
        held[worker] -= ended + returned
        if may_die and len(held) > 1 and chance.random() < 0.05:
            del held[worker]
            budget.keep_only(set(held))
        else:
            budget.take(worker, {"wanted": chance.randint(0, 20), "ended": ended, "returned": returned}, len(held))
    assert ran == limit or (len(held) < 4 and ran < limit), (ran, limit)
    assert not any(held.values())


logging.disable()
for seed in range(300):
    chance = random.Random(seed)
    play(chance)
    forms = [">=3.{}", "<3.{}", "> 3.{}", "<=3.{}.1", "!=3.{}.*", "==3.{}.*", "~=3.{}", "~=3.{}.1", "==3.{}", "<4"]
    wanted = ", ".join(chance.choice(forms).format(chance.randint(8, 12)) for _ in range(chance.randint(0, 2)))
    version = f"3.{chance.randint(8, 12)}.{chance.randint(0, 2)}"
    assert accepts(wanted, version) == (version in SpecifierSet(wanted)), (wanted, version)
