"""Runs locustfiles for loadswarm. The package needs nothing but Locust, and works from Python 3.8 on."""

import importlib
import os


def start(module: str) -> None:
    """Passes the first message to the `main` of `module`. Tells the parent if the locustfile cannot be loaded."""
    from . import loading, pipe

    if (job := pipe.receive()) is None:
        return
    try:
        importlib.import_module(f".{module}", __name__).main(job)
    except loading.LoadError as error:
        pipe.send({"kind": "failed", **error.as_dict()})
        os._exit(1)
