"""Drives Locust's local runner with the agent's commands, which replace Locust's own ramp, timer and load shape."""

from __future__ import annotations

import logging
import math
import os
import signal
import time
from contextlib import suppress
from typing import Any

import gevent
import locust.log
import psutil
from gevent.event import Event
from locust import runners

from . import pipe
from .bounded_stats import bound_keys, forget_old_seconds
from .clients import STATE_SPAWNING
from .deals import CIRCLE, holds, place_of, position_of
from .iterations import limit_of
from .loading import Loaded, LoadError
from .mix import Mix
from .own_state import OwnState
from .results import Results
from .shape import change_of
from .shape_view import ShapeView
from .totals import Rows, Share, divide_rates
from .unanswered import Waiting
from .users import Users, logger, note_start_error, note_unhandled

#: Results are sent to the agent at this interval, and double as a heartbeat. The interval divides one second evenly,
#: so no batch spans two seconds.
BATCH_SECONDS = 0.25
#: Other greenlets get a turn after this many users have started.
USERS_PER_TURN = 100
#: The users that have ended after they moved are reported at most this often.
HOLDS_SECONDS = 0.02

OWN_STATE = (
    "Each process has its own {}, which changed during the run. Users in different processes may get the same values, "
    "and the master's listeners see none of the changes. Divide data in a listener of test_start, as in "
    "rows[environment.runner.worker_index :: environment.parsed_options.expect_workers], and collect results with "
    "report_to_master."
)
#: The warning about a process's own state names this many objects.
MAX_NAMED = 20

HAS_DISPATCHER = hasattr(runners, "UsersDispatcher")


def capture_log(options: Any, results: Results) -> None:
    if options.skip_log_setup:
        return
    if options.logfile:
        locust.log.setup_logging(options.loglevel, options.logfile)
        return
    logging.root.handlers = [results]
    logging.root.setLevel(options.loglevel.upper())


def _busy_seconds() -> float:
    """Returns this thread's CPU time, plus its time spent waiting for a core if Linux reports that."""
    with suppress(OSError, ValueError), open("/proc/thread-self/schedstat", "rb", buffering=0) as file:
        running, waiting, _ = map(int, file.read(200).split())
        if running > 0:
            return (running + waiting) / 1e9
    return time.thread_time()


