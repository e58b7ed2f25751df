"""Lists the packages of an agent's Python, or finds those of the user that a test needs and the agents lack."""

from __future__ import annotations

import csv
import json
import os
import re
import subprocess
import sys
import tempfile
from contextlib import suppress
from functools import cached_property
from importlib import metadata
from pathlib import Path
from typing import Any, Container, Iterable, Iterator

from . import pipe
from .imports import locations_of, top_of

#: The list of an agent's packages has its Python's version under this name, which no package can have.
PYTHON = "(python)"
_VERSION = "{}.{}.{}".format(*sys.version_info)
#: A trial import that takes longer than this counts as failed.
PROBE_SECONDS = 30
_BINARY = re.compile(r"\.(so(\.[\d.]+)?|pyd|dylib|dll)$")
_EXTENSION = re.compile(r"\.(cpython-[^.]+|abi3|cp\d+-\w+)\.(so|pyd)$")
#: These files differ between two installations of one package, and direct_url.json may hold a password.
_OF_INSTALLATION = re.compile(r"-info/(RECORD|INSTALLER|REQUESTED|direct_url\.json|uv_cache\.json)$|(^|/)__pycache__/")
_PROBE = """
import importlib, json, sys
job = json.load(sys.stdin)
def refuse(event, args):
    if event == "import" and (args[0] in job["hidden"] or args[1] in job["hidden"]):
        raise ModuleNotFoundError(f"No module named {args[0]!r}", name=args[0])
sys.addaudithook(refuse)
sys.path[:] = job["path"]
for name in job["names"]:
    importlib.import_module(name)
"""


def can_import(names: list[str], hidden: Iterable[str] = (), first: Iterable[str] = ()) -> bool:
    """Tries imports in a new process, which cannot load the modules or files `hidden` and looks in `first` first."""
    job = json.dumps({"names": names, "hidden": dict.fromkeys(hidden), "path": [*first, *sys.path]}).encode()
    with suppress(subprocess.TimeoutExpired):
        command = [sys.executable, "-B", "-c", _PROBE]
        return subprocess.run(command, input=job, capture_output=True, timeout=PROBE_SECONDS).returncode == 0
    return False


