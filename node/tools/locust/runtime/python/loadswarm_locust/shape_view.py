"""Gives a live LoadTestShape the user count and statistics of the whole swarm, as Locust's master would."""

from __future__ import annotations

import time
from typing import Any, Callable

from gevent.event import Event
from locust.stats import RequestStats

from . import pipe
from .swarm_runner import fill

#: A load shape waits up to this long for the first statistics, or on a joining agent it would act on empty ones.
FIRST_WAIT_SECONDS = 3


class _Overlay:
    """A proxy for `real` that overrides the attributes in `computed`."""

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
        self._updated_at: float | None = None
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
        """Updates the statistics. Ignores totals that are lower than the last ones, as when an agent is missing."""
        if self._swarm is not None and sum(each["requests"] for each in entries) >= self._swarm.total.num_requests:
            now = time.time()
            fill(self._swarm, entries, self._updated_at, now)
            self._updated_at = now
            self._arrived.set()
