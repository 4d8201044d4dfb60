"""Finds, reads and validates a project file, ``raft-ref.toml``.

With this file, a user tells ``raft-ref conform`` how to build and start the *adapter*, the program
through which the checker drives the user's own Raft.

`find_project` searches upwards from a directory, and `read_project` checks the table ``[conform]``
key by key, so that an error can name its line. The resulting `Project` turns the table into the
command that starts the adapter. ``docs/reference/project-file.md`` describes the keys.

With ``threads`` or ``program``, the Raft is not driven one event at a time. It runs by itself in
the *world*, a program that simulates its clock, network and disk. A *profile* lists the deviations
from the paper that a Raft is allowed, and may share the file.
"""

import os
import re
import shlex
import sys
from dataclasses import dataclass
from difflib import get_close_matches
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec

from model_check.adapters.kits import KITS
from model_check.building.errors import TargetError
from model_check.building.git import repository_root
from model_check.building.protocol_code import ProtocolCode
from raft_ref.support.documents import read_text, read_toml
from raft_ref.support.errors import InputError, NotUtf8
from spec.monitor.profiles import PROFILE_KEYS, PROJECT_TABLE

PROJECT_FILE = "raft-ref.toml"
WORLD = KITS.parent / "world"
"""The program that simulates the world around a Raft with threads, relative to the project file."""
SUPERVISOR = KITS.parent / "supervisor"
"""The program that runs a Linux program as a server of that world."""

_CLIENT = sys.executable, "-Bm", "raft_ref.program"
"""The command that runs the adapter of a Linux program."""
_Text = Annotated[str, msgspec.Meta(pattern=r"^\s*[^\s\0][^\0]*$")]
_NEEDS = {
    "build": "adapter",
    "adapter_files": "adapter",
    "exclude": "adapter",
    "known_bugs": "adapter",
    "language": "adapter",
    "program": "adapter",
    "protocol_code": "adapter",
    "quick_share": "adapter",
    "source": "library",
    "threads": "adapter",
}
"""For each key that means nothing alone: the key that it needs."""
_EXAMPLES = {
    "build": '"make adapter"',
    "adapter": '"./adapter --flag"',
    "adapter_files": '["raft-check"]',
    "exclude": '["assets", "*.iso"]',
    "language": '"python", "go", "rust" or "java"',
    "protocol_code": '{without_files = ["net/*"], without_functions = ["*.Describe"]}',
    "main_files": '["cmd/server/*.go"]',
    "quick_share": "0.25",
    **dict.fromkeys(("threads", "program", "rolling_upgrades"), "true"),
    "depth": '"quick"',
    "allow_untested": '["answers"]',
    "allow_unproved": '["disk-errors"]',
    "loss": "false",
    "options": '{NAME = "VALUE"}',
    **dict.fromkeys(("servers", "voters", "max_in_flight", "seed", "workers", "step_timeout"), "3"),
}
_PLAIN_COMMAND = re.compile(r"(?!exec )[\w./+-]+( +[\w./+=:,@-]+)*")
"""Matches a command that needs no shell."""


class ConformTable(msgspec.Struct, frozen=True, kw_only=True):
    """The keys of ``[conform]``. From `library` on, each is the default of a flag."""

    build: _Text | None = None
    adapter: _Text | None = None
    threads: bool | None = None
    program: bool | None = None
    rolling_upgrades: bool | None = None
    main_files: tuple[_Text, ...] | None = None
    adapter_files: tuple[_Text, ...] | None = None
    exclude: tuple[_Text, ...] | None = None
    known_bugs: _Text | None = None
    language: Literal["python", "go", "rust", "java"] | None = None
    protocol_code: ProtocolCode | None = None
    quick_share: Annotated[float, msgspec.Meta(gt=0, le=1)] | None = None
    library: _Text | None = None
    source: _Text | None = None
    against: _Text | None = None
    baseline: _Text | None = None
    profile: _Text | None = None
    servers: int | None = None
    voters: int | None = None
    network: _Text | None = None
    max_in_flight: int | None = None
    loss: bool | None = None
    options: dict[_Text, str | bool | int | float] | None = None
    depth: _Text | None = None
    fail_on: _Text | None = None
    seed: int | None = None
    workers: int | None = None
    budget: _Text | float | None = None
    step_timeout: float | None = None
    allow_untested: tuple[_Text, ...] | None = None
    allow_unproved: tuple[_Text, ...] | None = None

    @property
    def runs_in_world(self) -> bool:
        """Whether the Raft owns its threads, sockets and files, and so cannot be stepped."""
        return bool(self.threads or self.program)


