"""Extends runner.py for a Locust worker, which exchanges messages with its master at the start and end of a run."""

from __future__ import annotations

from typing import Any

import gevent
from gevent.event import Event
from locust import runners

from . import pipe, protocol
from .iterations import POLL_SECONDS, Portion, RowNumbers, limit_of
from .loading import Loaded
from .master_link import MAX_FINISH_WAIT_SECONDS, MasterLink
from .results import Results
from .runner import HAS_DISPATCHER, AgentRunner
from .swarm_runner import unserialised


class AgentWorker(AgentRunner):
    def __init__(self, loaded: Loaded, results: Results, setup: dict[str, Any], link: MasterLink) -> None:
        super().__init__(loaded, results, setup)
        self._link = link
        self._deals = link.deals
        self._runner.worker_index = link.index
        self._runner.stop = lambda: self._on_quit(hands_over=False)
        #: Set when the agent tells this process to end. A worker that has quit by itself waits for this before exiting.
        self._dismissed = Event()
        self._is_graceful = True
        self._has_quit = False
        self._final_outcome: tuple[Any, bool] | None = None if link.kind == "events" else (None, False)
        self._portion: Portion | None = None
        link.on_portion = self._on_portion
        link.on_deals = self._on_deals
        link.on_target = lambda change: pipe.send({"kind": "target", **change})

    def run(self, hosts: list[str]) -> None:
        # Report ready only after the master's `init` event, so that `init` does not count as run time, as in Locust.
        self._link.ask(protocol.LOADED, None, protocol.INITIALISED)
        self._link.stop_reading()
        super().run(hosts)

    def _has_all_statistics(self) -> bool:
        """Always False, because a worker resets its statistics with each report to the master."""
        return False

    def _on_deals(self) -> None:
        self._deals = self._link.deals
        self._changed.set()

    def _take(self, command: dict[str, Any]) -> None:
        if command["kind"] in ("letter", "follower"):
            self._link.take(command)
            return
        if command["kind"] == "end":
            self._is_graceful = command["isGraceful"]
            self._dismissed.set()
        elif command["kind"] == "users" and self._wanted and command["stripe"] != self._wanted["stripe"]:
            self._link.set_stripe(command["stripe"])
        super()._take(command)

    def _begin(self) -> None:
        self._link.begin(self._environment, self._wanted)
        super()._begin()
        self._runner.worker_state = self._runner.state

    def _limit_iterations(self) -> None:
        if limit := limit_of(self._environment.parsed_options):
            # Locust 1 fires `test_start` only on the master, so the plug-in has not begun to count here.
            vars(self._runner).setdefault("iterations_started", 0)
            self._portion = Portion(self._runner, limit, lambda report: self._link.tell(protocol.ITERATIONS, report))
            numbers = RowNumbers(self._portion, lambda *wanted: self._link.tell(protocol.WANTED_ROWS, wanted))
            self._rows.next_number, self._link.on_rows = numbers.next, numbers.take
            gevent.spawn(self._settle_iterations, self._portion)

    def _settle_iterations(self, portion: Portion) -> None:
        while not self._ending.wait(POLL_SECONDS):
            portion.settle()
            if self._link.is_alone:
                return self._abort_without_master()

    def _on_portion(self, count: int | None) -> None:
        if count is None:
            self._quit()
        elif self._portion:
            self._portion.take(count)

    def _fire(self, event: str) -> None:
        # Fires a test event, except in Locust 1, which fires these events only on the master.
        if HAS_DISPATCHER:
            super()._fire(event)

    def _target_count(self, of_swarm: int, own: int) -> int:
        """As in Locust, a worker's target user count includes only its own users. Locustfiles divide rates by it."""
        return of_swarm if self._link.kind == "events" else own

    def _complete_spawning(self, total: int) -> None:
        self._runner.worker_state = runners.STATE_RUNNING
        classes = getattr(self._runner, "user_classes_count", {})
        self._link.tell(protocol.SPAWNED, {"at": self._spawned, "total": total, "classes": classes})
        super()._complete_spawning(total)

    def _on_quit(self, hands_over: bool = True) -> None:
        """As in Locust, quitting ends only this worker. The master ends the run when the last worker has quit."""
        if self._link.kind != "events" and not self._link.is_alone and not self._ending.is_set():
            self._has_quit = True
            self._stop_all(self._timeout_seconds())
            if hands_over:
                self._link.hand_over()
        super()._on_quit()

    def _on_exit(self, kind: Any, error: BaseException, tb: Any = None) -> None:
        is_running = not self._ending.is_set()
        super()._on_exit(kind, error, tb)
        if is_running:
            self._final_outcome = super()._outcome()

    def _outcome(self) -> tuple[Any, bool]:
        """Any code but 0 holds. The master decides the rest, except for a locustfile written for one process."""
        own = super()._outcome()
        code, has_unhandled = self._final_outcome or own
        return own[0] or code, has_unhandled

    def _end(self) -> None:
        if not self._has_quit:
            self._link.tell(protocol.ENDING)
        super()._end()
        while self._has_quit and not self._dismissed.wait(1):
            if self._link.is_alone:
                pipe.send({"kind": "quit"})
                break

    def _close(self, has_begun: bool) -> None:
        self._final_outcome = self._outcome()
        if self._portion:
            self._portion.settle(is_last=True)
        if not self._has_quit:
            self._runner._send_stats()
            seconds = MAX_FINISH_WAIT_SECONDS * self._is_graceful
            totals = self._link.ask(protocol.STOPPED, None, protocol.FINISH, seconds)
            # A worker's statistics are empty after each report, and a listener must not fail the run for that.
            if isinstance(totals, dict):
                self._environment.stats = unserialised(totals)
        if has_begun:
            self._fire("test_stop")
        self._runner._send_stats()
        self._runner.greenlet.kill(block=False)
        self._fire_quitting()
