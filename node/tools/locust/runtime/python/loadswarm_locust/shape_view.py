"""Shows a live shape the whole swarm's users and statistics, as Locust's master would."""

from __future__ import annotations

import time
from typing import Any, Callable

from gevent.event import Event
from locust.stats import RequestStats, StatsEntry

from . import pipe
from .bounded_stats import forget_old_seconds

#: The first look at the statistics waits this long for them, so that an agent that joins does not decide on none.
FIRST_WAIT_SECONDS = 3


class _Overlay:
    """Passes everything on to an object, except the attributes that it computes."""

    def __init__(self, real: Any, **computed: Callable[[], Any]) -> None:
        vars(self).update(_real=real, _computed=computed)

    def __getattr__(self, name: str) -> Any:
        return self._computed[name]() if name in self._computed else getattr(self._real, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._real, name, value)


class ShapeView:
    def __init__(self, environment: Any, user_count: Callable[[], int], is_alone: Callable[[], bool]) -> None:
        self._own = environment.stats
        self._is_alone = is_alone
        #: The agent gathers the swarm's statistics only once the shape has looked at them.
        self._swarm: Any = None
        self._arrived = Event()
        overlay = _Overlay(environment, stats=self._stats, runner=lambda: self.runner)
        self.runner: Any = _Overlay(
            environment.runner, stats=self._stats, user_count=user_count, environment=lambda: overlay
        )

    def _stats(self) -> Any:
        if self._swarm is None and not self._is_alone():
            self._swarm = RequestStats()
            pipe.send({"kind": "wantsStatistics"})
            self._arrived.wait(FIRST_WAIT_SECONDS)
        return self._own if self._swarm is None else self._swarm

    def take(self, entries: list[dict[str, Any]]) -> None:
        """Takes the totals so far, and adds what is new in them like the report of a worker."""
        if self._swarm is None:
            return
        now = time.time()
        added = StatsEntry(self._swarm, "Aggregated", "")
        for entry in entries:
            known = self._swarm.get(entry["name"], entry["method"])
            new = StatsEntry(self._swarm, entry["name"], entry["method"])
            new.num_requests = entry["requests"] - known.num_requests
            if new.num_requests <= 0:
                continue
            new.num_failures = entry["failures"] - known.num_failures
            new.total_response_time = entry["totalMs"] - known.total_response_time
            new.total_content_length = entry["bytes"] - known.total_content_length
            new.min_response_time, new.max_response_time = entry["minMs"], entry["maxMs"]
            new.response_times = {ms: count - known.response_times.get(ms, 0) for ms, count in entry["times"]}
            new.last_request_timestamp = now
            if self._arrived.is_set():
                new.num_reqs_per_sec = {int(now): new.num_requests}
                new.num_fail_per_sec = {int(now): new.num_failures}
            known.extend(new)
            added.extend(new)
        self._swarm.total.extend(added)
        forget_old_seconds(self._swarm)
        self._arrived.set()
