"""Loads locustfiles as the `locust` command does, and creates an environment with a runner."""

from __future__ import annotations

import argparse
import copy
import gc
import importlib.machinery
import importlib.util
import inspect
import os
import sys
import sysconfig
import traceback
import warnings
from contextlib import suppress
from dataclasses import dataclass
from types import ModuleType
from typing import Any, Callable

MIN_LOCUST_VERSION = (1, 1)
#: The garbage collector's threshold. A few dozen requests in flight exceed the default of 700 objects, so Python would
#: collect constantly. A higher value would leave cyclic garbage in memory for longer.
YOUNG_OBJECTS = 5000
#: Maps each key of a plan's `locust` to the fields of `parsed_options` that it sets.
_FIELDS = {
    "host": ["host"],
    "classes": ["user_classes"],
    "tags": ["tags"],
    "excludeTags": ["exclude_tags"],
    "users": ["num_users"],
    "spawnRate": ["spawn_rate", "hatch_rate"],
    "duration": ["run_time"],
    "stopTimeout": ["stop_timeout"],
    "resetStats": ["reset_stats"],
    "logLevel": ["loglevel"],
}
_FOREIGN = (sysconfig.get_path("stdlib"), os.path.dirname(__file__), "<", "src/gevent")


class LoadError(Exception):
    """An error that says why a locustfile cannot run, with a hint on how to fix that."""

    def __init__(self, message: str, hint: str, file: str | None = None, line: int | None = None) -> None:
        super().__init__(message)
        self.message, self.hint, self.file, self.line = message, hint, file, line

    def as_dict(self) -> dict[str, Any]:
        return {"message": self.message, "hint": self.hint, "file": self.file, "line": self.line}


@dataclass
class Loaded:
    environment: Any
    all_classes: dict[str, Any]
    #: The arguments that the files have added to the parser.
    own_actions: list[argparse.Action]
    #: Locust's own arguments.
    actions: list[argparse.Action]
    #: The options as Locust's configuration files and variables set them, if those were read.
    configured: argparse.Namespace | None


def import_locust() -> Any:
    """Imports Locust, which patches the standard library and must therefore come before the user's modules."""
    is_first = "locust" not in sys.modules
    if is_first:
        gc.disable()
    # Hide the warnings from importing Locust: the user cannot fix them, and every process would repeat them.
    show, warnings.showwarning = warnings.showwarning, lambda *_, **__: None
    try:
        import locust
    except Exception as error:
        is_missing = isinstance(error, ModuleNotFoundError) and error.name == "locust"
        problem = "has no Locust" if is_missing else f"cannot import Locust: {describe(error)}"
        hint = f"Run {sys.executable} -m pip install locust, or name another Python with --python."
        raise LoadError(f"the Python {sys.executable} {problem}", hint) from None
    finally:
        warnings.showwarning = show
        if is_first:
            # Exclude the hundreds of imported modules from garbage collection, which speeds up the start and the exit.
            gc.freeze()
            gc.set_threshold(YOUNG_OBJECTS)
            gc.enable()
    version = str(getattr(locust, "__version__", "0.0"))
    if tuple(int(part) for part in version.split(".")[:2] if part.isdigit()) < MIN_LOCUST_VERSION:
        raise LoadError(f"the Python {sys.executable} has Locust {version}", "Install Locust 1.1 or later.")
    return locust


def describe(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}" if str(error) else type(error).__name__


def exit_code_of(code: Any) -> int:
    """Returns the status of a process that has passed `code` to `sys.exit`."""
    return code % 256 if isinstance(code, int) else int(code is not None)


def is_installed(path: str) -> bool:
    return bool({"site-packages", "dist-packages"} & set(path.split(os.sep)))


def is_own_file(path: str) -> bool:
    """Returns True for the user's own files, as opposed to those of Python, installed packages or loadswarm."""
    return not path.startswith(_FOREIGN) and not is_installed(path)


def own_frames(tb: Any) -> list[traceback.FrameSummary]:
    frames = traceback.StackSummary.extract(traceback.walk_tb(tb), lookup_lines=False)
    return [one for one in frames if is_own_file(one.filename)]


def shown_path(path: str) -> str:
    relative = os.path.relpath(path)
    return path if relative.startswith(os.path.join(os.pardir, os.pardir)) else relative


