"""Imports locustfiles without starting a user, and describes them to loadswarm's loader."""

from __future__ import annotations

import os
import sys
from typing import Any

from . import loading, pipe
from .description import changed_options, describe, describe_option
from .project_files import ProjectFiles


def refuse_connections(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("socket.connect", "socket.sendto"):
        raise PermissionError("an uploaded locustfile may not use the network while it is imported")


def main(job: dict[str, Any]) -> None:
    project = ProjectFiles()
    if job["isOffline"]:
        sys.addaudithook(refuse_connections)
    locustfiles = [os.path.abspath(file) for file in job["settings"]["files"]]
    loaded = loading.load(job["settings"])
    seconds = loaded.environment.parsed_options.run_time
    duration_ms = None if seconds is None else round(1000 * seconds)
    inspection = describe(loaded.environment, loaded.own_actions, locustfiles, project, duration_ms)
    if loaded.configured is not None:
        inspection["configured"] = {
            "options": changed_options(loaded.actions, loaded.configured),
            "ownOptions": [describe_option(action, loaded.configured) for action in loaded.own_actions],
        }
    pipe.send(inspection)
