"""Notes the failures and the slowest requests, in the format of node/engine/child/sightings.ts."""

from __future__ import annotations

import math
import time
from contextlib import suppress
from typing import Any, Callable, NamedTuple

from gevent import getcurrent

from .details import completed, details_of

#: The agent shows even less of a header, but must first see all of a secret in it to mask that.
MAX_HEADER_LENGTH = 512
#: An event's `start_time` is ignored if it is further from now, because a user's own client may take it from any clock.
MAX_AGE_SECONDS = 86_400


class Slow(NamedTuple):
    """A request is described only at the end of the batch, because a slower one may replace it before."""

    ms: float
    name: Any
    sighting: list[Any]
    parts: tuple[Any, Any, Any, bool]


class Sightings:
    def __init__(self, settings: dict[str, Any], backend_header: str | None) -> None:
        self._settings = settings
        self._header = backend_header
        #: Returns the number and the iteration of the user to which a greenlet belongs.
        self.actor_of: Callable[[Any], Any] = lambda _greenlet: (None, None)
        self._warm_until_ms = -math.inf
        self._begin_batch()
        self.forget()

    def forget(self) -> None:
        """Begins again, because the results so far do not count."""
        #: A request may be among the slowest if it took longer than this.
        self.slow_from_ms = -1.0
        self._slowest_ms: list[float] = []
        self._slow: list[Slow] = []
        #: Counts the described failures by the hashes of their step and their error, as the texts may be long.
        self._described: dict[int, dict[int, int]] = {}
        #: The number of causes after the warm-up, and within it.
        self._causes = [0, 0]

    def _begin_batch(self) -> None:
        self._batch_at_ms, self._batch_at_epoch = 1000 * time.monotonic(), time.time()
        self._spares = self._settings["spares"]
        if abs(self._batch_at_ms - self._warm_until_ms) < self._settings["warmUpDoubtMs"]:
            self._described, self._causes = {}, [0, 0]

    def begin_run(self, start_ms: float) -> None:
        if self._settings["warmUpMs"]:
            self._warm_until_ms = start_ms + self._settings["warmUpMs"]

    def instance_of(self, response: Any) -> str | None:
        if self._header is not None:
            # A user's own client may pass anything as its response.
            with suppress(AttributeError):
                if value := response.headers.get(self._header):
                    return str(value)[:MAX_HEADER_LENGTH]
        return None

    def plain(self, ms: Any = None, response: Any = None, start_time: Any = None, greenlet: Any = None) -> list[Any]:
        """Returns a sighting without details."""
        if ms is not None:
            ms = float(ms) if math.isfinite(ms) else None
        # With `catch_response`, the event comes at the end of the `with` block, which may be long after the response.
        if type(start_time) is float and abs(start_time - self._batch_at_epoch) < MAX_AGE_SECONDS:
            at_ms = self._batch_at_ms + 1000 * (start_time - self._batch_at_epoch)
        else:
            at_ms = 1000 * time.monotonic() - (ms or 0)
        vu, iteration = self.actor_of(getcurrent() if greenlet is None else greenlet)
        return [round(at_ms), ms, vu, iteration, self._header and self.instance_of(response), None]

    def describe(self, sighting: list[Any], key: tuple[Any, Any, int, Any], url: Any, response: Any) -> bool:
        """Adds the details to a failure if it is among the first of its cause. `key` is that of its results.

        Returns False if no other failure with this key needs details in this batch.
        """
        is_warm = self._is_warm(sighting[1] or 0)
        if self._needs_details(key, is_warm):
            sighting[5] = details_of(key[0], *completed(url, response), True, self._settings)
            return True
        # A shorter request of the same batch may have begun after the warm-up.
        return is_warm and not self._is_warm(0)

    def _is_warm(self, ms: float) -> bool:
        """Uses the agent's rule, for which each request of a batch has ended as early as it can have."""
        return self._batch_at_ms - ms < self._warm_until_ms

    def _needs_details(self, key: tuple[Any, Any, int, Any], is_warm: bool) -> bool:
        settings, step, error = self._settings, hash((key[0], key[1], key[2], is_warm)), hash(key[3])
        counts = self._described.get(step, {})
        if error not in counts:
            if len(counts) >= settings["causesOfStep"]:
                return False
            if self._causes[is_warm] >= settings["causes"]:
                self._spares -= 1
                return bool(self._spares >= 0)
            self._causes[is_warm] += 1
            self._described[step] = counts
        count = counts[error] = counts.get(error, 0) + 1
        return bool(count <= settings["examples"])

    def add_slow(self, key: tuple[Any, Any, int, Any], ms: Any, url: Any, response: Any, sighting: list[Any]) -> None:
        """Takes a request that took longer than `slow_from_ms`."""
        if self._is_warm(ms) or not math.isfinite(ms):
            return
        most = self._settings["examples"]
        self._slowest_ms = sorted([*self._slowest_ms, ms])[-most:]
        if len(self._slowest_ms) == most:
            self.slow_from_ms = self._slowest_ms[0]
        parts = (key[0], *completed(url, response), key[3] is not None)
        added = Slow(ms, key[1], sighting, parts)
        self._slow = sorted([*self._slow, added], key=lambda each: each.ms)[-most:]

    def take_slowest(self) -> list[Any]:
        """Ends a batch."""
        slow, self._slow = self._slow, []
        self._begin_batch()
        return [[str(each.name), [*each.sighting[:5], details_of(*each.parts, self._settings)]] for each in slow]
