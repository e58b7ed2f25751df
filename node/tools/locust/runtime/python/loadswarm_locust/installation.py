"""Reads what is installed in a Python: the distributions, their files and what they require."""

from __future__ import annotations

import csv
import os
import re
import sys
from contextlib import suppress
from functools import cached_property
from importlib import metadata
from pathlib import Path
from typing import Any, Container, Iterable, Iterator, Mapping, NamedTuple

from .imports import locations_of, top_of
from .loading import is_installed, is_own_file
from .platforms import applies

BINARY = re.compile(r"\.(so(\.[\d.]+)?|pyd|dylib|dll)$")
#: Python reads the files with these endings when it starts. PEP 829 has added the second.
_START_FILES = (".pth", ".start") if sys.version_info >= (3, 15) else (".pth",)
#: These files differ between two installations of one package, and direct_url.json may hold a password.
_OF_INSTALLATION = re.compile(r"-info/(RECORD|INSTALLER|REQUESTED|direct_url\.json|uv_\w+\.json)$|(^|/)__pycache__/")
#: A package installs these below Python's prefix for other programs, and does not read them.
_FOR_OTHER_PROGRAMS = re.compile(
    r"(bin|Scripts|include|man|docs?|share/(man|doc|licenses)|(share|etc)/jupyter)/|[^/]*$"
)
#: A folder of source code may hold these, which no build would put into a package.
_OF_CHECKOUT = re.compile(r"\..*|__pycache__|node_modules|venv|.*\.pyc")