@dataclass(frozen=True)
class Project:
    """A project file, in the user's work tree or in a copy."""

    path: Path
    """The absolute path of the file."""
    table: ConformTable
    environment: tuple[tuple[str, str], ...] = ()
    """The variables that its commands get, beyond the user's."""
    copy_root: Path | None = None
    """The root of the copy in the cache; None for the user's own project."""
    launcher: tuple[str, ...] = ()
    """The words before the adapter's command that confine it."""

    def __hash__(self) -> int:
        return hash(self.path)

    def __str__(self) -> str:
        return os.path.relpath(self.path)

    @property
    def directory(self) -> Path:
        """The directory in which its commands run."""
        return self.path.parent

    @property
    def root(self) -> Path:
        """The root of the copy or of the Git work tree; without either, `directory`."""
        return self.copy_root or repository_root(self.directory) or self.directory

    @property
    def command(self) -> tuple[str, ...]:
        """The command that starts the adapter, from any directory. With threads, it makes a run of
        a cluster: `WORLD` starts the adapter for each server, in that server's directory."""
        text = as_argument(self.table.adapter or "")
        words = text.split() if self.program else ["sh", "-c", text]
        variables = ["env", *map("=".join, self.environment)] if self.environment else []
        if self.table.threads:
            program = str(self.directory / words[0]) if "/" in words[0] else words[0]
            words = [str(self.directory / WORLD), "--", program, *words[1:]]
        elif self.table.program:
            world, supervisor, file = (str(self.directory / it) for it in (WORLD, SUPERVISOR, text))
            words = [world, "--", supervisor, str(self.directory), *_CLIENT, file]
        # The shell gets the directory as $0, and the command as its other arguments.
        shell = "/bin/sh", "-c", 'cd "$0" && exec "$@"', str(self.directory)
        return *self.launcher, *variables, *shell, *words

    @property
    def program(self) -> str | None:
        """The first word of the adapter's command, unless the command needs a shell."""
        text = as_argument(self.table.adapter or "").strip()
        return text.split()[0] if _PLAIN_COMMAND.fullmatch(text) else None

    @property
    def known_bugs_file(self) -> Path | None:
        """The file that names the project's known bugs."""
        return Path(self.located(self.table.known_bugs)) if self.table.known_bugs else None

    @property
    def options(self) -> dict[str, str]:
        """The adapter's options, as ``--option`` would give them."""
        return {
            name: str(value).lower() if isinstance(value, bool) else str(value)
            for name, value in (self.table.options or {}).items()
        }

    def located(self, path: str) -> str:
        """Convert a ``path`` that the project file names to a path from the current directory."""
        return os.path.relpath(self.directory / os.path.expanduser(path))

    def line_of(self, key: str) -> int:
        """Return the number of the line with ``key``; 0 if there is none."""
        return _line_of(self.path, key) if self.path.is_file() else 0

    def error(self, key: str, cause: str, remedy: str) -> TargetError:
        """Return the error for the line with ``key``. A copy's file is unknown to the user, so it
        is not named."""
        if self.copy_root:
            return TargetError(cause)
        return _error(Path(str(self)), key, cause, remedy)


def as_argument(text: str) -> str:
    """Return the argument that gives a program ``text`` in UTF-8, whatever the locale."""
    return os.fsdecode(text.encode(errors="surrogateescape"))


def find_project(directory: Path, *, is_needed: bool = True) -> Project | None:
    """Return the nearest project in or above ``directory``, within its repository.

    Unless ``is_needed`` is set, a file that never mentions ``[conform]`` is skipped unparsed.

    Raises:
        TargetError: if its file is not valid.
    """
    root = repository_root(directory := directory.resolve())
    for folder in (directory, *directory.parents):
        path = folder / PROJECT_FILE
        # Anybody could have left commands in a directory such as /tmp.
        is_trusted = os.path.isfile(path) and (
            root or folder == directory or path.stat().st_uid == directory.stat().st_uid
        )
        if is_trusted and (is_needed or _mentions_table(path)) and (project := read_project(path)):
            return project
        if folder == root:
            break
    return None


def _mentions_table(path: Path) -> bool:
    try:
        return PROJECT_TABLE in read_text(path)
    except NotUtf8:  # it may have the table, so reading it must say how to convert it
        return True
    except OSError, InputError:
        return False


