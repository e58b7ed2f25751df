"""Finds the requests that are in flight, which Locust leaves out of its results.

A request counts as overdue by the same rule as in all other tests (node/engine/session/answers.ts).
"""

from __future__ import annotations

import math
import time
from typing import Any, Iterable, Sequence

MIN_WAIT_MS = 2000
TIMES_THE_SLOWEST = 2
TIMES_THE_MEAN = 5
MIN_WAIT_WITHOUT_ANSWER_MS = 5000

#: Each batch reads the stacks of this many users. More would take the process's time from its users.
MAX_USERS_READ = 50

ERROR = "Timeout('still unanswered when its user was stopped')"

_CLIENTS = {"locust.clients", "locust.contrib.fasthttp"}


class Answers:
    """Tracks the mean and maximum response time in this process, to decide when a request is overdue."""

    def __init__(self) -> None:
        self._count = 0
        self._sum_ms = 0.0
        self._max_ms = 0.0

    def add(self, times_ms: Sequence[float]) -> None:
        if math.isfinite(sum_ms := sum(times_ms)):
            self._count += len(times_ms)
            self._sum_ms += sum_ms
            self._max_ms = max(self._max_ms, max(times_ms))

    def is_overdue(self, waited_ms: float) -> bool:
        if self._count == 0:
            return waited_ms > MIN_WAIT_WITHOUT_ANSWER_MS
        mean_ms = self._sum_ms / self._count
        return waited_ms > max(MIN_WAIT_MS, TIMES_THE_SLOWEST * self._max_ms, TIMES_THE_MEAN * mean_ms)


class Waiting:
    """Names some of the requests in flight, so that the agent notices a target that hangs before they time out."""

    def __init__(self) -> None:
        self._unread: list[Any] = []

    def among(self, greenlets: Iterable[Any]) -> list[tuple[str, float]]:
        self._unread = self._unread or list(greenlets)
        taken, self._unread = self._unread[:MAX_USERS_READ], self._unread[MAX_USERS_READ:]
        return [(str(name), ms) for _, name, ms in filter(None, map(request_of, taken)) if ms >= MIN_WAIT_MS]


def request_of(greenlet: Any) -> tuple[str, str, float] | None:
    """Returns the method, name and age in milliseconds of the HTTP request that a greenlet waits for.

    It reads the greenlet's stack, because a wrapper around the clients would slow down every request.
    """
    frame = greenlet.gr_frame
    while frame is not None and not (frame.f_code.co_name == "request" and frame.f_globals.get("__name__") in _CLIENTS):
        frame = frame.f_back
    if frame is None:
        return None
    values = frame.f_locals
    if "start_perf_counter" in values:
        seconds = time.perf_counter() - values["start_perf_counter"]
    else:
        seconds = time.time() - values.get("request_meta", {}).get("start_time", time.time())
    url = str(values.get("path") or values["url"])
    base = getattr(values["self"], "base_url", None) or ""
    name = values.get("name") or (url[len(base) :] if url.startswith(base) else url)
    return values["method"], name, 1000 * seconds
