"""Copies compiled dependencies from one of Cargo's output folders to another.

A *unit* is Cargo's word for one compilation, or one run of a build script. Cargo judges a project's
own crates by modification times, which cannot be compared between two trees. So a unit is copied
only if both builds read its sources from the same place, such as Cargo's downloads. Cargo still
checks each fingerprint, and compiles what does not fit. An unknown layout has no units to copy.

`copy_dependencies` is the entry point. In ``.fingerprint/``, Cargo keeps a JSON *record* for each
unit, which lists the fingerprints of the units that it needs. `_shared_units` follows these lists
from the adapter's program, and keeps each unit that `_is_movable` and needs only such units.
"""

from __future__ import annotations

import json
import os
import re
import shutil
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, suppress
from functools import cache
from pathlib import Path
from typing import TypeAlias

from model_check.adapters.kits import KITS
from model_check.targets.cache import cache_directory, flock
from model_check.targets.checkout import is_tool_output, write_tree

Units: TypeAlias = dict[Path, list[Path]]
"""For the folder with the fingerprint of each unit: the files and folders that it has written."""

LOCK = ".cargo-lock"
_OUTPUTS = "deps", "build", "examples"
_UNMOVED = re.compile(rf"/(?:{KITS}|registry/src|git/checkouts)/")
"""Matches the path of a source that a copy reads in place, even if it lies in the project."""
_NEWEST_PROGRAMS = 3
"""The number of builds of the adapter whose units are copied. Tests may build it differently."""


def profile_folders(root: Path) -> Iterator[Path]:
    """Yield the folders below ``root`` that have the outputs of a profile, as target/debug does."""
    own_cache = cache_directory()  # a CI job may keep it in the project
    for folder, children, names in os.walk(root, followlinks=True):
        children[:] = [
            it.name
            for it in (Path(folder, name) for name in children if LOCK not in names)
            if it.name not in (".git", "node_modules")
            and it != own_cache
            and (not it.is_symlink() or is_tool_output(it))
        ]
        if LOCK in names:
            yield Path(folder)


def copy_dependencies(source: Path, target: Path, packages: Collection[str], project: Path) -> bool:
    """Copy the `_shared_units` below ``source`` to the same paths below ``target``, unless all are
    there already. Return whether they were copied."""

    def moved(path: Path) -> Path:
        return target / path.relative_to(source)

    units = Units()
    # Cargo compiles whatever is missing, so an unknown format or a race is no error.
    with (
        suppress(OSError, ValueError, LookupError, TypeError, AttributeError, OverflowError),
        ExitStack() as locks,
    ):
        for profile in profile_folders(source):
            lock = locks.enter_context((profile / LOCK).open())
            if flock(lock.fileno(), "LOCK_SH", waits=False):  # else Cargo is writing there
                units |= _shared_units(profile, packages, project)
        places = [moved(unit) for unit in units]
        # A link in the copy may lead to a folder of the user's.
        if not all(map(Path.exists, places)) and all(it.resolve() == it for it in places):
            _copy_units(units, moved)
            return True
    return False


def _shared_units(profile: Path, packages: Collection[str], project: Path) -> Units:
    """Return the units that the programs of some ``packages`` need, and that depend on nothing in
    the directory ``project``."""
    folders = profile, profile.parent.parent / profile.name  # with --target, for build scripts
    # The file without ".json" holds the fingerprint in hex. "deps" has it as a number.
    records = {
        record.with_suffix("").read_text("utf-8"): record
        for folder in folders
        for record in folder.glob(".fingerprint/*/*.json")
        if record.with_suffix("").exists()
    }
    outputs, shared = defaultdict[str, list[Path]](list), Units()
    for path in (path for it in folders for name in _OUTPUTS for path in it.glob(f"{name}/*")):
        outputs[_hash_in(path)].append(path)

    @cache
    def is_shared(record: Path | None) -> bool:
        if record is None:
            return False
        unit, needed = record.parent, json.loads(record.read_bytes())["deps"]
        inputs = [is_shared(records.get(it[-1].to_bytes(8, "little").hex())) for it in needed]
        paths = [path for it in outputs[_hash_in(unit)] for path in (it, *it.rglob("*"))]
        if all(inputs) and _is_movable(unit, paths, project, has_inputs=bool(inputs)):
            shared[unit] = paths
        return unit in shared

    programs = (
        record
        for record in records.values()
        if record.is_relative_to(profile) and record.name.startswith(("bin-", "example-"))
        if record.parent.name.rpartition("-")[0] in packages
        if any(not path.suffix for path in outputs[_hash_in(record.parent)])  # not of cargo check
    )
    for record in sorted(programs, key=os.path.getmtime)[-_NEWEST_PROGRAMS:]:
        is_shared(record)
    return shared


def _hash_in(path: Path) -> str:
    """Return the hash of a unit, with which the names of its files and folders end."""
    return path.name.partition(".")[0].rpartition("-")[2]


def _is_movable(unit: Path, outputs: list[Path], project: Path, *, has_inputs: bool) -> bool:
    """Return whether a unit would be the same if it were built in a copy of ``project``."""
    target, printed = str(unit.parents[2]), unit.parents[1] / "build" / unit.name / "output"

    def is_neutral(text: str) -> bool:
        """Return whether ``text`` has no path that would differ in a copy of the project."""
        return f"{project}/" not in f"{text}/".replace(target, "") or bool(_UNMOVED.search(text))

    if any(map(Path.is_symlink, outputs)):
        return False
    if printed.exists():  # a run of a build script, whose paths of outputs Cargo corrects
        return has_inputs and all(map(is_neutral, os.fsdecode(printed.read_bytes()).splitlines()))
    # The .d files of rustc have a line "PATH:" for each source of the unit.
    rules = "".join(os.fsdecode(path.read_bytes()) for path in outputs if path.suffix == ".d")
    sources = re.findall(r"(?m)^([^#\n].*):$", rules.replace("\\ ", " "))
    # The code may keep the value of a variable such as OUT_DIR, unless it includes a file by that.
    values = re.findall(r"(?m)^# env-dep:\w+=(.*)", rules)
    kept = (value for value in values if not any(it.startswith(value) for it in sources))
    return (
        bool(sources)
        and all(os.path.isabs(source) and is_neutral(source) for source in sources)
        and all(target not in value and is_neutral(value) for value in kept)
    )


def _copy_units(units: Units, moved: Callable[[Path], Path]) -> None:
    """Make ``units`` the only contents of their profiles' folders, at the ``moved`` paths."""
    profiles = {unit.parents[1] for unit in units}
    for profile in profiles:  # rustc refuses to mix two builds of a crate
        write_tree({}, moved(profile))
    paths = [it for profile in profiles for it in (profile / LOCK, profile.parent / "CACHEDIR.TAG")]
    paths += (path for outputs in units.values() for path in outputs)
    # Fingerprints come last, so that Cargo trusts no half-written output.
    paths += (path for unit in units for path in unit.iterdir())
    for path in paths:
        moved(path if path.is_dir() else path.parent).mkdir(parents=True, exist_ok=True)
        if path.is_file():
            shutil.copy2(path, moved(path))  # a hard link would expose the user's file
