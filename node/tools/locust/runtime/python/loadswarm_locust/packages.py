"""Lists the packages of an agent's Python, or compares those of the user's Python with such a list."""

from __future__ import annotations

import json
import os
import re
import site
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any, Iterable

from . import pipe
from .compiled import Compiled
from .installation import BINARY, Installation, Package
from .platforms import Platform, accepts, own_platform
from .wheels import Wheels

#: The list of an agent's packages has its Python's version under this name, which no package can have.
PYTHON = "(python)"
#: Under this name it has the names of Locust and of all that Locust needs, separated by spaces.
OF_LOCUST = "(locust)"
#: Under this name it has its `Platform` as JSON, if compiled packages can travel to it.
PLATFORM = "(platform)"
_VERSION = "{}.{}.{}".format(*sys.version_info)
#: A trial import that takes longer than this counts as failed.
PROBE_SECONDS = 30
_EXTENSION = re.compile(r"\.(cpython-[^.]+|abi3|cp\d+-\w+)\.(so|pyd)$")
_PROBE = """
import importlib, json, sys
job = json.load(sys.stdin)
def refuse(event, args):
    if event == "import" and (args[0] in job["hidden"] or args[1] in job["hidden"]):
        raise ModuleNotFoundError(f"No module named {args[0]!r}", name=args[0])
sys.addaudithook(refuse)
asked = set()
class Watcher:
    def find_spec(name, *_):
        asked.add(name)
sys.meta_path.insert(0, Watcher)
sys.path[:] = job["path"]
for name in job["names"]:
    importlib.import_module(name)
sys.exit(bool(job["tried"]) and asked.isdisjoint(job["tried"]))
"""


def can_import(
    names: Iterable[str], hidden: Iterable[str] = (), first: Iterable[str] = (), tried: Iterable[str] = ()
) -> bool:
    """Tries imports in a new process, which cannot load the modules or files `hidden` and looks in `first` first.

    If there are modules in `tried`, the imports must also have asked for one of them.
    """
    fields = {"names": [*names], "hidden": dict.fromkeys(hidden), "path": [*first, *sys.path], "tried": [*tried]}
    job = json.dumps(fields).encode()
    with suppress(subprocess.TimeoutExpired):
        command = [sys.executable, "-B", "-c", _PROBE]
        return subprocess.run(command, input=job, capture_output=True, timeout=PROBE_SECONDS).returncode == 0
    return False


def works_as_source(package: Package, named: set[str], loaded: set[str]) -> bool:
    """Tries a package without its compiled modules, which PyYAML, for example, has only for speed."""
    binaries = {name: path for name, path in package.files.items() if BINARY.search(name)}
    if not binaries or not all(map(_EXTENSION.search, binaries)):
        return False
    compiled = {_EXTENSION.sub("", name).replace("/", ".") for name in binaries}
    of_test = package.modules & {*named, *(name.rpartition(".")[0] for name in named)}
    used = of_test | ((package.modules & loaded) - compiled)
    outermost = {name for name in used or package.modules if name.rpartition(".")[0] not in package.modules}
    with tempfile.TemporaryDirectory() as folder:
        try:
            for name in package.files.keys() - binaries.keys():
                Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
                Path(folder, name).symlink_to(package.files[name])
        except OSError:
            return False
        # The top module of cryptography, for example, does not get as far as the compiled one, which proves nothing.
        attempts = [((outermost - compiled) | of_test, compiled), (used, set() if of_test else compiled)]
        return any(can_import(sorted(names), binaries.values(), [folder], tried) for names, tried in attempts if names)


def system_folders() -> set[str] | None:
    """Returns the folders of packages that a virtual environment shares with its system, or None outside of one."""
    if sys.prefix != sys.base_prefix:
        folders = {*site.getsitepackages([sys.base_prefix]), site.getusersitepackages()}
        return folders - set(site.getsitepackages([sys.prefix]))
    is_conda = os.path.isdir(os.path.join(sys.prefix, "conda-meta"))
    is_base = os.path.isdir(os.path.join(sys.prefix, "condabin"))
    return {site.getusersitepackages()} if is_conda and not is_base else None


def listing(here: Installation) -> dict[str, str]:
    versions = {name: package.version for name, package in here.by_name.items()}
    if platform := own_platform():
        versions[PLATFORM] = json.dumps(platform._asdict())
    return {**versions, PYTHON: _VERSION, OF_LOCUST: " ".join(sorted(each.name for each in here.of_locust()))}


