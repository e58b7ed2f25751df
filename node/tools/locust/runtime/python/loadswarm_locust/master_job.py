"""Acts as Locust's master for `loadswarm run` and `publish`, which write their reports themselves."""

from __future__ import annotations

import os
from typing import Any

from . import loading, pipe


def main(job: dict[str, Any]) -> None:
    try:
        loading.import_locust()
        pipe.cooperate()
        from locust import log

        from .master import Master

        settings = job["settings"]
        log.setup_logging(settings["logLevel"], None)
        loaded = loading.load(settings, create_runner=lambda _environment: None)
        environment = loaded.environment
        pipe.send({"kind": "loaded"})
        resumed = pipe.receive()
        if resumed is None:
            os._exit(1)
        master = Master(environment, resumed["master"], [action.dest for action in loaded.own_actions])
        following = master.follow()
        loading.fire_init(loaded)
        following.join()
        environment.events.quitting.fire(environment=environment, reverse=True)
        code = environment.process_exit_code or 0
        if hasattr(environment.events, "quit"):
            environment.events.quit.fire(exit_code=code)
    except SystemExit as end:
        code = end.code
    pipe.send({"kind": "exit", "code": loading.exit_code_of(code)})
