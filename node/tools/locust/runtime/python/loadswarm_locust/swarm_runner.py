"""Copies the swarm's statistics into the Locust runner of the CLI command's process, which runs no users itself."""

from __future__ import annotations

import ast
import logging
import os
import re
import sys
import time
from collections import defaultdict
from typing import Any, Callable

import gevent
from gevent.event import Event
from locust import log, runners, stats
from locust.exception import CatchResponseError

from . import pipe
from .bounded_stats import forget_old_seconds

LEVELS = {"debug": logging.DEBUG, "warn": logging.WARNING, "error": logging.ERROR}


class Failure(Exception):
    """Represents an exception from a worker, given only its `repr`. Locust 1.1 writes `message` to the CSV file."""

    def __init__(self, text: str, message: str) -> None:
        super().__init__(message)
        self._text = text

    def __repr__(self) -> str:
        return self._text


def error_of(text: str) -> Exception | str:
    """Rebuilds an exception from its `repr`, because Locust's reports show strings and exceptions differently."""
    call = re.fullmatch(r"""(\w+)\(('.*'|".*")\)""", text, re.DOTALL)
    try:
        message = ast.literal_eval(call[2]) if call else None
    except (SyntaxError, ValueError):
        message = None
    if call is None or not isinstance(message, str):
        return text
    return CatchResponseError(message) if call[1] == "CatchResponseError" else Failure(text, message)


def fill(all_stats: Any, entries: list[dict[str, Any]], since: float | None, now: float) -> None:
    """Sets Locust's statistics to the swarm's totals. If `since` is given, also updates the per-second rates."""
    seconds = range(0) if since is None else range(min(int(since), int(now) - 1), int(now))
    for entry in entries:
        target = all_stats.get(entry["name"], entry["method"])
        target.start_time = all_stats.total.start_time
        _fill_entry(target, [entry], seconds, now)
    _fill_entry(all_stats.total, entries, seconds, now)
    forget_old_seconds(all_stats)


def _fill_entry(target: Any, entries: list[dict[str, Any]], seconds: range, now: float) -> None:
    requests = sum(entry["requests"] for entry in entries)
    failures = sum(entry["failures"] for entry in entries)
    if requests != target.num_requests:
        if target.use_response_times_cache:
            target._cache_response_times(int(time.time()) - 1)
        target.last_request_timestamp = now
    _spread(target.num_reqs_per_sec, requests - target.num_requests, seconds)
    _spread(target.num_fail_per_sec, failures - target.num_failures, seconds)
    target.num_requests = requests
    target.num_failures = failures
    target.total_response_time = sum(entry["totalMs"] for entry in entries)
    target.total_content_length = sum(entry["bytes"] for entry in entries)
    timed = [entry for entry in entries if entry["times"]]
    target.min_response_time = min((entry["minMs"] for entry in timed), default=None)
    target.max_response_time = max((entry["maxMs"] for entry in timed), default=0)
    target.response_times.clear()
    for time_ms, count in (bucket for entry in timed for bucket in entry["times"]):
        target.response_times[time_ms] = target.response_times.get(time_ms, 0) + count
    target.num_none_requests = requests - sum(target.response_times.values())