def error_of(error: BaseException, path: str | None = None) -> LoadError:
    """Converts an exception from the user's code into a LoadError with the file and line."""
    if isinstance(error, LoadError):
        return error
    if isinstance(error, SyntaxError) and error.filename:
        hint = f"Correct the file. It is read by Python {sys.version.split()[0]}."
        if is_installed(error.filename):
            name = error.filename.rpartition("-packages" + os.sep)[2]
            message = f"the installed {name} is not for Python {sys.version.split()[0]}: {error.msg}"
            return LoadError(message, "Use a version of the package that supports this Python.")
        return LoadError(f"{type(error).__name__}: {error.msg}", hint, shown_path(error.filename), error.lineno)
    frames = own_frames(error.__traceback__)
    file, line = (shown_path(frames[-1].filename), frames[-1].lineno) if frames else (path, None)
    if isinstance(error, ModuleNotFoundError) and error.name:
        hint = f"Install it with {sys.executable} -m pip install, or add its folder to PYTHONPATH if it is your own."
        return LoadError(f"the Python {sys.executable} has no module {error.name}", hint, file, line)
    if isinstance(error, SystemExit):
        return LoadError(f"the file exits while it loads, with {error.code}", "See what it printed.", file, line)
    return LoadError(describe(error), "Correct the file. It fails under Locust in the same way.", file, line)


def _import_files(paths: list[str]) -> list[ModuleType]:
    sys.path.insert(0, os.getcwd())
    modules = []
    for path in map(os.path.abspath, paths):
        folder, name = os.path.split(os.path.splitext(path)[0])
        name = "locustfile" if name == "locust" else name
        loader = importlib.machinery.SourceFileLoader(name, path)
        # The stubs ask for the method `load_module`, which Python 3.15 has removed.
        spec = importlib.util.spec_from_file_location(name, path, loader=loader)  # type: ignore[arg-type,unused-ignore]
        assert spec is not None
        module = sys.modules[name] = importlib.util.module_from_spec(spec)
        sys.path.insert(0, folder)
        try:
            loader.exec_module(module)
        except (Exception, SystemExit) as error:
            raise error_of(error, shown_path(path)) from None
        modules.append(module)
    return modules


def load(
    settings: dict[str, Any],
    create_runner: Callable[[Any], object] = lambda environment: environment.create_local_runner(),
) -> Loaded:
    """Loads locustfiles. `settings` needs only the key `files`.

    If it has `given`, a list of the plan's keys, Locust's configuration files and variables decide all other settings.
    """
    locust = import_locust()
    sys.argv = ["locust"]
    sys.path[:0] = map(os.path.abspath, settings.get("pythonPath", []))
    modules = _import_files(settings["files"])
    try:
        loaded = _assemble(locust, settings, modules)
        create_runner(loaded.environment)
        return loaded
    except (Exception, SystemExit) as error:
        raise error_of(error) from None


def _assemble(locust: Any, settings: dict[str, Any], modules: list[ModuleType]) -> Loaded:
    from locust.env import Environment

    all_classes = _user_classes(locust, settings["files"], modules)
    reads_configuration = "given" in settings
    parser, own_actions = _parser(reads_configuration)
    # Locust's command imports locust-plugins by itself, so a test may use its options without naming it.
    unknown_dests = {_dest_of(name) for name in settings.get("options", {})} - {each.dest for each in parser._actions}
    if unknown_dests or (reads_configuration and _has_unknown_settings(parser, own_actions)):
        with suppress(ModuleNotFoundError):
            importlib.import_module("locust_plugins")
            parser, own_actions = _parser(reads_configuration)
    parsed, rest = _parsed(parser, own_actions, reads_configuration)
    if rest:
        message = f"Locust's configuration has {rest[0].split('=')[0]}, which is no option of Locust or the locustfile"
        raise LoadError(message, "Correct locust.conf or pyproject.toml. Locust refuses it too.")
    options = _options(copy.copy(parsed), parser._actions, own_actions, settings)
    chosen = options.user_classes or list(all_classes)
    if unknown := [name for name in chosen if name not in all_classes]:
        raise LoadError(f"there is no user class {', '.join(unknown)}", f"The classes are {', '.join(all_classes)}.")
    shapes = {name: value() for name, value in _members(modules) if _is_shape(locust, value)}
    arguments = {
        "user_classes": [all_classes[name] for name in dict.fromkeys(chosen)],
        "shape_class": next(iter(shapes.values()), None),
        "events": locust.events,
        "host": options.host,
        "reset_stats": options.reset_stats,
        "stop_timeout": options.stop_timeout,
        "tags": options.tags,
        "exclude_tags": options.exclude_tags,
        "parsed_options": options,
        "locustfile": os.path.basename(settings["files"][0]),
        "parsed_locustfiles": settings["files"],
        "available_user_classes": all_classes,
        "available_shape_classes": shapes,
        "available_user_tasks": {name: each.tasks for name, each in all_classes.items()},
        "profile": getattr(options, "profile", None),
    }
    known = inspect.signature(Environment).parameters
    if hasattr(Environment, "_filter_tasks_by_tags") and not hasattr(locust.events, "request_success"):
        # Let Locust read the tags from the options when the test starts, so an `init` listener can still change them.
        del arguments["tags"], arguments["exclude_tags"]
    environment = Environment(**{name: value for name, value in arguments.items() if name in known})
    for group in getattr(options, "config_users", None) or []:
        for config in group:
            environment.update_user_class(config)
    if getattr(options, "equal_weights", False):
        environment.assign_equal_weights()
    actions = [action for action in parser._actions if action not in own_actions]
    return Loaded(environment, all_classes, own_actions, actions, parsed if reads_configuration else None)


