"""Describes the Python and the system of an agent, and says which wheels and requirements are meant for them."""

from __future__ import annotations

import os
import platform
import re
import sys
import sysconfig
from contextlib import suppress
from typing import Iterable, Mapping, NamedTuple

#: Wheels for these versions of glibc 2 may still have the names from before PEP 600.
_OLD_NAMES = {17: "manylinux2014", 12: "manylinux2010", 5: "manylinux1"}
_OPERAND = r"""("[^"]*"|'[^']*'|[a-z_.]+)"""
_COMPARISON = re.compile(rf"{_OPERAND}\s*([<>=!~]+|(?<![a-z_])(?:not\s+)?in(?![a-z_]))\s*{_OPERAND}")
_MIRRORED = {"<": ">", "<=": ">=", ">": "<", ">=": "<="}


class Platform(NamedTuple):
    #: The tag of CPython's binary interface, such as `cp313`.
    abi: str
    #: The platform tags of the wheels that run here, the best first. `linux_x86_64` is not among them, because such a
    #: wheel needs the libraries of the machine that built it.
    systems: list[str]
    #: The values of the environment markers of PEP 508.
    markers: dict[str, str]

    @property
    def title(self) -> str:
        return f"Python {self.markers['python_version']} on {self.systems[0]}"

    @property
    def best_tag(self) -> str:
        return f"{self.abi.rstrip('t')}-{self.abi}-{self.systems[0]}"

    def runs(self, tags: Iterable[str]) -> bool:
        """Returns whether a wheel with these tags, such as `cp39-abi3-manylinux2014_x86_64`, runs here."""
        minors = range(int(self.markers["python_version"].split(".")[1]) + 1)
        own = f"cp3{minors[-1]}"
        pairs = {(own, self.abi), (own, "none"), ("py3", "none"), *((f"py3{minor}", "none") for minor in minors)}
        # A Python without the global interpreter lock has no stable interface.
        pairs |= {(f"cp3{minor}", "abi3") for minor in minors if own == self.abi}
        parts = [[part.split(".") for part in tag.split("-")] for tag in tags if tag.count("-") == 2]
        return any(
            (python, abi) in pairs and not {"any", *self.systems}.isdisjoint(systems)
            for pythons, abis, systems in parts
            for python in pythons
            for abi in abis
        )


def own_markers() -> dict[str, str]:
    """Leaves out the kernel's version, which differs between the agents of one image."""
    return {
        "implementation_name": sys.implementation.name,
        "implementation_version": "{}.{}.{}".format(*sys.implementation.version),
        "os_name": os.name,
        "platform_machine": platform.machine(),
        "platform_python_implementation": platform.python_implementation(),
        "platform_system": platform.system(),
        "python_full_version": "{}.{}.{}".format(*sys.version_info),
        "python_version": "{}.{}".format(*sys.version_info),
        "sys_platform": sys.platform,
    }


def _own_systems() -> list[str]:
    machine = platform.machine()
    if platform.system() == "Darwin":
        newest = int(platform.mac_ver()[0].split(".")[0])
        versions = [*(f"{major}_0" for major in range(newest, 10, -1)), *(f"10_{minor}" for minor in range(16, 8, -1))]
        return [f"macosx_{version}_{kind}" for version in versions for kind in (machine, "universal2")]
    with suppress(AttributeError, OSError, ValueError):
        if glibc := re.match(r"glibc 2\.(\d+)", os.confstr("CS_GNU_LIBC_VERSION") or ""):
            names = ((f"manylinux_2_{minor}", _OLD_NAMES.get(minor)) for minor in range(int(glibc[1]), 4, -1))
            return [f"{name}_{machine}" for pair in names for name in pair if name]
    is_musl = "musl" in str(sysconfig.get_config_var("HOST_GNU_TYPE"))
    return [f"musllinux_1_{minor}_{machine}" for minor in (2, 1) if is_musl]


def own_platform() -> Platform | None:
    """Returns None for a Python for which indexes have no wheels that we can name."""
    systems = _own_systems()
    if sys.implementation.name != "cpython" or not systems:
        return None
    abi = "cp{}{}".format(*sys.version_info) + ("t" if sysconfig.get_config_var("Py_GIL_DISABLED") else "")
    return Platform(abi, systems, own_markers())


def accepts(specifiers: str, version: str) -> bool:
    """Returns whether a version of Python meets specifiers, such as those of a package's Requires-Python."""
    have = ([int(part) for part in re.findall(r"\d+", version)] + [0, 0])[:3]
    for operator, text, star in re.findall(r"([<>=!~]+)\s*(\d+(?:\.\d+)*)(\.\*)?", specifiers):
        wanted = [int(part) for part in text.split(".")]
        full = (wanted + [0, 0])[:3]
        is_equal = have[: len(wanted)] == wanted if star else have == full
        is_compatible = have >= full and have[: len(wanted) - 1] == wanted[:-1]
        results = {"<": have < full, "<=": have <= full, ">": have > full, ">=": have >= full, "~=": is_compatible}
        if not {**results, "==": is_equal, "!=": not is_equal}.get(operator, True):
            return False
    return True


def _holds(left: str, operator: str, right: str, markers: Mapping[str, str]) -> bool:
    first, second = (each[1:-1] if each[0] in "\"'" else markers.get(each) for each in (left, right))
    if first is None or second is None:
        return True
    if operator.endswith("in"):
        return (first in second) == (operator == "in")
    if right.endswith("_version"):
        return accepts(_MIRRORED.get(operator, operator) + first, second)
    if left.endswith("_version"):
        return accepts(operator + second, first)
    return (first == second) == (operator != "!=")


def applies(marker: str, markers: Mapping[str, str]) -> bool:
    """Evaluates a requirement's marker. A comparison with a variable that `markers` lacks counts as true.

    The library `packaging` does this too, but an environment with Locust need not have it.
    """
    text = _COMPARISON.sub(lambda match: f" {int(_holds(match[1], match[2], match[3], markers))} ", marker)

    def value_of(flat: str) -> bool:
        return any("0" not in alternative for alternative in flat.split("or"))

    count = 1
    while count:
        text, count = re.subn(r"\(([^()]*)\)", lambda match: f" {int(value_of(match[1]))} ", text)
    return value_of(text)
