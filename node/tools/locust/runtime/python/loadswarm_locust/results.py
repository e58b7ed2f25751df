"""Collects Locust's events and log records until they are sent to the agent in the next batch."""

from __future__ import annotations

import base64
import logging
import math
import traceback
from array import array
from collections import Counter
from typing import Any
from urllib.parse import unquote

from .loading import LoadError, describe, own_frames, shown_path
from .sightings import Sightings
from .stalls import Stalls
from .unanswered import ERROR, Answers, request_of, url_of
from .uses import Uses

#: Each batch of results carries at most this many log lines, and only counts the rest. The agent shows even fewer.
MAX_LOG_LINES = 500
MAX_TEXT_LENGTH = 8192

_LEVELS = ((logging.ERROR, "error"), (logging.WARNING, "warn"), (logging.INFO, "info"), (0, "debug"))


def _packed(values: array[float]) -> str:
    return base64.b64encode(values.tobytes()).decode()


def _is_unnamed(name: Any, url: Any) -> bool:
    """Returns whether Locust took the name from the URL. An old Locust passes no URL, so the name must show it."""
    if not isinstance(name, str) or not name.startswith(("/", "http://", "https://")):
        return False
    return unquote(str(url)).endswith(unquote(name)) if url else set(name).isdisjoint("[{<*")


class Results(logging.Handler):
    def __init__(self, sightings: Sightings) -> None:
        super().__init__()
        self.sightings = sightings
        self.stalls = Stalls()
        #: A stop can come at any moment, so a request that it cuts off is never overdue.
        self.is_stopped = False
        self._answers = Answers()
        #: None if the process works in the user's own folder.
        self.uses: Uses | None = None
        self._clear()

    def _clear(self) -> None:
        #: Each method, name, status and error maps to the bytes received, the times, `_is_unnamed`, the sightings,
        #: and whether the next of those may need details.
        self._requests: dict[tuple[Any, Any, int, str | None], list[Any]] = {}
        #: Each origin, value of the backend header, outcome and name maps to the response times.
        self._instances: dict[tuple[str, str, bool, str], array[float]] = {}
        self._exceptions: dict[tuple[str, str, str, str], list[Any]] = {}
        self._lines: list[dict[str, str]] = []
        self._left_out = 0
        self.refused: set[str] = set()
        self.started = 0
        self.interrupted = 0
        self.completed_ms = array("d")
        #: Counts the iterations by the name of their user's class, and by whether an exception ended them.
        self.classes: Counter[tuple[str, bool]] = Counter()

    def request(
        self,
        key: tuple[Any, Any, int, str | None],
        ms: Any,
        size: Any,
        url: Any = None,
        response: Any = None,
        start_time: Any = None,
        greenlet: Any = None,
    ) -> None:
        """`key` has the method, name, status and error. `greenlet` is the sender, if that is not the current one."""
        entry = self._requests.get(key)
        if entry is None:
            entry = self._requests[key] = [0, array("d"), _is_unnamed(key[1], url), [], True]
        entry[1].append(math.nan if ms is None else ms)
        entry[0] += size or 0
        sightings = self.sightings
        if key[3] is not None:
            entry[3].append(sighting := sightings.plain(ms, response, start_time, greenlet))
            if entry[4]:
                entry[4] = sightings.describe(sighting, key, url, response)
        if ms is not None and ms > sightings.slow_from_ms:
            sightings.add_slow(key, ms, url, response, sightings.plain(ms, response, start_time, greenlet))

    def watch_instances(self, events: Any) -> None:
        """Also records each request by a header of its response, which names the target's instance."""
        if not hasattr(events, "request"):
            raise LoadError("this Locust passes no responses on, which --backend-header needs", "Install Locust 2.")

        def on_request(response_time: Any, response: Any = None, exception: Any = None, **rest: Any) -> None:
            if (value := self.sightings.instance_of(response)) and response_time is not None:
                origin = "/".join(str(rest.get("url")).split("/", 3)[:3])
                key = (origin, value, bool(exception), str(rest.get("name")))
                self._instances.setdefault(key, array("d")).append(response_time)

        events.request.add_listener(on_request)

    def cut_off(self, greenlet: Any) -> None:
        """Records a timeout for a user that is being stopped, if the response to its request is overdue."""
        request = request_of(greenlet)
        if request is not None and not self.is_stopped and self._answers.is_overdue(request[2]):
            method, name, ms = request
            self.request((method, name, 0, ERROR), ms, 0, url_of(greenlet), greenlet=greenlet)

    def exception(self, exception: BaseException, tb: Any, **_: Any) -> None:
        if self.uses:
            self.uses.imports.on_exception(exception)
        frames = own_frames(tb)
        place = f"{shown_path(frames[-1].filename)}:{frames[-1].lineno}" if frames else ""
        function = frames[-1].name if frames else "locust"
        text = describe(exception)[:MAX_TEXT_LENGTH]
        key = function, text, place, "".join(traceback.format_tb(tb))
        self._exceptions.setdefault(key, []).append(self.sightings.plain())

    def emit(self, record: logging.LogRecord) -> None:
        if len(self._lines) >= MAX_LOG_LINES:
            self._left_out += 1
            return
        try:
            text = self.format(record)
        except Exception:
            self.handleError(record)
            return
        level = next(name for least, name in _LEVELS if record.levelno >= least)
        self.say(level, text)

    def say(self, level: str, text: str) -> None:
        self._lines.append({"level": level, "text": text.rstrip()[:MAX_TEXT_LENGTH]})

    def take(self, is_last: bool = False) -> dict[str, Any]:
        for (_, _, _, error), (_, times, *_) in self._requests.items():
            if error != ERROR:
                self._answers.add(times)
        batch = {
            "requests": [
                [str(method), str(name), status, error and error[:MAX_TEXT_LENGTH], size, _packed(times), *rest]
                for (method, name, status, error), (size, times, *rest, _) in self._requests.items()
            ],
            "instances": [[*key, _packed(times)] for key, times in self._instances.items()],
            "exceptions": [[*key, sightings] for key, sightings in self._exceptions.items()],
            "slowest": self.sightings.take_slowest(),
            "lines": self._lines,
            "leftOut": self._left_out,
            "refused": list(self.refused),
            "uses": self.uses.take(is_last) if self.uses else {},
            "started": self.started,
            "interrupted": self.interrupted,
            "completedMs": _packed(self.completed_ms),
            "classes": [[*key, count] for key, count in self.classes.items()],
            **self.stalls.take(),
        }
        self._clear()
        return batch