def normalised(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def source_files(path: str) -> Iterator[str]:
    """Yields a module's file, or the files in a package's folder."""
    if os.path.isfile(path):
        yield path
    for folder, folders, names in os.walk(path):
        folders[:] = sorted(name for name in folders if not _OF_CHECKOUT.fullmatch(name))
        paths = (os.path.join(folder, name) for name in sorted(names) if not _OF_CHECKOUT.fullmatch(name))
        yield from filter(os.path.isfile, paths)


def _lines_of(path: str) -> list[str]:
    with suppress(OSError):
        return Path(path).read_text("utf-8-sig", "replace").splitlines()
    return []


def _modules_in(folder: str) -> list[str]:
    """Lists what can be imported from a project's folder. Any folder of `src` counts, as it may be a namespace."""
    entries = [each for each in Path(folder).iterdir() if each.stem.isidentifier() and each.name != "setup.py"]
    is_src = os.path.basename(folder) == "src"
    packages = [each.name for each in entries if each.is_dir() and (is_src or (each / "__init__.py").exists())]
    return [*packages, *(each.stem for each in entries if each.suffix == ".py")]


def _in_namespaces(folder: str, name: str) -> dict[str, str]:
    """Maps the packages in the namespaces of a project's folder to their names, such as `acme/shop`."""
    candidates = [*Path(folder).glob("*/*/__init__.py"), Path(folder, *name.split("-"), "__init__.py")]
    parts = {each.parent: each.parent.relative_to(folder).parts for each in candidates if os.path.isfile(each)}
    return {
        str(path): "/".join(names)
        for path, names in parts.items()
        if all(map(str.isidentifier, names)) and not os.path.exists(os.path.join(folder, names[0], "__init__.py"))
    }


def _files_below(root: str, name: str) -> Iterator[str]:
    path = Path(root, name)
    return (each.relative_to(root).as_posix() for each in [path, *path.rglob("*")] if each.is_file())


class Requirement(NamedTuple):
    name: str
    extra: str
    #: The versions that it allows, such as `>=1.2,<2`.
    specifier: str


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
    def _project_folders(self) -> list[str]:
        """Returns the folders outside any environment that its .pth files add to the path."""
        files = [os.path.join(self.root, name) for name in self.listed if name.endswith(".pth") and "/" not in name]
        paths = [os.path.abspath(os.path.join(self.root, line.rstrip())) for file in files for line in _lines_of(file)]
        return [path for path in paths if path != self.root and not is_installed(path) and os.path.isdir(path)]

    @cached_property
    def sources(self) -> dict[str, str]:
        """For an editable install, maps the file or folder of each outermost module to its name among the packages."""
        if self._distribution is None:
            return {}
        is_linked = self._entry.endswith(".egg-info") and not is_installed(self.root)
        if not (is_linked or self._project_folders or re.search(r'"editable":\s*true', self._text("direct_url.json"))):
            return {}
        found = (name for folder in self._project_folders for name in _modules_in(folder))
        tops = self._text("top_level.txt").split() or sorted({self.name.replace("-", "_"), *found})
        # Each build backend has its own way to redirect an import, so Python is asked where the import leads.
        paths = {path: top for top in tops for path in locations_of(top) if is_own_file(path) and os.path.exists(path)}
        # Python does not say what lies in a namespace, unless that is imported.
        inner = [_in_namespaces(folder, self.name) for folder in self._project_folders]
        for path, name in (each for mapping in [*inner, self._redirected()] for each in mapping.items()):
            if not any(Path(outer) in Path(path).parents for outer in paths):
                paths[path] = name
        return {path: top if os.path.isdir(path) else top + "".join(Path(path).suffixes) for path, top in paths.items()}

    def _redirected(self) -> dict[str, str]:
        """Maps the files and folders to which a finder of setuptools leads imports to their names."""
        finders = [sys.modules.get(name[:-3]) for name in self.listed if re.fullmatch(r"__editable__\w+\.py", name)]
        return {
            path: name.replace(".", "/")
            for finder in finders
            for name, base in getattr(finder, "MAPPING", {}).items()
            for path in filter(os.path.exists, (base, f"{base}.py"))
        }

    @cached_property
    def files(self) -> dict[str, str]:
        """Maps each name below the folder of packages to a path. Commands and Locust's modules are left out."""
        names = [
            name for name in self.listed if not name.startswith(("../", "/")) and not _OF_INSTALLATION.search(name)
        ]
        if ".start" not in _START_FILES:
            # An agent would run what this Python ignores.
            names = [name for name in names if "/" in name or not name.endswith(".start")]
        if self.sources:
            # The code takes the place of the files that lead to it.
            names = [name for name in names if name.startswith(f"{self._entry}/")]
        paths = {name: os.path.join(self.root, name) for name in names}
        for source, top in self.sources.items():
            paths.update((top + path[len(source) :].replace(os.sep, "/"), path) for path in source_files(source))
        return {
            name: paths[name]
            for name in sorted(paths)
            if top_of(name.replace("/", ".")) != "locust" and os.path.isfile(paths[name])
        }

    @property
    def data_files(self) -> list[str]:
        """Lists its data outside the folder of packages. Code finds that by `sys.prefix`, so it cannot travel."""
        names = (re.sub(r"^(\.\./)+", "", name) for name in self.listed if name.startswith("../"))
        return [name for name in names if not _FOR_OTHER_PROGRAMS.match(name)]

    @cached_property
    def modules(self) -> set[str]:
        names = [*self.listed, *(self.files if self.sources else [])]
        code = (name for name in names if name.endswith((".py", ".pyc", ".so", ".pyd")) and not name.startswith("../"))
        return {
            re.sub(r"(/__init__)?\.[^/]*$", "", name).replace("/", ".") for name in code if "__pycache__" not in name
        }

    @property
    def has_start_file(self) -> bool:
        return not self.sources and any(name.endswith(_START_FILES) and "/" not in name for name in self.listed)

    @property
    def has_entry_points(self) -> bool:
        """Returns whether a library may find it without an import. Commands do not count."""
        groups = re.findall(r"^\[(.+)\]", self._text("entry_points.txt"), re.MULTILINE)
        return any(not group.endswith("_scripts") for group in groups)

    @cached_property
    def tags(self) -> list[str]:
        return re.findall(r"^Tag: (\S+)", self._text("WHEEL"), re.MULTILINE)

    @cached_property
    def is_compiled(self) -> bool:
        return any(map(BINARY.search, self.files)) or not all(tag.endswith("-any") for tag in self.tags)

    @property
    def installer(self) -> str:
        return self._text("INSTALLER").strip()

    @property
    def is_from_index(self) -> bool:
        """Returns False if it came from a folder, a file or a URL. Conda's packages name the folder of their build."""
        is_direct = self._text("direct_url.json") and self.installer != "conda"
        return bool(self.version) and not is_direct and not self.sources

    @property
    def python(self) -> str:
        if any(name.endswith(".pyc") and name[:-1] not in self.files for name in self.files):
            return "=={}.{}.*".format(*sys.version_info)
        return str(self.fields.get("Requires-Python") or "")

    def requirements(self, extra: str | None, markers: Mapping[str, str]) -> Iterator[Requirement]:
        """Yields what it needs on a platform for one extra, or for all with None."""
        for line in self.fields and self._distribution.requires or []:
            text, _, marker = line.partition(";")
            extras = [normalised(each) for each in re.findall(r"""extra\s*==\s*["']([^"']+)""", marker)]
            match = re.match(r"\s*(\w[\w.-]*)\s*(?:\[([^\]]*)\])?(.*)", text)
            if match and extra in (None, *(extras or [""])) and applies(marker, markers):
                for each in ["", *(match[2] or "").split(",")]:
                    yield Requirement(normalised(match[1]), normalised(each.strip()), re.sub(r"[()\s]", "", match[3]))


class Installation:
    def __init__(self, path: Iterable[str], markers: Mapping[str, str] | None = None) -> None:
        """Requirements count if they apply to a platform with these `markers`. Without any, all count."""
        self._markers = markers or {}
        self.by_name: dict[str, Package] = {}
        self._linked: list[str] = []
        for root in filter(os.path.isdir, path):
            self._add(root)
        # `setup.py develop` leaves the metadata in the project.
        for root in filter(os.path.isdir, self._linked[:]):
            self._add(root)

    def _add(self, root: str) -> None:
        for entry in sorted(os.listdir(root)):
            if entry.endswith((".dist-info", ".egg-info")):
                package = Package(root, entry, metadata.Distribution.at(os.path.join(root, entry)))
                self.by_name.setdefault(package.name, package)
            elif entry.endswith(".egg-link"):
                self._linked += _lines_of(os.path.join(root, entry))[:1]

    @cached_property
    def _by_module(self) -> dict[str, list[Package]]:
        owners: dict[str, list[Package]] = {}
        for package in self.by_name.values():
            for module in package.modules:
                owners.setdefault(module, []).append(package)
        return owners

    def owners_of(self, names: Iterable[str]) -> set[Package]:
        owners: set[Package] = set()
        tops = set(map(top_of, self._by_module))
        for name in names:
            parts = name.split(".")
            if parts[0] not in tops:
                tops.add(parts[0])
                self._add_unlisted(parts[0])
            # Several distributions may share a namespace such as `google`, so the longest known name decides.
            prefixes = (".".join(parts[:length]) for length in range(len(parts), 0, -1))
            owners.update(next(filter(None, map(self._by_module.get, prefixes)), []))
        return owners

    def _add_unlisted(self, top: str) -> None:
        # These two set up the user's own Python.
        if top in ("_virtualenv", "sitecustomize"):
            return
        for path in filter(is_installed, locations_of(top)[:1]):
            self._by_module[top] = [self.by_name.setdefault(f"({top})", Package(*os.path.split(path)))]

    def of_locust(self) -> set[Package]:
        """Returns Locust and all that it needs."""
        return self.closure([self.by_name["locust"]] if "locust" in self.by_name else self.owners_of(["locust"]))

    def loose_start_files(self, roots: Iterable[str]) -> list[str]:
        """Lists the files in `roots` whose code Python runs when it starts, and which belong to no package."""
        listed = {os.path.join(each.root, name) for each in self.by_name.values() for name in each.listed}
        patterns = [*(f"*{ending}" for ending in _START_FILES), "sitecustomize.py"]
        paths = [path for root in roots for pattern in patterns for path in Path(root).glob(pattern)]
        return sorted(
            path.name
            for path in paths
            if str(path) not in listed and path.stem not in ("_virtualenv", "distutils-precedence")
            if path.suffix != ".pth" or any(line.startswith("import") for line in _lines_of(str(path)))
        )

    def of_other_platforms(self) -> set[str]:
        """Returns the names of the packages that others require, but not on the platform of the markers."""
        anywhere, here = (
            {each.name for package in self.by_name.values() for each in package.requirements(None, markers)}
            for markers in ({}, self._markers)
        )
        return anywhere - here

    def closure(self, packages: Iterable[Package], ends: Container[Package] = ()) -> set[Package]:
        """Returns the packages and all that they need, except Locust and what only `ends` need."""
        seen = {(each, "") for each in packages}
        waiting = list(seen)
        for package, extra in waiting:
            requirements = () if package in ends and not extra else package.requirements(extra, self._markers)
            for name, its_extra, _ in requirements:
                if name != "locust" and name in self.by_name and (self.by_name[name], its_extra) not in seen:
                    seen.add((self.by_name[name], its_extra))
                    waiting.append((self.by_name[name], its_extra))
        return {package for package, _ in seen}
