"""The master of a locustfile that `run` or `publish` follows. Those commands write the reports themselves."""

from __future__ import annotations

import os

from . import loading, pipe


def main() -> None:
    job = pipe.receive()
    if job is None:
        return
    try:
        loading.import_locust()
        pipe.cooperate()
        from locust import log

        from .master import Master

        settings = job["settings"]
        log.setup_logging(settings["logLevel"], None)
        loaded = loading.load(settings, create_runner=lambda _environment: None)
        environment = loaded.environment
        pipe.send({"type": "loaded"})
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
    except loading.LoadError as error:
        pipe.send({"type": "error", "error": error.as_dict()})
        os._exit(1)
    except SystemExit as end:
        code = end.code
    pipe.send({"type": "exit", "code": loading.exit_code_of(code)})