def _members(modules: list[ModuleType]) -> list[tuple[str, Any]]:
    return [(name, value) for module in modules for name, value in vars(module).items() if inspect.isclass(value)]


def _is_shape(locust: Any, value: Any) -> bool:
    base = getattr(locust, "LoadTestShape", None)
    return base is not None and value is not base and issubclass(value, base) and not getattr(value, "abstract", False)


def _user_classes(locust: Any, paths: list[str], modules: list[ModuleType]) -> dict[str, Any]:
    classes: dict[str, Any] = {}
    for name, value in _members(modules):
        if not issubclass(value, locust.User) or value.abstract:
            continue
        if name in classes and classes[name].__module__ != value.__module__:
            raise LoadError(f"two files define the user class {name}", "Rename one of them.")
        classes[name] = value
    has_tests = any(name.startswith(("test_", "Test")) for module in modules for name in vars(module))
    if not classes and has_tests and hasattr(locust.user.users, "PytestUser"):
        from locust.util.load_locustfile import load_locustfile_pytest

        for path in paths:
            classes.update(load_locustfile_pytest(path))
    if not classes:
        hint = "Define a class that extends HttpUser, FastHttpUser or User, and is not abstract."
        raise LoadError("the locustfile has no user class", hint, shown_path(paths[0]))
    return classes


def _parser(reads_configuration: bool) -> tuple[Any, list[argparse.Action]]:
    import locust
    from locust import argument_parser

    files: dict[str, Any] = {} if reads_configuration else {"default_config_files": []}
    parser = argument_parser.get_empty_argument_parser(**files)
    argument_parser.setup_parser_arguments(parser)
    count = len(parser._actions)
    locust.events.init_command_line_parser.fire(parser=parser)
    return parser, parser._actions[count:]


def _has_unknown_settings(parser: Any, own_actions: list[argparse.Action]) -> bool:
    known = {"LOCUST_USER_CLASSES", *(getattr(action, "env_var", None) for action in parser._actions)}
    has_variable = any(name.startswith("LOCUST_") and name not in known for name in os.environ)
    return has_variable or bool(_parsed(parser, own_actions, True)[1])


def _parsed(parser: Any, own_actions: list[argparse.Action], reads_configuration: bool) -> tuple[Any, list[str]]:
    """Returns the options, and the settings that the parser does not know."""

    def refuse(message: str) -> None:
        raise LoadError(
            f"Locust cannot read its settings: {message}", "Correct its configuration or LOCUST_ variables."
        )

    required = [action for action in own_actions if action.required]
    for action in required:
        action.required = False
    names = {getattr(action, "env_var", None) for action in (parser._actions if reads_configuration else own_actions)}
    parser.error = refuse
    parsed: tuple[Any, list[str]] = parser.parse_known_args(
        [], env_vars={name: value for name, value in os.environ.items() if name in names}
    )
    for action in required:
        action.required = True
    return parsed


