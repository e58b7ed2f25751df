"""Entry point of the process that runs an agent's share of the users. ../../messages.ts defines its messages."""

from __future__ import annotations

import faulthandler
import importlib.machinery
import importlib.util
import json
import logging
import os
import sys
from contextlib import contextmanager, suppress
from functools import partial
from operator import attrgetter
from pathlib import Path
from typing import Any, Iterator

from . import audit
from .loading import LoadError, describe, fire_init, hosts_of, import_locust, is_installed, load, start_opentelemetry
from .platforms import own_platform
from .uses import Uses

#: Each user needs a connection, and the usual limit is 1,024 open files.
WANTED_OPEN_FILES = 1_048_576


def _raise_open_files_limit() -> None:
    with suppress(ImportError, OSError, ValueError):
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard if hard > 0 else max(soft, WANTED_OPEN_FILES), hard))


def _compiled_in(folder: str) -> list[dict[str, Any]]:
    """Returns the descriptions of the run's compiled packages, which loader/packages.ts writes."""
    return [json.loads(file.read_bytes()) for file in sorted(Path(folder, ".compiled").glob("*"))]


def _unloadable(error: BaseException | None, folder: str) -> str | None:
    """Names the package with a compiled module that the system could not load, if that has led to `error`."""
    while error is not None:
        path = Path(error.path or "") if isinstance(error, ImportError) else Path()
        if path.suffix == ".so" and Path(folder) in path.parents:
            top = path.relative_to(folder).parts[0].split(".")[0]
            return next((each["title"] for each in _compiled_in(folder) if top in each["modules"]), None)
        error = error.__context__
    return None


def _check_compiled(folder: str) -> None:
    """Refuses compiled packages that were chosen for another agent."""
    packages = _compiled_in(folder)
    if not packages:
        return
    platform = own_platform()
    if unfit := [each for each in packages if not (platform and platform.runs(each["tags"]))]:
        names, own = ", ".join(each["title"] for each in unfit), platform.title if platform else "another Python"
        message = f"this agent has {own}, and cannot run {names} for {unfit[0]['tags'][0]}"
        raise LoadError(message, "Give all agents the same Python and architecture.")
    if os.statvfs(folder).f_flag & getattr(os, "ST_NOEXEC", 0):
        names = ", ".join(each["title"] for each in packages)
        message = (
            f"{Path(folder).parents[1]} is mounted with noexec, so set the agent's TMPDIR to a folder that can run"
        )
        raise LoadError(f"{message} {names}", "Or mount it with exec.")


def _add_packages(folder: str) -> list[str]:
    """Puts the user's packages before the agent's, and runs what `site` would. Returns a warning for each failure."""
    first = next((i for i, entry in enumerate(sys.path) if i > 0 and is_installed(entry)), len(sys.path))
    sys.path.insert(first, folder)
    warnings = []

    @contextmanager
    def trying(name: str) -> Iterator[None]:
        try:
            yield
        except (Exception, SystemExit) as error:
            warnings.append(f"{name} of your Python fails on this agent: {describe(error)}")

    # PEP 829 gives the order: all paths, then the imports of each .pth file without a .start file, then entry points.
    code = []
    for file in [*sorted(Path(folder).glob("[!.]*.pth")), *sorted(Path(folder).glob("[!.]*.start"))]:
        with trying(file.name):
            for line in map(str.strip, file.read_text("utf-8-sig").splitlines()):
                if not line or line.startswith("#"):
                    continue
                if file.suffix == ".start":
                    code.append((file.name, partial(_call_entry_point, line)))
                elif not line.startswith(("import ", "import\t")):
                    _add_path(os.path.abspath(os.path.join(folder, line)))
                elif not file.with_suffix(".start").exists():
                    code.append((file.name, partial(_run_import, folder, line)))
    for name, run in [*code, ("sitecustomize", partial(_run_module, folder, "sitecustomize"))]:
        with trying(name):
            run()
    return warnings


def _add_path(path: str) -> None:
    if os.path.exists(path) and path not in sys.path:
        sys.path.append(path)


def _run_import(sitedir: str, line: str) -> None:
    """The .pth files of namespace packages read the local variable `sitedir`."""
    exec(line)


def _call_entry_point(line: str) -> None:
    module, _, name = line.partition(":")
    if not name:
        raise ValueError(f"{line!r} does not have the form module:function")
    attrgetter(name)(importlib.import_module(module))()


def _run_module(folder: str, name: str) -> None:
    """Imports a module if `folder` has it, even if the agent's Python has imported its own under that name."""
    spec = importlib.machinery.PathFinder.find_spec(name, [folder])
    if spec and spec.loader:
        module = sys.modules[name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(module)


def _start_offline(folder: str) -> list[str]:
    """Adds the packages before Locust, whose libraries may prefer one of them. The allow-list only works afterwards."""
    _check_compiled(folder)
    is_starting = True

    def refuse(_event: str, _args: tuple[Any, ...]) -> None:
        if is_starting:
            raise PermissionError("a package may not use the network before Locust is imported")

    audit.listen(audit.SENDING, refuse)
    warnings = _add_packages(folder)
    import_locust()
    is_starting = False
    return warnings


def main(setup: dict[str, Any]) -> None:
    # If compiled code crashes, crash.ts finds its package in the traceback.
    faulthandler.enable(all_threads=False)
    _raise_open_files_limit()
    # If memory runs out, Linux should kill this process and not the agent.
    with suppress(OSError), open("/proc/self/oom_score_adj", "w") as file:
        file.write("1000")
    warnings = _start_offline(setup["packages"]) if os.path.isdir(setup.get("packages") or "") else []
    import_locust()
    uses = None if setup.get("root") is None else Uses(setup["root"])
    try:
        _run(setup, uses, warnings)
    except LoadError as error:
        if setup.get("packages") and (title := _unloadable(error, setup["packages"])):
            error.message += f"; {title} does not load on the agents' system, so give them an image with what it needs"
        elif uses and (paths := [path for path in uses.missed_elsewhere() if repr(path) in error.message]):
            error.message += f"; the agents lack {paths[-1]}, so name it by a relative path"
        elif uses and (names := uses.missed()):
            error.message += f"; the agents lack {names[-1]}, so send it with --include if you have it"
        error.message = "; ".join([error.message, *warnings])
        raise


def _run(setup: dict[str, Any], uses: Uses | None, warnings: list[str]) -> None:
    from .guard import Guard
    from .master_link import MasterLink
    from .results import Results
    from .runner import AgentRunner, capture_log
    from .sightings import Sightings
    from .worker_runner import AgentWorker

    results = Results(Sightings(setup["sightings"], setup["backendHeader"]))
    results.uses = uses
    if uses:
        uses.install()
    Guard(setup["guard"], lambda host: results.refused.add(host)).install()
    settings = setup["settings"]
    link = MasterLink(settings["master"], setup["zone"], setup["kept"]) if settings.get("master") else None
    loaded = load(settings, create_runner=link.create_runner) if link else load(settings)
    capture_log(loaded.environment.parsed_options, results)
    for text in warnings if setup["index"] == 0 else []:
        logging.warning(text)
    for name in setup["withheld"]:
        logging.warning("This agent's own %s may be a secret, so the file gets it only with --share-env.", name)
    if setup["backendHeader"]:
        results.watch_instances(loaded.environment.events)
    start_opentelemetry(loaded.environment.parsed_options)
    runner = AgentWorker(loaded, results, setup, link) if link else AgentRunner(loaded, results, setup)
    fire_init(loaded)
    runner.run(hosts_of(loaded))
