"""Compares our reading of markers and wheel tags with that of the library `packaging`, which pip uses."""

import random
import sys

from loadswarm_locust.platforms import applies, own_markers, own_platform
from packaging import tags
from packaging.markers import Marker

draw = random.Random(1)


def comparison() -> str:
    if draw.random() < 0.5:
        name = draw.choice(["python_version", "python_full_version"])
        version, operator = draw.choice(["3.9", "3.10", "3.12.0", "3.12.4"]), draw.choice(["<", "<=", "==", "!=", ">"])
        others = [f'{name} ~= "{version}"', f"{name}=='3.12.*'", f'"{version}" {operator} {name}']
        return draw.choice([f"{name}{operator}'{version}'", *others])
    name = draw.choice(["sys_platform", "platform_machine", "os_name"])
    value = draw.choice(["linux", "win32", "x86_64", "nt or (posix)", "lin"])
    operator = draw.choice(["==", "!=", "in", "not in"])
    return draw.choice([f'{name} {operator} "{value}"', f"'{value}' {operator} {name}"])


def marker(depth: int) -> str:
    if depth == 0 or draw.random() < 0.3:
        return comparison()
    text = f"{marker(depth - 1)} {draw.choice(['and', 'or'])} {marker(depth - 1)}"
    return draw.choice([text, f"({text})"])


for _ in range(2000):
    full = draw.choice(["3.9.18", "3.10.0", "3.12.4", "3.13.1"])
    values = {**own_markers(), "python_full_version": full, "python_version": full.rpartition(".")[0]}
    text = marker(3)
    assert applies(text, values) == Marker(text).evaluate(values), (text, full)

platform = own_platform()
assert platform
supported = {str(tag) for tag in tags.sys_tags()}
systems = [*platform.systems, "any", "win_amd64", "manylinux_2_99_x86_64", "manylinux2014_s390x"]
for python in ["py2", "py3", "py38", "py399", *(f"cp3{sys.version_info[1] + step}" for step in (-1, 0, 1))]:
    for abi in ("none", "abi3", python):
        for tag in (f"{python}-{abi}-{system}" for system in systems if system != "any" or abi == "none"):
            assert platform.runs([tag]) == (tag in supported), tag
