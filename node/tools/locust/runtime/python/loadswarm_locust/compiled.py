"""Finds the files with which the user's compiled packages run on the agents: the installed ones, or a wheel's."""

from __future__ import annotations

import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Container, Iterable

from .installation import Package
from .platforms import Platform, accepts, own_markers
from .same_project import difference_of
from .wheels import NoWheelError, Wheels

#: A library may import a package only during the load, as SQLAlchemy does with a driver. So those that nothing has
#: imported travel too, up to this size. More would make a run wait for all the tools of a developer's environment.
MAX_UNIMPORTED_BYTES = 256 * 2**20
#: This many wheels are downloaded at once.
DOWNLOADS = 4
#: These packages need libraries of the system, such as libpq or those of a display, which the agents lack. Their makers
#: publish the same modules under another name in a wheel that needs none.
_SELF_CONTAINED = {
    "opencv-contrib-python": "opencv-contrib-python-headless",
    "opencv-python": "opencv-python-headless",
    "psycopg-c": "psycopg-binary",
    "psycopg2": "psycopg2-binary",
}


def _size_of(package: Package) -> int:
    return sum(map(os.path.getsize, package.files.values()))


def _smallest(packages: Iterable[Package], max_bytes: int) -> list[Package]:
    """Returns as many packages as have at most `max_bytes` together."""
    chosen = []
    for size, _, package in sorted((_size_of(each), each.name, each) for each in packages):
        max_bytes -= size
        if max_bytes >= 0:
            chosen.append(package)
    return chosen


class Compiled:
    def __init__(self, platform: Platform, wheels: Wheels, installed: Iterable[Package]) -> None:
        self._platform, self._wheels, self._installed = platform, wheels, list(installed)
        #: Maps each package that can travel to the one whose files are sent.
        self.found: dict[Package, Package] = {}
        #: Says why each of the others cannot.
        self.reasons: dict[Package, str] = {}

    def find(self, packages: set[Package], imported: set[Package], max_bytes: int) -> None:
        needed = _smallest(packages & imported, max_bytes)
        room = min(MAX_UNIMPORTED_BYTES, max_bytes - sum(map(_size_of, needed)))
        chosen = [*needed, *_smallest(packages - imported, room)]
        for package in packages.difference(chosen):
            size = f"has {_size_of(package) >> 20} MiB"
            self.reasons[package] = f"{size}, and those of a run may have {max_bytes >> 20} MiB together"
        with ThreadPoolExecutor(DOWNLOADS) as pool:
            list(pool.map(self._find_one, chosen))

    def _find_one(self, package: Package) -> None:
        try:
            if package.name in _SELF_CONTAINED and (other := self._self_contained(package)):
                self.found[package] = other
            elif self._fits(package):
                self.found[package] = package
            elif package.is_from_index:
                self.found[package] = self._of_same_project(package)
            else:
                # A package of that name on an index may be a stranger's.
                raise NoWheelError(f"is no wheel for {self._platform.title}, and was not installed from an index")
        except NoWheelError as error:
            self.reasons[package] = str(error)

    def _nearest(self, name: str, package: Package) -> Package:
        """Gets the wheel `name` in the version of `package`, or in a patch release that the other libraries accept."""
        # pydantic, for example, works with only one version of its core. The user's own project pins for other reasons.
        libraries = (each for each in self._installed if each.is_from_index)
        required = (each for library in libraries for each in library.requirements(None, self._platform.markers))
        limits = {each.specifier for each in required if each.name == package.name and "@" not in each.specifier}
        # An extra that is not in use may ask for quite another version.
        limits = {each for each in limits if each and accepts(each, package.version)}
        return self._wheels.nearest(name, package.version, limits, package.installer)

    def _of_same_project(self, package: Package) -> Package:
        wheel = self._nearest(package.name, package)
        if difference := difference_of(package, wheel):
            # The cache would hide the right wheel once the user has set the right index.
            self._wheels.forget(wheel)
            setting = "UV_DEFAULT_INDEX" if package.installer == "uv" else "PIP_INDEX_URL"
            raise NoWheelError(
                f"is not the project of that name on the configured index, whose wheel has other {difference} "
                f"(set {setting} to the index from which you installed it)"
            )
        return wheel

    def _self_contained(self, package: Package) -> Package | None:
        with suppress(NoWheelError):
            return self._nearest(_SELF_CONTAINED[package.name], package) if package.is_from_index else None
        return None

    def _of_release(self, name: str, package: Package) -> Package | None:
        """Gets the wheel `name` that was released together with `package`, if the index has it."""
        with suppress(NoWheelError):
            return self._wheels.get(name, f"=={package.version}", package.installer) if package.is_from_index else None
        return None

    def _fits(self, package: Package) -> bool:
        # Conda's builds use libraries that lie outside the package.
        if package.installer == "conda" or package.sources or not self._platform.runs(package.tags):
            return False
        here, there = own_markers(), self._platform.markers
        is_alike = all(here[key] == there[key] for key in ("sys_platform", "platform_machine", "python_version"))
        return is_alike or not _claims_any_system(package)

    def tags_of(self, package: Package) -> list[str]:
        """Returns the tags that an agent must run. Some wheels have their true tags only in the name of their file."""
        is_true = self._platform.runs(package.tags) and not _claims_any_system(package)
        return package.tags if is_true else [self._platform.best_tag]

    def further(self, package: Package, known: Container[str]) -> dict[Package, str | None]:
        """Gets what `package` requires only on the agents' platform. A package that was not got has a reason."""
        here = {each.name for each in package.requirements("", own_markers())}
        added: dict[str, tuple[Package, str | None]] = {}
        # Without one of these, psycopg looks for the system's libpq.
        if package.name == "psycopg" and not any(name in known for name in ("psycopg-binary", "psycopg-c")):
            if binary := self._of_release("psycopg-binary", package):
                added[binary.name] = binary, None
        waiting = [self.found.get(package, package)]
        for parent in waiting:
            for name, _, specifier in parent.requirements("", self._platform.markers):
                if name in known or name in here or name in added:
                    continue
                try:
                    # A requirement by URL could lead to source code, or past the user's index.
                    if "@" in specifier:
                        raise NoWheelError("is required by a URL")
                    waiting.append(self._wheels.get(name, specifier, package.installer))
                    added[name] = waiting[-1], None
                except NoWheelError as error:
                    added[name] = Package("", name.replace("-", "_")), f"is required by {parent.name} and {error}"
        return dict(added.values())


def _claims_any_system(package: Package) -> bool:
    return any(tag.endswith("-any") for tag in package.tags)