class AgentRunner:
    def __init__(self, loaded: Loaded, results: Results, setup: dict[str, Any]) -> None:
        self._environment = environment = loaded.environment
        self._runner = runner = environment.runner
        self._settings = setup["settings"]
        self._peak = max((change["users"] for change in self._settings.get("changes", [])), default=0)
        self._results = results
        self._users = Users(environment, results)
        self._waiting = Waiting()
        self._mix = Mix(environment.user_classes, loaded.all_classes)
        #: The latest command of the kind "users", or None before the run has begun.
        self._wanted: Any = None
        #: The swarm's user count and this process's part of it (`stripe`) when the running users were chosen.
        self._applied: Any = {"total": 0, "stripe": None, "deals": [], "sinceMs": 0}
        #: True while some users of this process cannot start, because it has no lease or they may run elsewhere.
        self._is_waiting = False
        self._deals: list[Any] = []
        self._spawned = None
        self._own_state: OwnState | None = None
        self._changed = Event()
        self._ending = Event()
        self._ended = Event()
        self._lease_until = -math.inf
        self._start = time.monotonic()
        self._batch_at, self._busy = self._start, _busy_seconds()
        self._has_started = False
        self._last_timeout_seconds = 0.0
        self._process = psutil.Process()
        self._view = ShapeView(environment, lambda: self._wanted["total"], self._has_all_statistics)
        bound_keys(environment.stats)
        runner.worker_index = setup["index"]
        self._rows = Rows(runner, self._settings.get("master"))
        runner.start = self._on_start
        runner.stop = runner.quit = self._on_quit

    def _has_all_statistics(self) -> bool:
        return bool(self._wanted["stripe"]["width"] == CIRCLE)

    def run(self, hosts: list[str]) -> None:
        if self._ending.is_set():
            raise LoadError("a listener of init has ended the run", "See what the file printed.")
        pipe.cooperate()
        # Make sys.exit in any greenlet end the test, as in Locust. If the process exited, the agent would restart it.
        gevent.get_hub().handle_system_error = self._on_exit
        for number in (signal.SIGINT, signal.SIGTERM) if self._settings.get("quitting") else ():
            gevent.signal_handler(number, self._quit)
        self._batch_at, self._busy = time.monotonic(), _busy_seconds()
        self._results.stalls.start()
        if self._results.uses:
            self._results.uses.end_loading()
        pipe.send({"kind": "ready", "hosts": hosts, "atMs": 1000 * time.monotonic()})
        reporter, *_ = map(gevent.spawn, (self._report, self._obey, self._report_holds))
        driver = gevent.spawn(self._drive)
        self._ending.wait()
        driver.kill()
        self._end()
        self._ended.set()
        reporter.join()
        self._send_batch(is_last=True)

    def _obey(self) -> None:
        while (command := pipe.receive()) is not None:
            self._take(command)
        # The pipe has closed, so the agent is dead. Exit at once: nobody would get the results of `on_stop` anyway.
        os._exit(1)

    def _take(self, command: dict[str, Any]) -> None:
        if command["kind"] == "lease":
            self._lease_until = command["untilMs"] / 1000
            if self._users.lease.is_valid():
                self._users.lease.renew(self._lease_until)
            else:
                # The users that have moved since the lapse must be stopped before the others go on.
                self._changed.set()
        elif command["kind"] == "users":
            self._wanted, self._start = command, command["startMs"] / 1000
            self._results.sightings.begin_run(command["startMs"])
            self._changed.set()
        elif command["kind"] == "statistics":
            self._view.take(command["entries"])
        else:
            self._results.is_stopped = command.get("isStopped", False)
            self._stop_all(self._timeout_seconds() if command["isGraceful"] else 0)

    def _timeout_seconds(self) -> float:
        return self._environment.stop_timeout or 0

    def _stop_all(self, timeout_seconds: float) -> None:
        if not self._ending.is_set():
            self._last_timeout_seconds = timeout_seconds
            self._ending.set()

    def _drive(self) -> None:
        try:
            while True:
                self._changed.wait()
                self._changed.clear()
                if self._wanted is None:
                    continue
                if self._runner.state == runners.STATE_INIT:
                    self._begin()
                if not self._ending.is_set():
                    self._apply(self._wanted)
        except Exception as error:
            note_start_error(error)
            self._quit()

    def _begin(self) -> None:
        environment = self._environment
        self._runner.target_user_count = self._wanted["target"]
        self._runner.state = STATE_SPAWNING
        environment.stats.clear_all()
        environment._filter_tasks_by_tags()
        self._fire("test_start")
        for each in environment.user_classes if environment.host else []:
            each.host = environment.host
        self._rows.begin(self._share)
        divide_rates(self._runner, self._share)
        self._limit_iterations()
        pipe.send({"kind": "starting"})
        self._has_started = True
        if self._settings["shape"] == "live" and getattr(environment, "shape_class", None) is not None:
            self._runner.greenlet.spawn(self._tick_shape, environment.shape_class)

    def _share(self) -> Share:
        wanted, deals = self._wanted, self._deals
        target = max(1, wanted["target"])
        counts = wanted["total"], target, max(target, self._peak)
        return Share(*counts, wanted["isLate"], lambda k: holds(wanted["stripe"], position_of(k, deals)))

    def _limit_iterations(self) -> None:
        if limit_of(self._environment.parsed_options) and self._wanted["stripe"]["width"] < CIRCLE:
            self._abort_without_master()

    def _abort_without_master(self) -> None:
        reason = "--iterations is a total that the command hands out to the processes, and no command is their master"
        pipe.send({"kind": "abort", "reason": reason})
        self._stop_all(0)

    def _name_own_state(self, names: list[str]) -> None:
        listed = ", ".join(names[:MAX_NAMED]) + (f" and {len(names) - MAX_NAMED} more" if names[MAX_NAMED:] else "")
        # A file with a master of the kind `data` was written for processes that each have their own.
        self._results.say("info" if self._settings.get("master") == "data" else "warn", OWN_STATE.format(listed))

    def _fire(self, event: str) -> None:
        if hasattr(self._environment.events, event):
            getattr(self._environment.events, event).fire(environment=self._environment)

    def _apply(self, wanted: Any) -> None:
        users, before = self._users, self._applied
        if self._own_state is None and wanted["stripe"]["width"] < CIRCLE:
            self._own_state = OwnState(self._rows.is_divided, self._name_own_state)
        stripe, deals = wanted["stripe"], self._deals
        allowed = wanted.get("allowed", {})
        total = users.ceilings.allowed_users(wanted["total"], allowed.get("vus"), stripe["width"] / CIRCLE)
        users.ceilings.until = self._start + allowed.get("duration", math.inf) / 1000
        is_same_share = stripe == before["stripe"] and deals == before["deals"]
        self._applied = {**wanted, "total": total, "deals": deals}
        if total < before["total"] or not is_same_share:
            lost = [k for k in users.running if k >= total or not holds(stripe, position_of(k, deals))]
            # A worker has quit, and the workers that are dealt its users start them without waiting.
            dealt = [k for k in [*lost, *users.moving] if position_of(k, deals) != position_of(k, before["deals"])]
            users.stop(dealt, 0)
            if not is_same_share and not users.lease.is_valid():
                # Other agents may have started these users already, so they cannot finish their tasks here.
                users.stop([*lost, *users.moving], 0)
            users.move([k for k in lost if k < total and k in users.running])
            users.stop([k for k in [*lost, *users.moving] if k >= total], self._timeout_seconds())
        users.lease.renew(self._lease_until)
        is_leased = users.lease.is_valid()
        if wanted["sinceMs"] != before["sinceMs"] or not is_same_share:
            users.has_ended.set()
        classes = self._mix.classes(total, wanted["layers"])
        # As in Locust 2, each ramp-up step also replaces the users that have raised StopUser.
        has_gaps = HAS_DISPATCHER and total > before["total"] and users.forget_ended()
        numbers = range(before["total"] if is_same_share and not has_gaps and not self._is_waiting else 0, total)
        new = [k for k in numbers if holds(stripe, position_of(k, deals)) and k not in users.running and classes[k]]
        self._runner.target_user_count = self._target_count(wanted["target"], len(users.running) + len(new))
        if "rate" in allowed:
            users.ceilings.limit_rate(allowed["rate"] * max(1, len(users.running) + len(new)) / max(1, total))
        held = {place for vus in wanted["held"] for place in vus} | {place_of(k, deals) for k in users.moving}
        free = [k for k in new if place_of(k, deals) not in held and holds(wanted["open"], position_of(k, deals))]
        free = free if is_leased else []
        self._is_waiting = len(free) < len(new)
        for count, k in enumerate(free, 1):
            if self._environment.host:
                classes[k].host = self._environment.host
            users.start(k, classes[k])
            if count % USERS_PER_TURN == 0:
                gevent.sleep(0.001)
        if wanted["spawned"] is None:
            self._runner.state = STATE_SPAWNING
        elif is_leased and wanted["spawned"] != self._spawned:
            self._spawned = wanted["spawned"]
            self._complete_spawning(total)

    def _report_holds(self) -> None:
        """Tells the agent which users still run here although they belong elsewhere, so that nobody starts them yet."""
        users, sent = self._users, {"sinceMs": 0, "vus": [[]]}
        while True:
            users.has_ended.wait()
            users.has_ended.clear()
            applied, is_ending = self._applied, self._ending.is_set()
            stripe, deals = applied["stripe"], applied["deals"]
            held = [k for k in users.ending.values() if is_ending or not holds(stripe, position_of(k, deals))]
            vus = [place_of(k, deals) for k in held]
            report = {"sinceMs": None if is_ending and not users.running else applied["sinceMs"], "vus": [vus]}
            if report != sent:
                pipe.send({"kind": "holds", **report})
                sent = report
            if self._is_waiting:
                self._changed.set()
            gevent.sleep(HOLDS_SECONDS)

    def _target_count(self, of_swarm: int, _own: int) -> int:
        return of_swarm

    def _complete_spawning(self, total: int) -> None:
        events = self._environment.events
        if self._settings["resetStats"]:
            self._send_batch(spawned=self._spawned)
        self._runner.target_user_classes_count = getattr(self._runner, "user_classes_count", {})
        hook = events.spawning_complete if hasattr(events, "spawning_complete") else events.hatch_complete
        # Fire the event in a new greenlet, so that a slow listener cannot delay starting or stopping users.
        self._runner.greenlet.spawn(hook.fire, user_count=total)

    def _tick_shape(self, shape: Any) -> None:
        shape.reset_time()
        shape.start_time -= time.monotonic() - self._start
        shape.runner = self._view.runner
        last = None
        try:
            while not self._ending.is_set() and (tick := shape.tick()) is not None:
                if (change := change_of(tick)) != last:
                    pipe.send({"kind": "target", **change})
                    last = change
                gevent.sleep(1.001 - (time.monotonic() - self._start) % 1)
        except Exception as error:
            self._results.exception(error, error.__traceback__)
            note_unhandled(error)
        self._quit()

    def _on_start(self, user_count: int, spawn_rate: float = 1, *_: Any, **options: Any) -> None:
        change = change_of((user_count, options.get("hatch_rate", spawn_rate), options.get("user_classes")))
        gevent.spawn(pipe.send, {"kind": "target", **change})

    def _quit(self) -> None:
        if not self._ending.is_set():
            gevent.spawn(pipe.send, {"kind": "quit"})
            self._stop_all(self._timeout_seconds())

    def _on_exit(self, _kind: Any, error: BaseException, _tb: Any = None) -> None:
        code = getattr(error, "code", 1)
        if code is not None and not isinstance(code, int):
            logger.error(code)
        self._environment.process_exit_code = code if isinstance(code, int) else int(code is not None)
        self._quit()

    def _on_quit(self) -> None:
        self._quit()
        # End the calling user now, unless the call comes from `on_stop` and the user is already ending.
        if self._runner.state != runners.STATE_CLEANUP and gevent.getcurrent() in self._runner.user_greenlets:
            self._users.leave()

    def _end(self) -> None:
        has_begun = self._runner.state != runners.STATE_INIT
        if has_begun:
            self._fire("test_stopping")
        self._runner.final_user_classes_count = getattr(self._runner, "user_classes_count", {})
        self._runner.state = runners.STATE_CLEANUP
        self._users.stop([*self._users.running, *self._users.moving], self._last_timeout_seconds)
        self._users.has_ended.set()
        self._users.join()
        self._runner.state = runners.STATE_STOPPED
        if self._own_state:
            self._own_state.end()
        try:
            self._close(has_begun)
        except SystemExit as error:
            self._on_exit(SystemExit, error)

    def _close(self, has_begun: bool) -> None:
        """Fires the final events, after all users have stopped."""
        if has_begun:
            self._fire("test_stop")
        if self._settings.get("quitting"):
            self._fire_quitting()

    def _fire_quitting(self) -> None:
        events = self._environment.events
        events.quitting.fire(environment=self._environment, reverse=True)
        if hasattr(events, "quit"):
            events.quit.fire(exit_code=self._exit_code())

    def _outcome(self) -> tuple[Any, bool]:
        """Returns the exit code that the file has set, and whether an exception was raised outside the users."""
        has_unhandled = bool(getattr(locust.log, "unhandled_greenlet_exception", False))
        return getattr(self._environment, "process_exit_code", None), has_unhandled

    def _exit_code(self) -> Any:
        environment = self._environment
        if environment.process_exit_code is not None:
            return environment.process_exit_code
        if self._runner.errors or self._runner.exceptions:
            return environment.parsed_options.exit_code_on_error
        return 2 if locust.log.unhandled_greenlet_exception else 0

    def _report(self) -> None:
        while not self._ended.wait(BATCH_SECONDS - (time.monotonic() - self._start) % BATCH_SECONDS + 0.001):
            self._send_batch()
            forget_old_seconds(self._environment.stats)

    def _send_batch(self, spawned: int | None = None, is_last: bool = False) -> None:
        now, busy = time.monotonic(), _busy_seconds()
        elapsed = now - self._batch_at
        # If this batch is late, count the delay as busy time. A blocking call uses no CPU, but holds up all users.
        busy_ms = 1000 * min(elapsed, max(busy - self._busy, elapsed - BATCH_SECONDS))
        self._batch_at, self._busy = now, busy
        code, has_unhandled = self._outcome()
        batch = {
            "kind": "batch",
            "atMs": 1000 * now,
            "elapsedMs": 1000 * elapsed,
            "busyMs": busy_ms if self._has_started else 0,
            "cpuSeconds": time.process_time(),
            "residentBytes": self._process.memory_info().rss,
            "hasStarted": self._has_started,
            "exitCode": int(code) if isinstance(code, int) else None,
            "hasUnhandled": has_unhandled,
            "spawned": spawned,
            "waiting": self._waiting.among(self._runner.user_greenlets),
            "heldBack": self._users.ceilings.take(is_last),
            "isLast": is_last,
        }
        batch.update(self._results.take(is_last))
        if spawned is not None:
            self._results.sightings.forget()
        pipe.send(batch)