def normalised(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def accepts(specifiers: str, version: str) -> bool:
    """Returns whether a version of Python meets a package's Requires-Python."""
    have = [int(part) for part in re.findall(r"\d+", version)[:3]]
    for operator, text, star in re.findall(r"([<>=!~]+)\s*(\d+(?:\.\d+)*)(\.\*)?", specifiers):
        wanted = [int(part) for part in text.split(".")]
        full = (wanted + [0, 0])[:3]
        is_equal = have[: len(wanted)] == wanted if star else have == full
        is_compatible = have >= full and have[: len(wanted) - 1] == wanted[:-1]
        results = {"<": have < full, "<=": have <= full, ">": have > full, ">=": have >= full, "~=": is_compatible}
        if not {**results, "==": is_equal, "!=": not is_equal}.get(operator, True):
            return False
    return True


def _files_below(root: str, name: str) -> Iterator[str]:
    path = Path(root, name)
    return (each.relative_to(root).as_posix() for each in [path, *path.rglob("*")] if each.is_file())


class Package:
    """A distribution, or a module that somebody has copied among the installed ones."""

    def __init__(self, root: str, entry: str, distribution: Any = None) -> None:
        self.root, self._entry, self._distribution = root, entry, distribution
        self.name = normalised(re.split(r"[-.]" if distribution is None else r"-|\.egg-info", entry)[0])

    def _text(self, name: str) -> str:
        return str(self._distribution and self._distribution.read_text(name) or "")

    @cached_property
    def fields(self) -> Any:
        # A damaged installation may have left a folder without its metadata.
        with suppress(Exception):
            return self._distribution.metadata or {}
        return {}

    @property
    def version(self) -> str:
        return str(self.fields.get("Version") or "")

    @cached_property
    def listed(self) -> list[str]:
        if record := self._text("RECORD"):
            return [row[0] for row in csv.reader(record.splitlines()) if row]
        # Debian's packages and those of setup.py install have no RECORD.
        tops = self._text("top_level.txt").split() or [self.name.replace("-", "_")]
        entries = [self._entry, *tops, *(f"{top}.py" for top in tops)]
        return [name for entry in entries for name in _files_below(self.root, entry)]

    @cached_property
    def files(self) -> list[str]:
        """Leaves out what lies outside the folder of packages, such as commands, and anything of Locust itself."""
        names = {name for name in self.listed if not name.startswith(("../", "/", "locust/"))}
        return sorted(name for name in names if not _OF_INSTALLATION.search(name) and Path(self.root, name).is_file())

    @cached_property
    def modules(self) -> set[str]:
        code = (name for name in self.listed if name.endswith((".py", ".pyc", ".so", ".pyd")))
        return {
            re.sub(r"(/__init__)?\.[^/]*$", "", name).replace("/", ".") for name in code if "__pycache__" not in name
        }

    @cached_property
    def is_compiled(self) -> bool:
        tags = re.findall(r"^Tag: (\S+)", self._text("WHEEL"), re.MULTILINE)
        return any(map(_BINARY.search, self.files)) or not all(tag.endswith("-any") for tag in tags)

    @property
    def python(self) -> str:
        if any(name.endswith(".pyc") and name[:-1] not in self.files for name in self.files):
            return "=={}.{}.*".format(*sys.version_info)
        return str(self.fields.get("Requires-Python") or "")

    def requirements(self, extra: str, is_certain: bool) -> Iterator[tuple[str, str]]:
        """Yields each name and extra that it needs. With `is_certain`, those of only some platforms are left out."""
        for line in self.fields and self._distribution.requires or []:
            text, _, marker = line.partition(";")
            extras = [normalised(each) for each in re.findall(r"""extra\s*==\s*["']([^"']+)""", marker)]
            match = re.match(r"\s*([\w.-]+)\s*(?:\[([^\]]*)\])?", text)
            if match and extra in (extras or [""]) and not (is_certain and marker):
                yield from ((normalised(match[1]), normalised(e.strip())) for e in ["", *(match[2] or "").split(",")])

    def works_as_source(self, names: Iterable[str]) -> bool:
        """Tries to import `names` without the compiled modules, which PyYAML, for example, has only for speed."""
        binaries = [name for name in self.files if _BINARY.search(name)]
        wanted = [name for name in names if name in self.modules]
        if not wanted or not binaries or not all(map(_EXTENSION.search, binaries)):
            return False
        with tempfile.TemporaryDirectory() as folder:
            try:
                for name in set(self.files) - set(binaries):
                    Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
                    Path(folder, name).symlink_to(Path(self.root, name))
            except OSError:
                return False
            return can_import(wanted, [os.path.join(self.root, name) for name in binaries], [folder])


class Installation:
    def __init__(self, path: Iterable[str]) -> None:
        self.by_name: dict[str, Package] = {}
        for root in filter(os.path.isdir, path):
            for entry in sorted(os.listdir(root)):
                if entry.endswith((".dist-info", ".egg-info")):
                    package = Package(root, entry, metadata.Distribution.at(os.path.join(root, entry)))
                    self.by_name.setdefault(package.name, package)

    def owners_of(self, names: Iterable[str]) -> set[Package]:
        owners: set[Package] = set()
        for name in names:
            parts = name.split(".")
            # Several distributions may share a namespace such as `google`, so the longest known name decides.
            prefixes = (".".join(parts[:length]) for length in range(len(parts), 0, -1))
            found = ([each for each in self.by_name.values() if prefix in each.modules] for prefix in prefixes)
            owners.update(next((each for each in found if each), []) or self._unlisted(parts[0]))
        return owners

    def _unlisted(self, top: str) -> list[Package]:
        if any(top_of(module) == top for each in self.by_name.values() for module in each.modules):
            return []
        packages = [Package(*os.path.split(path)) for path in locations_of(top)[:1]]
        self.by_name.update((f"({each.name})", each) for each in packages)
        return packages

    def closure(
        self, packages: Iterable[Package], is_certain: bool = False, ends: Container[Package] = ()
    ) -> set[Package]:
        """Returns the packages and all that they need, except Locust and what only `ends` need."""
        seen = {(each, "") for each in packages}
        waiting = list(seen)
        for package, extra in waiting:
            for name, its_extra in () if package in ends and not extra else package.requirements(extra, is_certain):
                if name != "locust" and name in self.by_name and (self.by_name[name], its_extra) not in seen:
                    seen.add((self.by_name[name], its_extra))
                    waiting.append((self.by_name[name], its_extra))
        return {package for package, _ in seen}


def compare(job: dict[str, Any]) -> list[dict[str, Any]]:
    """Describes each package that the test needs, unless the agents have that version (see loader/packages.ts)."""
    here = Installation(job["path"])
    names = [*job["ofTest"], *job["ofLibraries"]]
    locust = here.owners_of(["locust"])
    of_locust = here.closure(locust, is_certain=True)
    # Of agents that cannot list their packages, it is only known that they have Locust.
    theirs = job["ofAgents"] or {PYTHON: _VERSION, **{each.name: each.version for each in of_locust}}
    present = {each for each in here.by_name.values() if each.name in theirs}
    fixed = {each for each in present if each in of_locust or each.version == theirs[each.name]}
    of_test = here.closure(here.owners_of(job["ofTest"]) - locust, ends=present)
    needed = here.closure(here.owners_of(names) - locust, ends=fixed) | of_test
    states = {}
    for package in sorted(needed - locust - fixed, key=lambda each: each.name):
        is_suitable = accepts(package.python, theirs[PYTHON])
        # pydantic, for example, works with only one version of its compiled core.
        is_tied = any(each.is_compiled for each in here.closure([package]) - of_locust)
        if package in present and (is_tied or not is_suitable):
            states[package] = "kept"
        elif package.is_compiled and not package.works_as_source(names):
            states[package] = "compiled"
        else:
            states[package] = "sent" if is_suitable else "unsuitable"
    # A library may be unable to do without a package that it does not require, such as one of an extra.
    lacking = {each for each, state in states.items() if state in ("compiled", "unsuitable")}
    if lacking - of_test:
        hidden = [module for each in lacking - of_test for module in each.modules]
        if not can_import(job["loadedByTest"], hidden) and can_import(job["loadedByTest"]):
            of_test |= lacking
    return [
        {
            "name": package.name,
            "version": package.version,
            "state": state,
            "python": package.python,
            "isOfTest": package in of_test,
            "isLoaded": any(top_of(module) in job["loaded"] for module in package.modules),
            "root": package.root,
            "files": [name for name in package.files if state == "sent" and not _BINARY.search(name)],
        }
        for package, state in states.items()
    ]


def main(job: dict[str, Any]) -> None:
    if "ofAgents" in job:
        sys.path += [entry for entry in job["path"] if entry not in sys.path]
        return pipe.send({"packages": compare(job)})
    versions = {name: package.version for name, package in Installation(sys.path).by_name.items()}
    pipe.send({"installed": {**versions, PYTHON: _VERSION}})
