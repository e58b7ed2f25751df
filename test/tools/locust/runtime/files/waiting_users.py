"""Takes the lease from the real runner, and prints what its users have sent in each period."""

import json
import math
import socket
import sys
from types import SimpleNamespace
from unittest.mock import MagicMock

import gevent
from gevent.pywsgi import WSGIServer
from locust import HttpUser, constant, task
from locust.contrib.fasthttp import FastHttpUser
from locust.env import Environment

sys.modules["loadswarm_locust.pipe"] = SimpleNamespace(send=lambda _: None, say_alive=lambda: None)
from loadswarm_locust.deals import CIRCLE, WHOLE  # noqa: E402
from loadswarm_locust.results import Results  # noqa: E402
from loadswarm_locust.runner import AgentRunner  # noqa: E402

seen = []


def respond(request, start_response):
    seen.append(request["PATH_INFO"][1:])
    start_response("200 OK", [])
    return []


target = WSGIServer(("127.0.0.1", 0), respond, log=None)
target.start()


def repeat(action):
    while True:
        action()
        gevent.sleep(0.01)


def raw(_):
    with socket.create_connection(target.address) as connection:
        repeat(lambda: connection.sendall(b"GET /raw HTTP/1.1\r\nHost: target\r\n\r\n"))


def native(user):
    seen.append("native")
    user.environment.events.request.fire(request_type="C", name="native", response_time=1, response_length=0)


TASKS = {
    "tasks": lambda _: seen.append("tasks"),
    "http": lambda user: repeat(lambda: user.client.get("/http")),
    "fast": lambda user: repeat(lambda: user.client.get("/fast")),
    "child": lambda user: repeat(lambda: gevent.spawn(user.client.get, "/child").join()),
    "native": lambda user: repeat(lambda: native(user)),
    "raw": raw,
}
COMMON = {
    "wait_time": constant(0.01),
    "on_start": lambda user: user.client.get("/start"),
    "on_stop": lambda user: user.client.get("/stop"),
}
classes = {
    name: type(name, (FastHttpUser if name == "fast" else HttpUser,), {**COMMON, "work": task(work)})
    for name, work in TASKS.items()
}
environment = Environment(user_classes=[*classes.values()], host=f"http://127.0.0.1:{target.server_port}")
environment.create_local_runner()
loaded = SimpleNamespace(environment=environment, all_classes=classes)
runner = AgentRunner(
    loaded, Results(MagicMock(slow_from_ms=float("inf"), take_slowest=list)), {"settings": {"shape": None}, "index": 0}
)
gevent.spawn(runner._drive)


def share(stripe):
    users = {"kind": "users", "startMs": 0, "total": 6, "target": 6, "layers": [[0, None]], "spawned": None}
    runner._take({**users, "stripe": stripe, "open": stripe, "held": [], "sinceMs": 0})


def counts_under(until_ms, is_over):
    seen.clear()
    runner._take({"kind": "lease", "untilMs": until_ms})
    with gevent.Timeout(20, False):
        while not is_over():
            gevent.sleep(0.01)
    gevent.sleep(0.1)
    return {name: seen.count(name) for name in seen}


def have_all_sent():
    return set(seen) >= set(TASKS)


def do_all_wait():
    return len(runner._users.lease.waiting) == len(TASKS)


share(WHOLE)
counts = {"first": counts_under(math.inf, have_all_sent), "lapsed": counts_under(0, do_all_wait)}
counts["renewed"] = counts_under(math.inf, have_all_sent)
counts_under(0, do_all_wait)
share({"low": CIRCLE, "width": 0})
counts["moved"] = counts_under(math.inf, lambda: not environment.runner.user_greenlets)
print(json.dumps(counts))