def _spread(per_second: dict[int, int], count: int, seconds: range) -> None:
    """Spreads `count` new requests or failures evenly over the seconds since the last report."""
    for index, second in enumerate(seconds):
        if (share := (count + index) // len(seconds)) > 0:
            per_second[second] = per_second.get(second, 0) + share


def serialised(all_stats: Any) -> dict[str, Any]:
    """Leaves out the counts of each second, which would make the message grow with the length of the run."""
    entries = [all_stats.total, *all_stats.entries.values()]
    return {
        "entries": [{**each.serialize(), "num_reqs_per_sec": {}, "num_fail_per_sec": {}} for each in entries],
        "errors": [[each.method, each.name, str(each.error), each.occurrences] for each in all_stats.errors.values()],
    }


def unserialised(data: dict[str, Any]) -> Any:
    all_stats = stats.RequestStats()
    for index, entry in enumerate(data["entries"]):
        target = all_stats.get(entry["name"], entry["method"]) if index else all_stats.total
        vars(target).update(entry, response_times=defaultdict(int, entry["response_times"]))
        vars(target).update(num_reqs_per_sec=defaultdict(int), num_fail_per_sec=defaultdict(int))
    for method, name, error, count in data["errors"]:
        all_stats.errors[stats.StatsError.create_key(method, name, error)] = stats.StatsError(
            method, name, error, count
        )
    return all_stats


class Swarm:
    def __init__(self, runner: Any) -> None:
        self.runner, self.stats, self.environment = runner, runner.stats, runner.environment
        self.user_count = 0
        #: This is true once the statistics are the final ones of a run.
        self.is_complete = False
        self._is_over = False
        self._updated_at = time.time()
        self._reported_code = 0
        self._code_on_error: int | None = None
        # Locust calls the listeners of `quitting` in reverse order, so this one comes last.
        self.environment.events.quitting._handlers.insert(0, self._keep_exit_code)
        type(runner).user_count = property(lambda _runner: self.user_count)
        # Disable Locust's ramp and load shape, as the plan handles both. `main` still waits on `shape_greenlet`.
        runner.start = lambda *_, **__: None
        runner.start_shape = lambda: setattr(runner, "shape_greenlet", runner.greenlet.spawn(Event().wait))
        runner.stop = runner.quit = lambda *_, **__: self.stop()

    def _keep_exit_code(self, **_: Any) -> None:
        """A code that a worker has set holds, because the same listener may find nothing to judge on the master."""
        if self._reported_code and not self.environment.process_exit_code:
            self.environment.process_exit_code = self._reported_code

    def stop(self) -> None:
        """Asks the swarm to stop. A listener in the locustfile may call this, for example on too many failures."""
        if not self._is_over:
            pipe.send({"kind": "stop"})

    def follow(self, before_end: Callable[[], None] = lambda: None) -> Any:
        """Starts a greenlet that handles the CLI's messages and finally lets Locust's `main` write its reports."""
        greenlet = gevent.spawn(self._follow, before_end)
        greenlet.link_exception(lambda _greenlet: os._exit(2))
        return greenlet

    def _follow(self, before_end: Callable[[], None]) -> None:
        while (message := pipe.receive()) is not None and message["type"] != "end":
            if message["type"] == "run":
                self.begin_run()
            elif message["type"] == "report":
                self.update(message)
            elif message["type"] == "letter":
                self.take(message)
            elif message["type"] == "ended":
                self.is_complete = True
                self.end_run()
            elif "stream" in message:
                print(message["text"], file=getattr(sys, message["stream"]))
            else:
                logging.getLogger(message["agent"]).log(LEVELS.get(message["level"], logging.INFO), message["text"])
        if message is None:
            os._exit(1)
        before_end()
        self._is_over = True
        self.runner.greenlet.kill(block=False)

    def begin_run(self) -> None:
        self.stats.clear_all()
        self.runner.exceptions = {}
        self.is_complete = False

    def end_run(self) -> None:
        """Called when a run has ended. Only the `Master` subclass does anything here."""

    def take(self, letter: dict[str, Any]) -> None:
        """Handles a message from a worker. Only the `Master` subclass receives such messages."""

    def set_state(self, is_running: bool) -> None:
        self.runner.state = runners.STATE_RUNNING if is_running else runners.STATE_STOPPED

    def update(self, report: dict[str, Any]) -> None:
        """Applies the run's totals so far. Locust's own code derives the current rates and percentiles from them."""
        if self.stats.total.num_requests == 0:
            self.stats.total.start_time = self._updated_at = report["startedAt"]
        now = report["startedAt"] + report["durationSeconds"]
        self.set_state(report["isRunning"])
        self.user_count = report["users"]
        self.runner.final_user_classes_count = self._shares(report["peakUsers"])
        fill(self.stats, report["entries"], self._updated_at, now)
        self._updated_at = now
        self._reported_code = report.get("exitCode", 0)
        if "exitCode" in report:
            self.environment.process_exit_code = report["exitCode"]
        if report.get("hasUnhandled"):
            log.unhandled_greenlet_exception = True
        self._set_code_on_error(report["isCleanAfterWarmUp"])
        for error in report["errors"]:
            self._count_error(error, now)
        self.runner.exceptions = {}
        for each in report["exceptions"]:
            # Strip the type and location from the message and keep one row per traceback, as Locust does.
            message = re.sub(r"^\w+(: |(?= \(|$))| \([^()]+:\d+\)$", "", each["reason"])
            row = {"count": 0, "msg": message, "traceback": each["sample"], "nodes": {"local"}}
            self.runner.exceptions.setdefault(hash(each["sample"]), row)["count"] += each["count"]

    def _set_code_on_error(self, is_clean_after_warm_up: bool) -> None:
        """Locust's reports keep the warm-up's errors, so it must be told the code that it would give without them."""
        options = self.environment.parsed_options
        if is_clean_after_warm_up:
            if self._code_on_error is None:
                self._code_on_error = options.exit_code_on_error
            options.exit_code_on_error = 2 if getattr(log, "unhandled_greenlet_exception", False) else 0
        elif self._code_on_error is not None:
            options.exit_code_on_error = self._code_on_error

    def _shares(self, users: int) -> dict[str, float]:
        """Returns the user count of each class, from which Locust's HTML report draws the task ratios."""
        fixed = {user: getattr(user, "fixed_count", 0) for user in self.environment.user_classes}
        weights = sum(user.weight for user, count in fixed.items() if not count) or 1
        rest = max(0, users - sum(fixed.values()))
        return {user.__name__: count or rest * user.weight / weights for user, count in fixed.items()}

    def _count_error(self, error: dict[str, Any], now: float) -> None:
        key = stats.StatsError.create_key(error["method"], error["name"], error["error"])
        if key not in self.stats.errors:
            self.stats.errors[key] = stats.StatsError(error["method"], error["name"], error_of(error["error"]))
        entry = self.stats.errors[key]
        if error["count"] != entry.occurrences:
            entry.occurrences = error["count"]
            entry.first_seen = getattr(entry, "first_seen", None) or now
            entry.last_seen = now
