"""Runs Locust's own `main` for `loadswarm locust`, with the swarm in place of Locust's runner.

The installed Locust therefore reads the flags, variables and configuration files, prints the tables, writes the report
files and decides the exit code. This process never runs a user.
"""

from __future__ import annotations

import argparse
import copy
import logging
import os
import sys
import traceback
from typing import Any, NoReturn

from . import loading, pipe
from .csv_formula import protect_csv_files
from .description import changed_options, describe, describe_option
from .project_files import ProjectFiles

# These option values keep Locust's `main` from opening a port or forking a process.
WITHOUT_LOAD = {
    "headless": True,
    "headful": False,
    "autostart": False,
    "autoquit": -1,
    "master": False,
    "worker": False,
    "processes": None,
    "step_time": None,
    "otel": False,
}


def fail(error: dict[str, Any]) -> NoReturn:
    pipe.send({"kind": "failed", **error})
    sys.exit(1)


class GeventWithoutTimers:
    """Replaces gevent in Locust's `main` to disable its run-time timer. The swarm measures the run time itself."""

    def __getattr__(self, name: str) -> Any:
        import gevent

        return getattr(gevent, name)

    def spawn_later(self, *_arguments: Any) -> Any:
        return self.Greenlet()


class Command:
    def __init__(self, our_flags: dict[str, bool]) -> None:
        """`our_flags` maps each flag that loadswarm adds to whether the flag takes a value."""
        self._our_flags = our_flags
        self._locustfiles: list[str] = []
        self._actions: list[argparse.Action] = []
        self._own_actions: list[argparse.Action] = []
        self._given = argparse.Namespace()
        self._is_loaded = False
        self._runner: Any = None

    def run(self) -> None:
        import locust

        # This listener runs before plugins add their options, so plugin options are treated like the locustfile's.
        locust.events.init_command_line_parser.add_listener(self._watch_parser)
        import locust.env
        import locust.main

        main: Any = locust.main
        load_locustfile = main.load_locustfile

        def load(path: str) -> Any:
            self._locustfiles.append(os.path.abspath(path))
            return load_locustfile(path)

        main.load_locustfile = load
        protect_csv_files()
        main.gevent = GeventWithoutTimers()
        environment_class: Any = locust.env.Environment
        environment_class.create_local_runner = lambda environment: self._create_runner(environment)
        logging.getLogger(main.__name__).addFilter(self._explain)
        self._project = ProjectFiles()
        try:
            main.main()
        except Exception as error:
            if self._is_loaded:
                raise
            fail(loading.error_of(error).as_dict())

    def _explain(self, record: logging.LogRecord) -> bool:
        if record.getMessage().startswith("No User class found"):
            hint = "Define a class that inherits from HttpUser or User, and give it a @task."
            fail({"message": f"{os.path.relpath(self._locustfiles[0])} has no user class", "hint": hint})
        return True

    def _watch_parser(self, parser: Any, **_rest: Any) -> None:
        actions = list(parser._actions)
        parse_args = parser.parse_args

        def parse(args: list[str] | None = None, **keywords: Any) -> Any:
            options = parse_args(self._without_ours(parser) if args is None else args, **keywords)
            if self._is_loaded:
                return options
            self._given = copy.copy(options)
            self._actions = actions
            self._own_actions = parser._actions[len(actions) :]
            options.only_summary = options.only_summary or not (options.headless or options.print_stats)
            vars(options).update({dest: value for dest, value in WITHOUT_LOAD.items() if dest in options})
            return options

        parser.parse_args = parse

    def _without_ours(self, parser: Any) -> list[str]:
        """Returns the arguments without loadswarm's flags, except flags that the locustfile also defines."""
        kept = []
        words = iter(sys.argv[1:])
        for word in words:
            flag = word.split("=")[0]
            if flag not in self._our_flags or flag in parser._option_string_actions:
                kept.append(word)
            elif self._our_flags[flag] and flag == word:
                next(words, None)
        return kept

    def _create_runner(self, environment: Any) -> Any:
        from locust.runners import LocalRunner

        from .swarm_runner import Swarm

        # Set the defaults now: a load shape may read these options, and Locust's `main` sets them only later.
        options = environment.parsed_options
        options.num_users = 1 if options.num_users is None else options.num_users
        options.spawn_rate = getattr(options, "spawn_rate", None) or 1
        pipe.send(
            {
                "kind": "loaded",
                "options": changed_options(self._actions, self._given),
                "ownOptions": [describe_option(action, self._given) for action in self._own_actions],
                "inspection": describe(environment, self._own_actions, self._locustfiles, self._project),
            }
        )
        self._is_loaded = True
        resumed = pipe.receive()
        if resumed is None:
            os._exit(1)
        if resumed["master"] is not None:
            from .master import Master

            options.processes = getattr(self._given, "processes", None)
            swarm: Swarm = Master(environment, resumed["master"], [action.dest for action in self._own_actions])
        else:
            environment.runner = LocalRunner(environment)
            swarm = Swarm(environment.runner)
        if getattr(environment, "shape_class", None) is not None:
            environment.shape_class.runner = swarm.runner
        for name in () if resumed["firesEvents"] else ("init", "quitting", "quit"):
            if hasattr(environment.events, name):
                getattr(environment.events, name)._handlers.clear()
        swarm.follow(self._wait_for_csv)
        self._runner = swarm.runner
        return swarm.runner

    def is_of_errors(self, end: SystemExit) -> bool:
        """Returns whether Locust itself has exited for failed requests or exceptions, and not the locustfile."""
        runner = self._runner
        if runner is None or runner.environment.process_exit_code is not None:
            return False
        *_, (frame, _) = traceback.walk_tb(end.__traceback__)
        return frame.f_globals["__name__"] == "locust.main" and bool(runner.errors or runner.exceptions)

    def _wait_for_csv(self) -> None:
        """Waits for the next CSV write. Some Locust versions write only on a timer and would lose the last report."""
        import gevent
        from locust import stats

        writer = getattr(stats, "StatsCSVFileWriter", None)
        if self._given.csv_prefix and writer is not None and not hasattr(writer, "_write_data_rows"):
            gevent.sleep(stats.CSV_STATS_INTERVAL_SEC + 0.1)


def main(job: dict[str, Any]) -> None:
    sys.argv = ["locust", *job["argv"]]
    loading.import_locust()
    pipe.cooperate()
    command = Command(job["ourFlags"])
    try:
        command.run()
    except SystemExit as end:
        pipe.send({"kind": "exit", "code": loading.exit_code_of(end.code), "isOfErrors": command.is_of_errors(end)})
        raise
