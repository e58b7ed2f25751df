"""Makes `--iterations` of locust-plugins a total of the swarm. The master hands out the iterations in portions.

A fixed share for each process would not do, because processes join, lose their users and differ in speed.
"""

from __future__ import annotations

import logging
import sys
import time
from collections import Counter, defaultdict, deque
from types import FunctionType
from typing import Any, Callable

from gevent.event import Event
from locust import TaskSet
from locust.exception import StopUser
from locust.user.task import LOCUST_STATE_STOPPING, LOCUST_STATE_WAITING, DefaultTaskSet

#: A worker asks for more iterations if a portion lasts less than this. The rest of its portion is lost if it dies.
PORTION_SECONDS = 0.5
#: A worker gives back iterations that it has not touched for this long, so that the users of others can run them.
UNUSED_SECONDS = 1
POLL_SECONDS = 0.05


def limit_of(options: Any) -> int:
    return int(getattr(options, "iterations", 0) or 0) if "locust_plugins" in sys.modules else 0


class Budget:
    """The master's side. `send` gives a worker a portion, or None when all iterations have ended."""

    def __init__(self, limit: int, send: Callable[[str, int | None], None]) -> None:
        self._left = limit
        self._send = send
        self._wanted: dict[str, int] = {}
        #: The iterations that each worker has got, and has neither ended nor given back.
        self._open: dict[str, int] = {}
        self._dealt_rows: Counter[str] = Counter()

    def deal_rows(self, reader: str, count: int) -> tuple[str, int, int]:
        self._dealt_rows[reader] += count
        return reader, self._dealt_rows[reader] - count, count

    def take(self, worker: str, report: dict[str, int], workers: int) -> None:
        self._left += report["returned"]
        self._open[worker] = self._open.get(worker, 0) - report["returned"] - report["ended"]
        if report["wanted"] > 0:
            self._wanted[worker] = report["wanted"]
        for each in list(self._wanted):
            # The portions shrink towards the end, so that all users stay busy until then.
            if portion := min(self._wanted[each], self._left, max(1, self._left // (2 * workers))):
                del self._wanted[each]
                self._left -= portion
                self._open[each] += portion
                self._send(each, portion)
        self._end_if_done()

    def keep_only(self, workers: set[str]) -> None:
        """Forgets the workers that are gone. Their iterations may have run, so nobody else gets them."""
        for each in set(self._open) - workers:
            self._wanted.pop(each, None)
            if lost := self._open.pop(each):
                logging.warning("Up to %d iterations may not have run, because their worker is gone.", lost)
        if self._left == 0:
            for each in workers:
                self._open.setdefault(each, 0)
        self._end_if_done()

    def _end_if_done(self) -> None:
        if self._left == 0 and all(count <= 0 for count in self._open.values()):
            for each in self._open:
                self._send(each, None)


class Portion:
    """A worker's side. Create it after `test_start`, so that a task meets this limit before that of the plug-in."""

    def __init__(self, runner: Any, limit: int, report: Callable[[dict[str, int]], None]) -> None:
        self._runner, self._limit, self._report = runner, limit, report
        self._left = self._started = self._ended = self._waiting = 0
        self._size = 1
        self._is_asking = False
        self._given_at = self._used_at = 0.0
        self._given = Event()
        for kind in (TaskSet, DefaultTaskSet):
            kind.execute_task = self._limited(kind.execute_task)

    def take(self, count: int) -> None:
        self._left += count
        self._is_asking = False
        self._given_at = self._used_at = time.monotonic()
        given, self._given = self._given, Event()
        given.set()

    def settle(self, is_last: bool = False) -> None:
        """Tells the master of the iterations that have ended, and gives back those that no user is about to run."""
        is_unused = is_last or time.monotonic() > self._used_at + UNUSED_SECONDS
        if (self._left and is_unused) or (self._ended and not self._left):
            self._tell(0, self._left)

    def rows_ahead(self, read: int) -> int:
        """Returns how many rows the iterations in hand will read at least, going by the `read` rows so far."""
        # Each user may have read a row in `on_start`.
        of_tasks: int = max(0, read - self._runner.user_count)
        return self._left * min(of_tasks, self._started) // max(1, self._started)

    def _tell(self, wanted: int, returned: int) -> None:
        self._report({"wanted": wanted, "returned": returned, "ended": self._ended})
        self._left -= returned
        self._ended = 0

    def _limited(self, execute: Any) -> Any:
        def limited(task_set: Any, task: Any) -> None:
            # As in the plug-in, a nested TaskSet is no iteration. It waits too, or the plug-in would end this worker.
            is_iteration = isinstance(task, FunctionType)
            if is_iteration or self._runner.iterations_started >= self._limit:
                self._wait(task_set.user)
            if not is_iteration:
                return execute(task_set, task)  # type: ignore[no-any-return]
            self._left -= 1
            self._started += 1
            self._used_at = time.monotonic()
            try:
                execute(task_set, task)
            finally:
                self._ended += 1

        return limited

    def _wait(self, user: Any) -> None:
        if self._left > 0:
            return
        if user._state == LOCUST_STATE_STOPPING:
            raise StopUser
        # In this state, a stop ends the user at once.
        state, user._state = user._state, LOCUST_STATE_WAITING
        self._waiting += 1
        try:
            while self._left == 0:
                if not self._is_asking:
                    self._is_asking = True
                    is_quick = time.monotonic() < self._given_at + PORTION_SECONDS
                    self._size = min(2 * self._size, self._limit) if is_quick else max(1, self._size // 2)
                    self._tell(max(self._size, self._waiting), 0)
                self._given.wait()
        finally:
            self._waiting -= 1
            user._state = state


class RowNumbers:
    """Gets the numbers of a CSV reader's rows from the master, so that N iterations read the first N rows.

    Dealing the rows to the users would not do, because the process that runs the most iterations would repeat its own.
    """

    def __init__(self, portion: Portion, ask: Callable[[str, int], None]) -> None:
        self._portion, self._ask = portion, ask
        self._numbers: defaultdict[str, deque[int]] = defaultdict(deque)
        self._read: Counter[str] = Counter()
        self._waiting: Counter[str] = Counter()
        self._asked: set[str] = set()
        self._given = Event()

    def take(self, reader: str, first: int, count: int) -> None:
        self._numbers[reader].extend(range(first, first + count))
        self._asked.discard(reader)
        given, self._given = self._given, Event()
        given.set()

    def next(self, reader: str) -> int:
        self._waiting[reader] += 1
        try:
            while not self._numbers[reader]:
                if reader not in self._asked:
                    self._asked.add(reader)
                    self._ask(reader, self._waiting[reader] + self._portion.rows_ahead(self._read[reader]))
                self._given.wait()
        finally:
            self._waiting[reader] -= 1
        self._read[reader] += 1
        return self._numbers[reader].popleft()
