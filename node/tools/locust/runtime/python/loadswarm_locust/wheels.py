"""Gets wheels for the agents' platform with the user's own pip or uv, and keeps them unpacked for the next run."""

from __future__ import annotations

import hashlib
import importlib.util
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Iterable

from .installation import Installation, Package
from .platforms import Platform

#: A wheel that no run has used for this long is removed from the cache.
KEPT_SECONDS = 30 * 86_400
#: An index that is silent for this long counts as unreachable. The tools' own settings would wait for minutes.
SILENCE_SECONDS = 15
#: One wheel may take this long, which allows for 100 MB on a slow line.
DOWNLOAD_SECONDS = 600
#: uv knows only these versions of glibc 2.
_GLIBC_OF_UV = (*range(40, 30, -1), 28, 17)
#: Matches a final release, and its minor version. A local version such as 2.1.0+cpu is a build that no other replaces.
_RELEASE = re.compile(r"(\d+\.\d+)(\.\d+)*(\.post\d+)?")


class NoWheelError(Exception):
    """Its text says why a package cannot travel, and follows the package's name."""


@lru_cache
def _has_pip(python: str) -> bool:
    with suppress(OSError):
        return subprocess.run([python, "-m", "pip", "--version"], capture_output=True).returncode == 0
    return False


def _patch_of(version: str) -> int:
    match = re.match(r"\d+\.\d+\.(\d+)", version)
    return int(match[1]) if match else 0


def _platform_for_uv(platform: Platform) -> str:
    machine = platform.markers["platform_machine"].replace("arm64", "aarch64")
    known = (minor for minor in _GLIBC_OF_UV if f"manylinux_2_{minor}_{machine}" in platform.systems)
    other = "apple-darwin" if platform.markers["sys_platform"] == "darwin" else "unknown-linux-musl"
    return f"{machine}-{next((f'manylinux_2_{minor}' for minor in known), other)}"


