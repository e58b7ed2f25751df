"""Plays a run's messages for a number of workers to the real master, and prints what that has cost it.

With "equal", all workers have equal stripes and three quit. With "unequal", the agents
have three sizes, and all but three workers quit, one by one. The master's clock is simulated, so counts are exact.
"""

import heapq
import json
import random
import sys
from itertools import accumulate, count
from types import SimpleNamespace

import gevent
import locust
from gevent.event import Event
from locust.env import Environment
from locust.rpc import Message

posts = []
sys.modules["loadswarm_locust.pipe"] = SimpleNamespace(send_soon=lambda post, **_: posts.append(post["data"]))
from loadswarm_locust import deals, master, protocol  # noqa: E402

WORKERS = int(sys.argv[1])
IS_EQUAL = sys.argv[2] == "equal"
#: This is longer than the time within which the master always combines the workers that quit.
QUIT_SECONDS = 0.125

chance = random.Random(1)
#: Each agent has two processes, and the agents lie in two zones in turn.
places = sorted(("ab"[i // 2 % 2], f"agent{i // 2:04}", i % 2) for i in range(WORKERS))
weights = [size for _ in range(WORKERS // 2) for size in 2 * [1 if IS_EQUAL else chance.choice([2, 3, 8])]]
bounds = [round(part * deals.CIRCLE / sum(weights)) for part in accumulate([0, *weights])]
stripes = [{"low": low, "width": high - low} for low, high in zip(bounds, bounds[1:])]  # noqa: B905
clock = SimpleNamespace(now=0.0, sleepers=[], turns=count())
cost = {"calls": 0}


def sleep(seconds):
    woken = Event()
    heapq.heappush(clock.sleepers, (clock.now + seconds, next(clock.turns), woken))
    woken.wait()


master.time = SimpleNamespace(monotonic=lambda: clock.now)
master.gevent = SimpleNamespace(sleep=sleep, wait=gevent.wait)
# Heartbeats cost the same for each worker and second. They are left out, and so is the search for missing ones.
master.Master._mark_missing = lambda _master: None
environment = Environment(parsed_options=SimpleNamespace(num_users=1, spawn_rate=1, enable_rebalancing=False))
runner = master.Master(environment, {"kind": "data", "workers": WORKERS, "hasGate": False}, [])
environment.events.init.fire(environment=environment)
clients = runner.runner.clients


def count_call(_frame, event, _argument):
    cost["calls"] += event == "call"


def say(kind, data_of, senders, seconds):
    """Sends the master a message from each sender, in any order, and lets it work for a time."""
    for i in chance.sample(senders, len(senders)):
        data = protocol.packed(Message(kind, data_of(i), str(i)))
        runner.take({"member": places[i][1], "process": places[i][2], "data": data})
    until = clock.now + seconds
    sys.setprofile(count_call)
    gevent.idle()
    while clock.sleepers and clock.sleepers[0][0] <= until:
        clock.now, _, woken = heapq.heappop(clock.sleepers)
        woken.set()
        gevent.idle()
    sys.setprofile(None)
    clock.now = until


def received(kind):
    return [message for message in map(protocol.unpacked, posts) if message.type == kind]


def owners():
    """Returns the worker of each user, as the first two workers see it."""
    more = received(protocol.MORE_DEALS)
    known = [deals.decoded([deal for one in more if one.node_id == i for deal in one.data[1]]) for i in "01"]
    users = range(3 * WORKERS if IS_EQUAL else 100)
    found = [[deals.position_of(user, each) for user in users] for each in known]
    return [[next(i for i in everyone if deals.holds(stripes[i], at)) for at in positions] for positions in found]


def check_lists():
    for state in ("ready", "running"):
        assert getattr(clients, state) == [client for client in clients.values() if client.state == state]


everyone = range(WORKERS)
say(protocol.HELLO, lambda i: places[i][0], everyone, 0.1)
say("client_ready", lambda _: locust.__version__, everyone, 0)
say(protocol.BEGIN, lambda i: {"stripe": stripes[i], "target": 1}, everyone, 0.1)
say(protocol.SPAWNED, lambda _: {"at": 0, "total": 1, "classes": {}}, everyone[::2], 0)
check_lists()
dealt = owners()
staying = everyone[:-3] if IS_EQUAL else everyone[:3]
quitting = everyone[len(staying) :]
for group in [quitting] if IS_EQUAL else [[i] for i in chance.sample(quitting, len(quitting))]:
    say(protocol.HAND_OVER, lambda _: None, group, 0)
    say("quit", lambda _: None, group, QUIT_SECONDS)
say(protocol.HAND_OVER, None, [], 10)
check_lists()
handed_over = owners()
cost.update(messages=len(posts), bytes=sum(map(len, posts)))
# The first two workers swap their stripes, which only their heartbeats tell. Then the third worker quits.
stripes[:2] = stripes[1::-1]
say("heartbeat", lambda i: {"state": "running", "current_cpu_usage": 0, "stripe": stripes[i]}, everyone[:2], 0)
say(protocol.HAND_OVER, lambda _: None, everyone[2:3], 10)
swapped = owners()
say(protocol.ENDING, lambda _: None, staying, 0)
say(protocol.STOPPED, lambda _: None, staying, 0.1)
assert len(received(protocol.START)) == WORKERS and len(received(protocol.FINISH)) == len(staying)
print(json.dumps({**cost, "dealt": dealt, "handedOver": handed_over, "swapped": swapped}))