def in_seconds(action: argparse.Action, value: Any) -> Any:
    """Converts the value of an option that is a time, which some versions of Locust leave as text."""
    from locust.util.timespan import parse_timespan

    if action.dest not in ("run_time", "stop_timeout", "step_time") or not isinstance(value, str):
        return value
    try:
        return parse_timespan(value)
    except ValueError:
        message = f"{max(action.option_strings, key=len)} {value} is not a time"
        raise LoadError(message, "Write a time such as 20, 20s, 3m or 1h20m.") from None


def _options(
    options: Any, actions: list[argparse.Action], own_actions: list[argparse.Action], settings: dict[str, Any]
) -> Any:
    """Puts the settings into the parsed options."""
    open_fields = {name for key in _FIELDS.keys() - settings.get("given", _FIELDS) for name in _FIELDS[key]}
    configured = {
        action.dest: in_seconds(action, value)
        for action in actions
        if action.dest in open_fields and (value := getattr(options, action.dest, None))
    }
    duration_ms = settings.get("durationMs")
    vars(options).update(
        locustfile=",".join(settings["files"]),
        host=settings.get("host"),
        user_classes=list(settings.get("classes", [])),
        tags=settings.get("tags") or None,
        exclude_tags=settings.get("excludeTags") or None,
        num_users=settings.get("users", 1),
        spawn_rate=float(settings.get("spawnRate", 1)),
        hatch_rate=float(settings.get("spawnRate", 1)),
        run_time=None if duration_ms is None else _seconds(duration_ms),
        stop_timeout=_seconds(settings.get("stopTimeoutMs", 0)),
        reset_stats=settings.get("resetStats", False),
        loglevel=settings.get("logLevel", "INFO"),
        headless=True,
    )
    vars(options).update(configured)
    by_name = {action.dest: action for action in own_actions}
    for written, value in settings.get("options", {}).items():
        name = _dest_of(written)
        if not hasattr(options, name):
            hint = f"Its options are {', '.join(by_name)}." if by_name else "It adds none to the parser."
            raise LoadError(f"the locustfile has no option {written}", hint)
        setattr(options, name, _converted(by_name[name], value) if name in by_name else value)
    return options


def _dest_of(option: str) -> str:
    return option.lstrip("-").replace("-", "_")


def _seconds(ms: float) -> float:
    return int(ms // 1000) if ms % 1000 == 0 else ms / 1000


def _converted(action: argparse.Action, value: Any) -> Any:
    """Converts an option's value as the parser would, because paths, dates and enums arrive as JSON strings."""
    if isinstance(value, list) and (action.nargs is not None or isinstance(action, argparse._AppendAction)):
        return [_converted(action, each) for each in value]
    if not callable(action.type) or not (isinstance(value, str) or (action.type is float and value is not None)):
        return value
    try:
        return action.type(value)
    except (ValueError, TypeError, argparse.ArgumentTypeError) as error:
        raise LoadError(f"the option {action.dest} cannot be {value!r}: {error}", "Give it another value.") from None


def start_opentelemetry(options: Any) -> None:
    """Sets up `--otel` as Locust's `main` does. If a package is missing, Locust logs an error and continues."""
    if getattr(options, "otel", False):
        from locust.opentelemetry import setup_opentelemetry

        given = (options.locustfile, getattr(options, "profile", None))
        setup_opentelemetry(*given[: len(inspect.signature(setup_opentelemetry).parameters)])


def fire_init(loaded: Loaded) -> None:
    environment = loaded.environment
    # Call the listeners directly to catch their errors. Locust's `fire` would only log them and then exit.
    for listener in list(environment.events.init._handlers):
        try:
            listener(environment=environment, runner=environment.runner, web_ui=None)
        except (Exception, SystemExit) as error:
            raise error_of(error) from None


def hosts_of(loaded: Loaded) -> list[str]:
    """Returns the hosts of the classes that run. Raises a LoadError if an HTTP user has none."""
    from locust import HttpUser
    from locust.contrib.fasthttp import FastHttpUser

    environment = loaded.environment
    if environment.host:
        return [str(environment.host)]
    for each in environment.user_classes:
        # A class that overrides `__init__` may set its host there.
        if not each.host and each.__init__ in (HttpUser.__init__, FastHttpUser.__init__):
            hint = "Pass --host, set target in the plan, or give the class the attribute host."
            raise LoadError(f"the user class {each.__name__} has no host", hint)
    return sorted({each.host for each in environment.user_classes if isinstance(each.host, str) and each.host})
