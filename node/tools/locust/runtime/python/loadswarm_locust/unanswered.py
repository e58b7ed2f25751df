"""Finds the requests that are in flight, which Locust leaves out of its results.

A request counts as overdue by the same rule as in all other tests (node/engine/session/answers.ts).
"""

from __future__ import annotations

import math
import time
from typing import Any, Iterable, NamedTuple, Sequence
from weakref import WeakKeyDictionary

MIN_WAIT_MS = 2000
TIMES_THE_SLOWEST = 2
TIMES_THE_MEAN = 5
MIN_WAIT_WITHOUT_ANSWER_MS = 5000

#: Each batch reads the stacks of this many users. More would take the process's time from its users.
MAX_USERS_READ = 50
#: A younger request may still be connecting or sending, which is no sign that the target is alive.
MIN_AGE_MS = 1000

ERROR = "Timeout('still unanswered when its user was stopped')"

CLIENTS = {"locust.clients", "locust.contrib.fasthttp"}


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


class Sight(NamedTuple):
    """Where a request stood at a look. Each read and write of its socket has a frame of its own."""

    request: Any
    innermost: Any
    at_ms: float
    moved_at_ms: float


class Waiting:
    """Names some of the requests in flight, so that the agent notices a target that hangs before they time out."""

    def __init__(self) -> None:
        self._unread: list[Any] = []
        self._sights: WeakKeyDictionary[Any, Sight] = WeakKeyDictionary()

    def among(self, greenlets: Iterable[Any]) -> list[tuple[str, float]]:
        self._unread = self._unread or list(greenlets)
        taken, self._unread = self._unread[:MAX_USERS_READ], self._unread[MAX_USERS_READ:]
        return list(filter(None, map(self._look_at, taken)))

    def _look_at(self, greenlet: Any) -> tuple[str, float] | None:
        """Returns a request's name with the time for which it has stood still, or with 0 if it is moving now."""
        before = self._sights.pop(greenlet, None)
        found = request_of(greenlet)
        if found is None or found[2] < MIN_AGE_MS:
            return None
        _, name, age_ms = found
        request = _request_frame(greenlet)
        if before is None or before.request is not request:
            before = Sight(request, greenlet.gr_frame, age_ms, 0)
        has_moved = before.innermost is not greenlet.gr_frame
        moved_at_ms = age_ms if has_moved else before.moved_at_ms
        self._sights[greenlet] = Sight(request, greenlet.gr_frame, age_ms, moved_at_ms)
        if has_moved:
            return (str(name), 0) if age_ms - before.at_ms < MIN_AGE_MS else None
        return (str(name), age_ms - moved_at_ms) if age_ms - moved_at_ms >= MIN_WAIT_MS else None


def _request_frame(greenlet: Any) -> Any:
    frame = greenlet.gr_frame
    while frame is not None and not (frame.f_code.co_name == "request" and frame.f_globals.get("__name__") in CLIENTS):
        frame = frame.f_back
    return frame


def request_of(greenlet: Any) -> tuple[str, str, float] | None:
    """Returns the method, name and age in milliseconds of the HTTP request that a greenlet waits for.

    It reads the greenlet's stack, because a wrapper around the clients would slow down every request.
    """
    frame = _request_frame(greenlet)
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


def url_of(greenlet: Any) -> Any:
    """Returns the URL of the request that `request_of` has found."""
    values = _request_frame(greenlet).f_locals
    return values.get("complete_url") or values.get("built_url") or values["url"]