class Wheels:
    def __init__(self, platform: Platform, cache: str) -> None:
        self._platform = platform
        self._cache = Path(cache)
        for entry in self._cache.glob("*/*"):
            with suppress(OSError):
                if entry.stat().st_mtime < time.time() - KEPT_SECONDS:
                    (shutil.rmtree if entry.is_dir() else os.remove)(entry)

    def _tool(self, installer: str) -> tuple[str, list[str]]:
        """Returns the name and the command of a tool. The package's `installer` comes first, as it knows the index."""
        uv = shutil.which("uv") or shutil.which("uv", path=os.path.dirname(sys.executable))
        version = self._platform.markers["python_full_version"]
        # In uv, a user's `no-binary` setting wins over `--only-binary`, unless `:none:` clears it.
        common = ["install", "--no-deps", "--no-binary=:none:", "--only-binary=:all:", f"--python-version={version}"]
        of_uv = [f"--python={sys.executable}", f"--python-platform={_platform_for_uv(self._platform)}"]
        if uv and installer == "uv":
            return "uv", [uv, "pip", *common, *of_uv]
        others = filter(None, [getattr(sys, "_base_executable", None), shutil.which("python3")])
        python = sys.executable if importlib.util.find_spec("pip") else next(filter(_has_pip, others), None)
        if python:
            tags = [f"--abi={self._platform.abi}", *(f"--platform={each}" for each in self._platform.systems)]
            quiet = ["--no-input", "--disable-pip-version-check", "--retries=1", f"--timeout={SILENCE_SECONDS}"]
            return "pip", [python, "-m", "pip", *common, "--no-user", "--no-compile", *quiet, *tags]
        if uv:
            return "uv", [uv, "pip", *common, *of_uv]
        raise NoWheelError(f"needs a wheel for {self._platform.title}, and this machine has neither pip nor uv")

    def _folder_of(self, name: str, specifier: str) -> Path:
        # A specifier may have characters that a file's name cannot have.
        return self._cache / self._platform.best_tag / f"{name}-{hashlib.sha256(specifier.encode()).hexdigest()[:12]}"

    def get(self, name: str, specifier: str, installer: str, is_shown: bool = True) -> Package:
        """Returns the package that a requirement names. Raises NoWheelError."""
        folder = self._folder_of(name, specifier)
        try:
            if not folder.is_dir():
                self._download(name + specifier, folder, installer, is_shown)
            os.utime(folder)
        except OSError as error:
            raise NoWheelError(f"needs a wheel, which cannot be stored in {self._cache}: {error.strerror}") from None
        if package := Installation([str(folder)]).by_name.get(name):
            return package
        raise NoWheelError(f"has a damaged wheel, so remove {folder}")

    def nearest(self, name: str, version: str, limits: Iterable[str], installer: str) -> Package:
        """Returns `version`, or else the next patch release that has a wheel and meets the specifiers `limits`."""
        release = _RELEASE.fullmatch(version)
        if not release:
            return self.get(name, f"=={version}", installer)
        later = ",".join([f">{version}", f"=={release[1]}.*", *sorted(limits)])
        # The cache keeps the result of the search under this key, so that a second run asks no index.
        key = f"nearest{later}"
        if not self._folder_of(name, key).is_dir() or self._folder_of(name, f"=={version}").is_dir():
            try:
                return self.get(name, f"=={version}", installer)
            except NoWheelError as error:
                try:
                    found = self._earliest(name, later, release[1], _patch_of(version), installer)
                except NoWheelError:
                    raise error from None
            # Another command may have stored the same wheel meanwhile.
            with suppress(OSError):
                os.rename(found.root, self._folder_of(name, key))
        return self.get(name, key, installer)

    def _earliest(self, name: str, specifier: str, minor: str, lowest: int, installer: str) -> Package:
        """pip only gets the latest version that a specifier allows, so this halves the range of patch releases."""
        best = self.get(name, specifier, installer, is_shown=False)
        while lowest < _patch_of(best.version):
            middle = (lowest + _patch_of(best.version) + 1) // 2
            try:
                best = self.get(name, f"{specifier},<{minor}.{middle}", installer, is_shown=False)
            except NoWheelError:
                lowest = middle
        return best

    def forget(self, wheel: Package) -> None:
        shutil.rmtree(wheel.root, ignore_errors=True)

    def _download(self, requirement: str, folder: Path, installer: str, is_shown: bool) -> None:
        tool, command = self._tool(installer)
        if is_shown:
            # One write keeps the lines of several threads apart.
            sys.stdout.write(f"Getting {re.sub('==', ' ', requirement)} for {self._platform.title} with {tool}\n")
        folder.parent.mkdir(parents=True, exist_ok=True)
        # What the tool prints may hold the password or token of an index, so it goes to a file and not to the terminal.
        log = folder.with_suffix(".log")
        # These only concern installing into an environment, which is not done here.
        env = {**os.environ, "PIP_REQUIRE_VIRTUALENV": "0", "PIP_PREFIX": "", "PIP_ROOT": ""}
        env = {"UV_HTTP_TIMEOUT": str(SILENCE_SECONDS), "UV_HTTP_RETRIES": "1", **env}
        # A line `--no-binary` in the files that these name would win over our flags.
        env = {name: value for name, value in env.items() if name not in ("UV_CONSTRAINT", "UV_OVERRIDE")}
        with tempfile.TemporaryDirectory(dir=folder.parent) as temporary:
            target = os.path.join(temporary, "wheel")
            with open(os.open(log, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as output:
                with suppress(subprocess.SubprocessError):
                    line = [*command, f"--target={target}", requirement]
                    subprocess.run(
                        line,
                        stdin=subprocess.DEVNULL,
                        stdout=output,
                        stderr=output,
                        env=env,
                        timeout=DOWNLOAD_SECONDS,
                        check=True,
                    )
                    # Another command may have stored the same wheel meanwhile.
                    with suppress(OSError):
                        os.rename(target, folder)
        if not folder.is_dir():
            problem = f"has no wheel for {self._platform.title}, or {tool} cannot reach its index"
            raise NoWheelError(f"{problem} (see the logs in {log.parent})")
        log.unlink(missing_ok=True)
