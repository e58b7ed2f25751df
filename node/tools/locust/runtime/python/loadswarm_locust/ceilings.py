"""Holds the users of this process to the swarm's ceilings, as engine/executors/limiter.ts does for load threads."""

from __future__ import annotations

import math
from collections import deque
from time import monotonic
from typing import Any, Callable

import gevent
from gevent.lock import Semaphore
from locust import TaskSet
from locust.exception import StopUser
from locust.user.task import LOCUST_STATE_STOPPING, LOCUST_STATE_WAITING, DefaultTaskSet

from .missed import Account

#: This many starts are remembered. Above that rate, the window is shorter than a second.
MAX_STARTS = 4096
#: The user whose turn is next looks at this interval whether this process's part of the rate has changed.
POLL_SECONDS = 0.05
#: Tasks may go on for this long after the ceiling on the duration, as in plan/schedule/allowance.ts.
LAST_RESPONSES_SECONDS = 30


class Ceilings:
    def __init__(self, on_waited: Callable[[float], None]) -> None:
        #: No request of a task starts after this time.
        self.until = math.inf
        #: The number of tasks that were refused a request after it.
        self.cut_short = 0
        self._on_waited = on_waited
        self._rate = math.inf
        self._starts: deque[float] = deque(maxlen=MAX_STARTS)
        self._turn = Semaphore()
        #: The users that have waited before `on_start`, which thus belongs to their first task.
        self._admitted: set[Any] = set()
        self._waited = {"rate": 0.0, "vus": 0.0}
        self._missed = {"rate": 0.0, "vus": 0.0}
        #: The greenlets of the users have an account each. That of all users has the time of those that are left out.
        self._accounts: dict[Any, Account] = {}
        self._all = Account()
        self.has_limit = False
        self._left_out = 0.0
        self._counted_at = monotonic()

    def allowed_users(self, total: int, limit: int | None, part: float) -> int:
        """Returns how many of the swarm's `total` users may run. This process accounts for a `part` of the others."""
        allowed = min(total, limit or total)
        self.has_limit |= limit is not None
        self._count_left_out()
        self._left_out = (total - allowed) * part
        return allowed

    def limit_rate(self, rate: float) -> None:
        """Tasks are wrapped only now, so that a run without this ceiling pays nothing."""
        if self._rate == math.inf:
            for kind in (TaskSet, DefaultTaskSet):
                kind.execute_task = self._paced(kind.execute_task)
        self._rate = rate
        self.has_limit = True

    def pace_start(self, user: Any) -> None:
        """Makes a new user wait before `on_start`, which may send requests too."""
        if self._rate == math.inf:
            return
        run = user.run

        def paced() -> None:
            self._wait()
            self._admitted.add(user)
            try:
                run()
            finally:
                self._admitted.discard(user)

        user.run = paced

    def on_iteration(self, greenlet: Any, seconds: float) -> None:
        """Takes the end of an iteration. It is called only if `has_limit` is set."""
        self._missed["vus"] += self._all.on_iteration(seconds)
        self._missed["rate"] += self._account_of(greenlet).on_iteration(seconds)

    def on_end(self, greenlet: Any, running: float | None) -> None:
        """Takes the end of a user, `running` seconds into an iteration or in a wait."""
        if account := self._accounts.pop(greenlet, None):
            self._missed["rate"] += account.settle(running)

    def _account_of(self, greenlet: Any) -> Account:
        if greenlet not in self._accounts:
            self._accounts[greenlet] = Account(self._all)
        return self._accounts[greenlet]

    def take(self, is_last: bool) -> list[dict[str, Any]]:
        """Returns what has been held back since the last call."""
        self._count_left_out()
        if is_last:
            self._missed["vus"] += self._all.settle(None)
        held: list[dict[str, Any]] = [
            {"kind": kind, "waitedMs": 1000 * seconds, "missed": self._missed[kind]}
            for kind, seconds in self._waited.items()
            if seconds or self._missed[kind]
        ]
        if self.cut_short:
            held.append({"kind": "duration", "iterations": self.cut_short})
        self._waited = dict.fromkeys(self._waited, 0.0)
        self._missed = dict.fromkeys(self._missed, 0.0)
        self.cut_short = 0
        return held

    def _count_left_out(self) -> None:
        now = monotonic()
        seconds = self._left_out * (now - self._counted_at)
        self._waited["vus"] += seconds
        self._all.owed += seconds
        self._counted_at = now

    def _paced(self, execute: Any) -> Any:
        def paced(task_set: Any, task: Any) -> None:
            user = task_set.user
            if user not in self._admitted and (self._turn.locked() or not self._take_start()):
                if user._state == LOCUST_STATE_STOPPING:
                    raise StopUser
                # In this state, a stop ends the user at once.
                state, user._state = user._state, LOCUST_STATE_WAITING
                self._wait()
                user._state = state
            if not isinstance(task, type):
                self._admitted.discard(user)
                execute(task_set, task)
                return
            # A nested TaskSet is a class. Its `on_start` and its first task count as one start.
            self._admitted.add(user)
            try:
                execute(task_set, task)
            finally:
                self._admitted.discard(user)

        return paced

    def _wait(self) -> None:
        if not self._turn.locked() and self._take_start():
            return
        began, current, has_started = monotonic(), gevent.getcurrent(), False
        try:
            with self._turn:
                while not self._take_start():
                    gevent.sleep(min(POLL_SECONDS, self._next_start() - monotonic()))
            has_started = True
        finally:
            seconds = monotonic() - began
            self._waited["rate"] += seconds
            self._account_of(current).owed += seconds
            self._on_waited(seconds)
            if not has_started:
                self.on_end(current, None)

    def _next_start(self) -> float:
        size = min(MAX_STARTS, math.ceil(self._rate))
        return -math.inf if len(self._starts) < size else self._starts[-size] + size / self._rate

    def _take_start(self) -> bool:
        now = monotonic()
        if now < self._next_start():
            return False
        self._starts.append(now)
        return True