def read_project(path: Path) -> Project | None:
    """Return the project in a file; None if the file has only a profile.

    Raises:
        TargetError: if it is not valid.
    """
    shown = Path(os.path.relpath(path))
    try:
        tables = read_toml(shown)
    except OSError as error:
        raise TargetError(f"cannot read {shown}: {error.strerror}") from None
    except InputError as error:
        raise TargetError(str(error)) from None
    for key in tables:
        if key in ConformTable.__struct_fields__:
            raise _error(shown, key, f"{key} is outside [conform]", "move it into that table")
        _require_known(shown, key, (PROJECT_TABLE, *PROFILE_KEYS), "the file")
    if (table := tables.get(PROJECT_TABLE)) is None:
        return None
    if not isinstance(table, dict):
        raise _error(shown, PROJECT_TABLE, "conform is no table", "write [conform]")
    return Project(path.parent.resolve() / path.name, _validated(table, shown))


def _validated(table: dict[str, Any], path: Path) -> ConformTable:
    for key, value in table.items():
        if key in PROFILE_KEYS:
            raise _error(path, key, f"{key} belongs to the profile", "move it above [conform]")
        _require_known(path, key, ConformTable.__struct_fields__, "[conform]")
        try:
            msgspec.convert({key: value}, ConformTable)
        except msgspec.ValidationError:
            remedy = f"a value such as {_EXAMPLES[key]}" if key in _EXAMPLES else "a text in quotes"
            raise _error(path, key, f"{key} cannot be {value!r}", f"write {remedy}") from None
    if "adapter" in table and "library" in table:
        raise _error(path, "library", "there is both an adapter and a library", "delete one")
    for key, needed in _NEEDS.items():
        if key in table and needed not in table:
            raise _error(path, key, f"{key} needs the key {needed}", f"add it, or delete {key}")
    try:
        shlex.split(table.get("adapter", ""), comments=True)
    except ValueError as error:
        raise _error(path, "adapter", f"adapter is no command ({error})", "correct it") from None
    _require_fit_for_kind(table, path)
    return msgspec.convert(table, ConformTable)


def _require_fit_for_kind(table: dict[str, Any], path: Path) -> None:
    if table.get("program"):
        _require_fit_for_program(table, path)
    elif table.get("threads"):
        _require_fit_for_threads(table, path)
    elif key := next(filter(table.get, ("main_files", "rolling_upgrades")), ""):
        remedy = "set that for a Go Raft with goroutines, or delete it"
        raise _error(path, key, f"{key} needs threads = true", remedy)


def _require_fit_for_program(table: dict[str, Any], path: Path) -> None:
    for key in filter(table.get, ("threads", "main_files", "language", "protocol_code")):
        raise _error(path, key, f"{key} does not apply with program = true", "delete one of them")
    if not re.fullmatch(r"\S*[^ ]\.py", table["adapter"]):
        remedy = 'name only the file with its class, as in adapter = "raft-check/adapter.py"'
        raise _error(path, "adapter", "the adapter of a program is no command", remedy)


def _require_fit_for_threads(table: dict[str, Any], path: Path) -> None:
    if "build" not in table:
        remedy = 'add a key such as build = "cd raft-check && go build -o adapter ."'
        raise _error(path, "threads", "raft-ref must build an adapter with threads itself", remedy)
    if not _PLAIN_COMMAND.fullmatch(table["adapter"].strip()):
        remedy = "name the program that build writes, with plain arguments if it needs any"
        raise _error(path, "adapter", "an adapter with threads cannot start by a shell", remedy)
    if table.get("language", "go") != "go":
        remedy = "in Python, delete threads: the adapter's class says whether the Raft has threads"
        raise _error(path, "threads", "threads is for a Raft in Go", remedy)


def _require_known(path: Path, key: str, known: tuple[str, ...], place: str) -> None:
    if key not in known:
        close = get_close_matches(key.lower(), known, 1)
        remedy = f"write {close[0]}" if close else f"use one of {', '.join(known)}"
        raise _error(path, key, f"{place} takes no key {key!r}", remedy)


def _error(path: Path, key: str, cause: str, remedy: str) -> TargetError:
    return TargetError(str(InputError(cause, remedy, file=str(path), number=_line_of(path, key))))


def _line_of(path: Path, key: str) -> int:
    text = read_text(path)
    found = re.search(rf"""(?m)^[ \t\[]*(conform\.)?["']?{re.escape(key)}["']?\s*[=.\]]""", text)
    return text.count("\n", 0, found.start()) + 1 if found else 0
