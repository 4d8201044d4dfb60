"""A stand-in for a Go program under steering: for each seed, it repeats a given run."""

import json
import shlex
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from tests.support.wire_scripts import Script, led, succeeded


class GivenRun(NamedTuple):
    script: Script
    notes: Sequence[tuple[str, object]] = (("done", ""),)
    """Each is written as JSON, unless it is a text."""
    printed: str = ""


def recorded_program(directory: Path, runs: Mapping[int, GivenRun]) -> Path:
    """The program. For any other seed, its run is correct."""
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir()
    for seed, (script, notes, printed) in {"other": GivenRun(succeeded()), **runs}.items():
        texts = (f"{kind}\t{it if isinstance(it, str) else json.dumps(it)}\n" for kind, it in notes)
        (directory / f"{seed}.wire").write_text(
            "".join(f"{json.dumps(it)}\n" for it in script.records)
        )
        (directory / f"{seed}.notes").write_text("".join(texts))
        (directory / f"{seed}.printed").write_text(printed)
    program = directory / "program"
    program.write_text(
        f"#!/bin/sh\ncd {shlex.quote(str(directory))}\n"
        "run=${RAFT_REF_LAB_CONTROL:-$RAFT_REF_LAB_SEED}; [ -e $run.wire ] || run=other\n"
        'cat $run.wire > "$RAFT_REF_LAB_WIRE"; cat $run.notes > "$RAFT_REF_LAB_NOTES"\n'
        "[ ! -s $run.printed ] || cat $run.printed\n"
    )
    program.chmod(0o755)
    return program


def two_leaders() -> Script:
    script = led()
    script.offer(2, 1, 1)
    return script
