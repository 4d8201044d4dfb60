"""The file of the published figures, each with its release, machine and method."""

import hashlib
import os
import platform
import re
import subprocess
import tomllib
from pathlib import Path

import msgspec

from raft_ref.entry import OURS
from tests.support.paths import ROOT

PATH = Path(__file__).with_name("figures.json")
type Values = dict[str, int | float]


class Figure(msgspec.Struct, kw_only=True, omit_defaults=True, forbid_unknown_fields=True):
    """The result of one measurement."""

    release: str
    machine: str = ""
    """Empty if it was not recorded."""
    method: str
    """The command that was measured."""
    source: str = ""
    """The `source_digest` at the time. Empty if ``python -m tests.figures`` did not measure it."""
    values: Values


Record = dict[str, Figure]
"""By name, as ``GROUP/SUBJECT``."""


def read() -> Record:
    return msgspec.json.decode(PATH.read_bytes(), type=Record)


def write(record: Record) -> None:
    """Replace the file at once, so that an interruption leaves it whole."""
    draft = PATH.with_suffix(".new")
    text = msgspec.json.encode(dict(sorted(record.items())))
    draft.write_bytes(msgspec.json.format(text) + b"\n")
    draft.replace(PATH)


def release() -> str:
    """The version in this clone; that of an editable installation can be older."""
    return tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["version"]


def machine() -> str:
    """The number of cores that this process may use, and their model."""
    model = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text("utf-8"), re.M)
    name = re.sub(r"\((R|TM)\)|\b(CPU|Processor)\b|@", "", model[1]) if model else ""
    return f"{len(os.sched_getaffinity(0))} × {' '.join(name.split()) or platform.machine()}"


def source_digest() -> str:
    """A digest of the tracked files of the packages and adapters, without their pages."""
    listing = ["git", "ls-files", "-z", "--", *OURS, "adapters", ":!*.md"]
    names = subprocess.run(listing, cwd=ROOT, capture_output=True, check=True).stdout  # noqa: S603
    digest = hashlib.sha256(names)
    for path in (ROOT / os.fsdecode(name) for name in names.split(b"\0")):
        if path.is_file():
            digest.update(path.read_bytes())
    return digest.hexdigest()[:16]
