"""Runs users under the ceilings, without an agent. No check depends on how fast the machine is."""

import math
import os
import socket
from time import monotonic
from unittest.mock import MagicMock

# The adapter's modules expect their pipes, whose numbers gevent would otherwise take.
os.dup2(0, 3)
os.dup2(1, 4)
import gevent  # noqa: E402
from gevent.event import Event  # noqa: E402
from loadswarm_locust.missed import Account  # noqa: E402
from loadswarm_locust.users import Users  # noqa: E402
from locust import SequentialTaskSet, User, constant, task  # noqa: E402
from locust.env import Environment  # noqa: E402

environment = Environment()
environment.create_local_runner()
users = Users(environment, MagicMock())
users.lease.renew(math.inf)
near, far = socket.socketpair()
has_begun, may_go_on = Event(), Event()


class Sleeper(User):
    @task
    def visit(self):
        has_begun.set()
        may_go_on.wait()

    def log_out(self):
        near.send(b"o")

    on_stop = log_out


class Catcher(Sleeper):
    @task
    def visit(self):
        super().visit()
        for _ in range(3):
            try:
                near.send(b"t")
            except BaseException:
                pass


Catcher.tasks = [Catcher.visit]


def stop_at_ceiling(user_class):
    """Returns what a user sends after the ceiling on the duration, and how many tasks were held back."""
    has_begun.clear()
    may_go_on.clear()
    users.ceilings.until = monotonic() + 3600
    users.lease.renew(math.inf)
    users.start(0, user_class)
    has_begun.wait()
    users.ceilings.until = monotonic()
    users.lease.renew(users.ceilings.until)
    users.stop([0], 3600)
    gevent.sleep(0.01)
    may_go_on.set()
    users.join()
    return far.recv(100), sum(one["iterations"] for one in users.ceilings.take(False))


assert stop_at_ceiling(Sleeper) == (b"o", 0)
assert stop_at_ceiling(Catcher) == (b"o", 1)

entered = []


class Leaving(SequentialTaskSet):
    def on_start(self):
        entered.append(monotonic())
        if len(entered) == 6:
            has_begun.set()
        self.interrupt(reschedule=False)

    @task
    def never(self):
        pass


class Nested(User):
    wait_time = constant(0)
    tasks = [Leaving]


has_begun.clear()
users.ceilings.until = math.inf
users.lease.renew(math.inf)
users.ceilings.limit_rate(5)
began = monotonic()
users.start(0, Nested)
has_begun.wait()
assert entered[5] - began >= 1, entered

# A user whose iterations take 5 s has waited for 2 s. That costs an iteration only if one would have begun in them.
for running, missed in [(2.5, 0), (3.5, 1), (None, 1)]:
    account = Account()
    account.owed = 2
    assert (account.on_iteration(5), account.settle(running)) == (0, missed)
account.owed = 11
assert account.on_iteration(5) == 2
