"""Moves users away from the real runner in the middle of a task, and prints which of them run at each point."""

import json
import sys
from types import SimpleNamespace
from unittest.mock import MagicMock

import gevent
from gevent.event import Event
from locust import User, task
from locust.env import Environment

sent = []
sys.modules["loadswarm_locust.pipe"] = SimpleNamespace(send=sent.append, send_soon=lambda *_, **__: None)
from loadswarm_locust.deals import CIRCLE, PHI, WHOLE, place_of, position_of  # noqa: E402
from loadswarm_locust.results import Results  # noqa: E402
from loadswarm_locust.runner import AgentRunner  # noqa: E402

EMPTY = {"low": CIRCLE, "width": 0}
may_end = Event()
in_task = set()


class Holder(User):
    @task
    def hold(self):
        in_task.add(self)
        try:
            may_end.wait()
        finally:
            in_task.discard(self)


environment = Environment(user_classes=[Holder])
environment.create_local_runner()
loaded = SimpleNamespace(environment=environment, all_classes={"Holder": Holder})
runner = AgentRunner(
    loaded, Results(MagicMock(slow_from_ms=float("inf"), take_slowest=list)), {"settings": {}, "index": 0}
)
runner._take({"kind": "lease", "untilMs": float("inf")})
halves = [{"low": low, "width": CIRCLE // 2} for low in (0, CIRCLE // 2)]
runner._deals = deals = [(WHOLE, halves)] if sys.argv[1] == "dealt" else []
gevent.spawn(runner._report_holds)


def count_after(stripe, held=()):
    users = {"total": 4, "target": 4, "layers": [[0, None]], "spawned": None}
    runner._apply({**users, "stripe": stripe, "open": stripe, "held": [held], "sinceMs": 0})
    gevent.sleep(1 if stripe is EMPTY else 0.01)
    return len(in_task)


counts = [count_after(WHOLE, held=[place_of(2, deals)]), count_after(WHOLE), count_after(EMPTY)]
# Agents look for the new owners at the positions of the reported numbers.
assert {place * PHI % CIRCLE for place in sent[-1]["vus"][0]} == {position_of(k, deals) for k in range(4)}
may_end.set()
gevent.sleep(0.01)
print(json.dumps([*counts, len(environment.runner.user_greenlets)]))
