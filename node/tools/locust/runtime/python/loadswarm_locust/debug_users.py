"""Implements `loadswarm debug`. It runs one user of each class for a few tasks, and returns their requests."""

from __future__ import annotations

import base64
import logging
from typing import Any

from . import loading, pipe


def _message(start: str, headers: Any, body: Any) -> dict[str, Any]:
    fields = [str(part) for field in (headers or {}).items() for part in field]
    content = body.encode() if isinstance(body, str) else body if isinstance(body, (bytes, bytearray)) else b""
    return {"start": start, "headers": fields, "body": base64.b64encode(content).decode()}


class Transcript:
    def __init__(self, environment: Any) -> None:
        self.entries: list[dict[str, Any]] = []
        events = environment.events
        for name in ("request",) if hasattr(events, "request") else ("request_success", "request_failure"):
            getattr(events, name).add_listener(self._on_request)
        events.user_error.add_listener(self.on_error)

    def _on_request(self, request_type: str, name: str, response_time: Any = None, **rest: Any) -> None:
        response, exception = rest.get("response"), rest.get("exception")
        request = getattr(response, "request", None)
        start = f"{request_type} {rest.get('url') or name}"
        if isinstance(getattr(request, "url", None), str):
            start = f"{request_type} {request.url}"  # type: ignore[union-attr]
        status = getattr(response, "status_code", None)
        self.entries.append(
            {
                "name": str(name),
                "ms": response_time,
                "request": _message(start, getattr(request, "headers", None), getattr(request, "body", None)),
                "response": _message(str(status), response.headers, response.content)
                if response is not None and status
                else None,
                "error": loading.describe(exception) if isinstance(exception, BaseException) else exception or None,
            }
        )

    def on_error(self, exception: BaseException, **_rest: Any) -> None:
        error = loading.error_of(exception)
        self.entries.append({"error": f"{error.file}:{error.line}: {loading.describe(exception)}"})


def _run_user(environment: Any, user_class: Any, tasks: int) -> None:
    import gevent.pool
    from locust import TaskSet
    from locust.exception import StopUser

    execute, left = TaskSet.execute_next_task, iter(range(tasks))

    def execute_next_task(task_set: Any) -> None:
        if next(left, None) is None:
            raise StopUser
        execute(task_set)

    TaskSet.execute_next_task, TaskSet._sleep = execute_next_task, lambda *_arguments: gevent.sleep(0)
    user_class.host = environment.host or user_class.host
    group = gevent.pool.Group()
    user_class(environment).start(group)
    group.join()
    TaskSet.execute_next_task = execute


def main(job: dict[str, Any]) -> None:
    loading.import_locust()
    from .guard import Guard

    Guard(job["guard"], lambda _host: None).install()
    loaded = loading.load(job["settings"])
    logging.basicConfig(level=job["settings"]["logLevel"], format="%(levelname)s %(name)s: %(message)s")
    environment = loaded.environment
    transcript = Transcript(environment)
    loading.fire_init(loaded)
    getattr(environment, "_filter_tasks_by_tags", lambda: None)()
    environment.events.test_start.fire(environment=environment)
    for user_class in environment.user_classes:
        transcript.entries.append({"user": user_class.__name__})
        try:
            _run_user(environment, user_class, job["tasks"])
        except Exception as error:
            transcript.on_error(error)
    environment.events.test_stop.fire(environment=environment)
    pipe.send({"entries": transcript.entries})
