"""Estimates how much this process adds to the response times that Locust measures, and how often it is paused.

Locust times a response when the user's greenlet gets its turn, so a stall of the event loop counts as the target's
time. A timer of the loop that fires late shows such a stall. A call that blocks without gevent makes it late too, but
is no delay of ours. So only the CPU time counts, and the pauses that a native thread has seen.
"""

from __future__ import annotations

import math
from time import perf_counter, process_time
from typing import Any

import gevent
from gevent import monkey

#: A stall is seen only from the moment at which the timer was due, so estimates are too low by up to this much.
TICK_SECONDS = 0.005
PAUSE_TICK_SECONDS = 0.01
#: A shorter stall is ignored, as in timing/stalls.ts.
MIN_STALL_SECONDS = 0.002
#: The responses that have waited for a stall are read within this time after it.
CATCH_UP_SECONDS = 0.01
#: Reading the CPU time is a system call, so during a stall the process counts as busy for this long after a reading.
READING_SECONDS = 0.001

_sleep = monkey.get_original("time", "sleep")
_start_thread = monkey.get_original("_thread", "start_new_thread")


class Stalls:
    def __init__(self) -> None:
        #: A request that ends before this time has waited for no stall.
        self.suspect_at = math.inf
        self._due = self._pause_due = math.inf
        self._held_at_tick = self._held_at_reading = 0.0
        self._read_at = -math.inf
        self._paused_seconds = 0.0
        #: The start and end of each stall that has just ended, and how much of it was CPU time or a pause.
        self._recent: list[tuple[float, float, float]] = []
        self._added_ms: list[int] = []
        self._pauses_ms: list[int] = []

    def start(self) -> None:
        self._timer = gevent.get_hub().loop.timer(TICK_SECONDS, TICK_SECONDS, ref=False)
        self._timer.again(self._tick)
        _start_thread(self._watch_pauses, ())

    def on_request(self, now: float, ms: Any) -> None:
        """Notes a request that has ended at `suspect_at` or later."""
        if not isinstance(ms, (int, float)):
            return
        sent, added = now - ms / 1000, 0.0
        for begin, end, held in self._stalls_at(now):
            if end > sent and held > 0:
                overlap = end - (begin if begin > sent else sent)
                added += held if held < overlap else overlap
        if added >= MIN_STALL_SECONDS:
            self._added_ms.append(round(1000 * added))

    def take(self) -> dict[str, list[int]]:
        taken = {"addedMs": self._added_ms, "pausesMs": self._pauses_ms}
        self._added_ms, self._pauses_ms = [], []
        return taken

    def _held(self, now: float) -> float:
        """Returns the time so far in which the process has computed or been paused."""
        return process_time() + self._paused_seconds + max(0.0, now - self._pause_due)

    def _stalls_at(self, now: float) -> list[tuple[float, float, float]]:
        if now - self._due < MIN_STALL_SECONDS:
            return self._recent
        if now - self._read_at > READING_SECONDS:
            self._read_at, self._held_at_reading = now, self._held(now)
        held = self._held_at_reading + (now - self._read_at) - self._held_at_tick
        return [*self._recent, (self._due, now, held)]

    def _tick(self) -> None:
        now = perf_counter()
        self._recent = [stall for stall in self._stalls_at(now) if now - stall[1] < CATCH_UP_SECONDS]
        self._due, self._held_at_tick = now + TICK_SECONDS, self._held(now)
        self.suspect_at = now if self._recent else self._due + MIN_STALL_SECONDS

    def _watch_pauses(self) -> None:
        while True:
            cpu = process_time()
            self._pause_due = perf_counter() + PAUSE_TICK_SECONDS
            _sleep(PAUSE_TICK_SECONDS)
            paused = perf_counter() - self._pause_due - (process_time() - cpu)
            if paused >= MIN_STALL_SECONDS:
                self._paused_seconds += paused
                self._pauses_ms.append(round(1000 * paused))