def compare(job: dict[str, Any]) -> dict[str, Any]:
    """Describes each package that the agents lack, or have in another version (see loader/packages.ts)."""
    platform = Platform(**json.loads(job["ofAgents"][PLATFORM])) if PLATFORM in job["ofAgents"] else None
    here = Installation(job["path"], platform.markers if platform else None)
    named, loaded, shared = set(job["named"]), set(job["loaded"]), system_folders()
    # The .pth file of setuptools loads this module into every Python, even if the test does not use setuptools.
    owners = here.owners_of(loaded - {"_distutils_hack"})
    of_test = here.owners_of(named)
    locust = here.of_locust()
    # Of agents that cannot list their packages, it is only known that they have Locust.
    theirs = job["ofAgents"] or {PYTHON: _VERSION, **{each.name: each.version for each in locust}}
    reserved = {"locust", *theirs.get(OF_LOCUST, "").split(), *(each.name for each in locust if each.name in theirs)}
    reserved_modules = {module for each in locust if each.name in reserved for module in each.modules}
    present = {each for each in here.by_name.values() if each.name in theirs}
    same = {each for each in present if each.version == theirs[each.name]}
    fixed = same | {each for each in present if each.name in reserved}
    of_test = here.closure(of_test, ends=present)
    imported = here.closure(owners, ends=fixed) | of_test
    # pip is in nearly every environment, each time in another version, and an agent installs nothing.
    others = {each for each in here.by_name.values() if each.name != "pip" or each in of_test} - same
    in_environment = {each for each in others if shared is not None and each.root not in shared}
    # A compiled package that cannot travel costs a trial import, so it must be in use or be a plug-in.
    offered = {each for each in in_environment if not each.is_compiled or each.has_entry_points or each.has_start_file}
    wanted = here.closure(imported | offered, ends=fixed)
    suitable = {each for each in others if accepts(each.python, theirs[PYTHON])}
    compiled = None
    if platform:
        compiled = Compiled(platform, Wheels(platform, job["cache"]), here.by_name.values())
        candidates = {each for each in ((wanted | in_environment) & suitable) - fixed if each.is_compiled}
        candidates = {each for each in candidates if each.name not in reserved and not each.modules & reserved_modules}
        compiled.find(candidates, imported, job["maxCompiledBytes"])
    found, reasons = (compiled.found, compiled.reasons) if compiled else ({}, {})
    # The agents do not miss a package such as pywin32.
    foreign = here.of_other_platforms() if reasons else set()
    others -= {each for each in reasons.keys() - of_test if each.name in foreign}
    # pydantic, for example, works with only one version of its compiled core. So both are replaced, or neither.
    stuck = {each for each in others - locust if each.is_compiled and each not in found}
    kept = {each for each in present & others & wanted if each not in suitable or here.closure([each]) & stuck}
    kept |= here.closure(kept) & present & found.keys()

    def state_of(package: Package) -> str:
        if package.name in reserved:
            return "locust"
        if package in kept:
            return "kept"
        if package in found:
            return "sent"
        if package not in wanted:
            return "compiled" if package in in_environment and package not in present else "unwanted"
        if package.modules & reserved_modules:
            return "overlapping"
        if package not in suitable:
            return "unsuitable"
        return "compiled" if package.is_compiled and not works_as_source(package, named, loaded) else "sent"

    packages = sorted(others, key=lambda each: (each.name != "locust", each.name))
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        states = dict(zip(packages, pool.map(state_of, packages)))
    # A library may be unable to do without a package that it does not require, such as one of an extra.
    if lacking := {each for each in owners - of_test if states.get(each) in ("compiled", "unsuitable")}:
        names = sorted({each for name in named for each in (name, name.rpartition(".")[0])} & loaded)
        if not can_import(names, [module for each in lacking for module in each.modules]) and can_import(names):
            of_test |= lacking
    for parent in [each for each in packages if states[each] == "sent"] if compiled else []:
        assert compiled
        known = {"locust", *theirs, *here.by_name}
        for further, reason in compiled.further(parent, known).items():
            # Two packages may require the same one.
            package = next((each for each in states if each.name == further.name), further)
            states.setdefault(package, "compiled" if reason else "sent")
            if reason:
                reasons[package] = reason
            elif package.is_compiled:
                found[package] = package
            for group in (imported, of_test, owners):
                group.update([package] if parent in group else [])
    # The .pth file of setuptools only concerns the building of packages.
    at_start = here.owners_of(job["loadedAtStart"]) | {each for each in packages if each.has_start_file}
    at_start -= {here.by_name.get("setuptools")}

    def can_travel(name: str) -> bool:
        # An agent runs sitecustomize, which it must not do if another one hides it here, as Debian's does.
        return not BINARY.search(name) and (re.split(r"[./]", name)[0] != "sitecustomize" or "sitecustomize" in loaded)

    def files_of(package: Package) -> list[tuple[str, str]]:
        if package in found:
            return list(found[package].files.items())
        return [each for each in package.files.items() if can_travel(each[0])]

    described = [
        {
            "name": package.name,
            "version": package.version,
            "sentVersion": found.get(package, package).version,
            "state": state,
            "python": package.python,
            "isImported": package in imported,
            "isOfTest": package in of_test,
            "isLoaded": package in owners,
            "isPlugIn": package.has_entry_points or (package.has_start_file and package in at_start),
            "actsAtStart": package in at_start,
            "files": files_of(package) if state == "sent" else [],
            "tags": compiled.tags_of(found[package]) if compiled and package in found else None,
            "reason": reasons.get(package),
            "dataFiles": package.data_files if state == "sent" else [],
        }
        for package, state in states.items()
    ]
    own_folders = [root for root in job["path"] if shared is not None and root not in shared]
    python = "{}.{}".format(*sys.version_info)
    return {"packages": described, "looseFiles": here.loose_start_files(own_folders), "python": python}


def main(job: dict[str, Any]) -> None:
    if "ofAgents" not in job:
        return pipe.send({"installed": listing(Installation(sys.path))})
    sys.path += [entry for entry in job["path"] if entry not in sys.path]
    pipe.send(compare(job))
