"""Plays a run's messages for a number of workers to the real master, and prints what that has cost it."""

import json
import random
import sys
from types import SimpleNamespace

import gevent
import locust
from locust.env import Environment
from locust.rpc import Message

posts = []
sys.modules["loadswarm_locust.pipe"] = SimpleNamespace(send_soon=lambda post, **_: posts.append(post))
from loadswarm_locust import deals, master, protocol  # noqa: E402

WORKERS = int(sys.argv[1])
#: Each agent has two processes, and the agents lie in two zones in turn. The first worker is of release 0.4.
places = sorted(("ab"[i // 2 % 2], f"agent{i // 2:03}", i % 2) for i in range(WORKERS))
bounds = [round(i * deals.CIRCLE / WORKERS) for i in range(WORKERS + 1)]
stripes = [{"low": low, "width": high - low} for low, high in zip(bounds, bounds[1:])]  # noqa: B905
# A busy machine must not make workers miss their heartbeats.
master.MISSING_SECONDS = 3600
environment = Environment(parsed_options=SimpleNamespace(num_users=1, spawn_rate=1, enable_rebalancing=False))
runner = master.Master(environment, {"kind": "data", "workers": WORKERS}, [])
environment.events.init.fire(environment=environment)
known = [[] for _ in places]
cost = {"bytes": 0, "calls": 0}


def count_call(frame, event, _argument):
    cost["calls"] += event == "call" and "loadswarm_locust" in frame.f_code.co_filename


def say(kind, data_of, senders, awaited, count):
    """The messages arrive in any order. Returns when the master has sent `count` messages of the awaited kinds."""
    sys.setprofile(count_call)
    for i in random.Random(1).sample(senders, len(senders)):
        data = protocol.packed(Message(kind, data_of(i), str(i)))
        runner.take({"member": places[i][1], "process": places[i][2], "data": data})
    while count > 0:
        gevent.sleep(0.001)
        while posts:
            text = posts.pop(0)["data"]
            message = protocol.unpacked(text)
            sys.setprofile(None)
            cost["bytes"] += len(text) * (message.node_id != "0")
            count -= message.type in awaited
            if message.type == protocol.DEALS:
                known[0] = message.data
            elif message.type == protocol.MORE_DEALS:
                known[int(message.node_id)] += deals.unfolded(message.data[1])
            sys.setprofile(count_call)
    sys.setprofile(None)


def owners(worker):
    positions = [deals.position_of(user, known[worker]) for user in range(3 * WORKERS)]
    return [next(i for i, stripe in enumerate(stripes) if deals.holds(stripe, position)) for position in positions]


everyone = range(WORKERS)
say(protocol.HELLO, lambda i: places[i][0] if i else None, everyone, [protocol.WELCOME], WORKERS)
say("client_ready", lambda _: locust.__version__, everyone, ["ack"], WORKERS)
say(protocol.BEGIN, lambda i: {"stripe": stripes[i], "target": 1}, everyone, [protocol.START], WORKERS)
dealt = owners(0), owners(1)
say(protocol.HAND_OVER, lambda _: None, everyone[-3:], [protocol.DEALS, protocol.MORE_DEALS], WORKERS - 3)
handed_over = owners(0), owners(1)
say(protocol.ENDING, lambda _: None, everyone, [], 0)
say(protocol.STOPPED, lambda _: None, everyone, [protocol.FINISH], WORKERS)
print(json.dumps({**cost, "dealt": dealt, "handedOver": handed_over}))
