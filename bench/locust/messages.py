"""Each user asks the master for a row before each request. At the end, the master prints how long that took."""

import statistics
import time
from itertools import count

from gevent.event import AsyncResult
from locust import HttpUser, constant, events, task
from locust.runners import WorkerRunner

#: The round trips of a user's first tasks are left out, because starting is measured separately.
WARMUP_TASKS = 20

rows = count()
waiting = {}
waits_ms = []


@events.init.add_listener
def register(runner, **_):
    if isinstance(runner, WorkerRunner):
        runner.register_message("row", lambda msg, **_: waiting.pop(msg.data[0]).set(msg.data[1]))
    else:
        runner.register_message("ask", lambda msg, **_: runner.send_message("row", [msg.data, next(rows)], msg.node_id))


@events.report_to_master.add_listener
def report(data, **_):
    data["waits_ms"] = waits_ms[:]
    waits_ms.clear()


@events.worker_report.add_listener
def collect(data, **_):
    waits_ms.extend(data["waits_ms"])


@events.quitting.add_listener
def show(environment, **_):
    if not isinstance(environment.runner, WorkerRunner):
        print(f"round trips: {len(waits_ms)} {statistics.median(waits_ms)} {statistics.mean(waits_ms)}")


class Buyer(HttpUser):
    wait_time = constant(0.1)
    done = 0

    @task
    def buy(self):
        began = time.perf_counter()
        answer = waiting[id(self)] = AsyncResult()
        self.environment.runner.send_message("ask", id(self))
        row = answer.get()
        self.done += 1
        if self.done > WARMUP_TASKS:
            waits_ms.append(1000 * (time.perf_counter() - began))
        self.client.get(f"/?row={row}", name="row")
