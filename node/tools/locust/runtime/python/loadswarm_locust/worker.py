"""The process that runs an agent's share of the users. node/tools/locust/runtime/messages.ts defines what it is told."""

from __future__ import annotations

import gc
from contextlib import suppress

from . import pipe
from .loading import LoadError, fire_init, hosts_of, import_locust, load

#: Each user needs a connection, and the usual limit is 1,024 open files.
WANTED_OPEN_FILES = 1_048_576


def _raise_open_files_limit() -> None:
    with suppress(ImportError, OSError, ValueError):
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard if hard > 0 else max(soft, WANTED_OPEN_FILES), hard))


def main() -> None:
    setup = pipe.receive()
    _raise_open_files_limit()
    # If memory runs out, Linux should kill this process and not the agent.
    with suppress(OSError), open("/proc/self/oom_score_adj", "w") as file:
        file.write("1000")
    try:
        # Collecting garbage while hundreds of modules load would only delay the start.
        gc.disable()
        import_locust()
        gc.enable()
        from .guard import Guard
        from .results import Results
        from .runner import AgentRunner, capture_log

        results = Results()
        Guard(setup["guard"], lambda host: results.refused.add(host)).install()
        loaded = load(setup["settings"])
        capture_log(loaded.environment.parsed_options, results)
        runner = AgentRunner(loaded, results, setup)
        fire_init(loaded)
        runner.run(hosts_of(loaded))
    except LoadError as error:
        pipe.send({"kind": "failed", **error.as_dict()})
