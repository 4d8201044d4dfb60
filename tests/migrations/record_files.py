"""Writes a file of each format with the installed release, and records what it makes of each.

    python tests/migrations/record_files.py COMMIT CHECKOUT

Run it with the Python of the release COMMIT. CHECKOUT is the source of that release, from which
the toy adapter, some traces and the profiles are taken. It writes
``releases/COMMIT/files``.
"""

import io
import json
import os
import shlex
import shutil
import sys
import tarfile
from contextlib import redirect_stdout
from pathlib import Path

RELEASES = Path(__file__).resolve().parent / "releases"

ADAPTER = "-- ./adapter"
CHECK = "check --engine reference --mutant"
EXPLORE = "conform explore --engine reference"
PLAY = "conform play --schedules mutants"

WRITING = [
    f"{CHECK} vote-not-persisted --json replayable.report",
    f"{CHECK} vote-not-persisted --network once --rules --json once.report",
    f"{CHECK} vote-not-persisted --network fifo --max-in-flight 1 --no-loss --json fifo.report",
    f"{CHECK} leader-keeps-role-in-new-term --rules --json renamed.report "
    "--script 'timeout 1, timeout 2, heartbeats'",
    f"{EXPLORE} --max-log 0 --option bug=votes-twice --save-schedule explored.json {ADAPTER}",
    f"{PLAY} --network fifo --option bug=forgets-vote --save-schedule played.json {ADAPTER}",
    f"{EXPLORE} --servers 2 --max-log 0 --table learnt.db {ADAPTER}",
    "cluster simulate --runs 1 --seconds 0.5 --dir simulated",
    "vectors --out vectors --servers 1 --max-term 1 --no-restarts",
    "check --mutant vote-not-persisted --workers 1 --stop-at-first --json ladder.report",
    f"{PLAY} --option bug=forgets-vote --save-schedule played.schedule {ADAPTER}",
    "check --max-term 1 --servers 2 --restarts --workers 1 --checkpoint checkpoint --max-states 50",
]
OPENING = [
    *(f"check replay {name}.report" for name in ("replayable", "once", "fifo", "renamed")),
    f"conform replay explored.json {ADAPTER}",
    f"conform replay played.json {ADAPTER}",
    f"{EXPLORE} --servers 2 --max-log 0 --table learnt.db {ADAPTER}",
    "trace raftos.ndjson",
    "trace pyraftlog.ndjson",
    "trace simulated/*/trace.ndjson",
    "linearizable simulated/history.ndjson",
    "vectors check vectors",
    "check replay ladder.report",
    f"schedule played.schedule {ADAPTER}",
    "check --resume checkpoint",
]
RESULTS = (
    *("verdict", "property", "actions_taken", "finding.property", "finding.depth", "states"),
    *("transitions", "steps", "steps_allowed"),
    *("violation.name", "violation.place.line", "operations"),
)
"""The fields of a report that a later release must repeat."""


def field_of(report, path):
    for name in path.split("."):
        report = report.get(name) if isinstance(report, dict) else None
    return report


def opened(run, arguments):
    """The exit code of a command line, and its report."""
    end = arguments.index("--") if "--" in arguments else len(arguments)
    with redirect_stdout(io.StringIO()) as output:
        code = run([*arguments[:end], "--json", "-", *arguments[end:]])
    return code, json.loads(output.getvalue() or "null")


def _arguments(line):
    words = (sorted(Path().glob(each)) if "*" in each else [each] for each in shlex.split(line))
    return [str(each) for matches in words for each in matches]


def _copy_sources(checkout):
    """Returns the command lines that open the profiles."""
    shutil.copy(checkout / "raft_ref/examples/toy.py", "adapter.py.txt")
    Path("adapter").write_text("#!/bin/sh\nexec python3 adapter.py.txt\n")
    Path("adapter").chmod(0o755)
    for name in ("raftos", "pyraftlog"):
        shutil.copy(checkout / f"tests/traces/{name}.ndjson", ".")
    locks = sorted(checkout.glob("spec/profiles/*.lock"))
    for lock in locks:
        shutil.copy(lock, ".")
        shutil.copy(lock.with_suffix(""), ".")
    return [f"trace raftos.ndjson --profile {lock.stem}" for lock in locks]


def _without_owner(member):
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    return member


def record(commit, checkout):
    from model_check.cli.main import run

    directory = RELEASES / commit / "files"
    directory.mkdir(parents=True)
    os.chdir(directory)
    os.environ["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    opening = [*OPENING, *_copy_sources(checkout)]
    for line in WRITING:
        words = _arguments(line)
        assert run(words) in (0, 1, 4), line
    results = []
    for line in opening:
        words = _arguments(line)
        code, report = opened(run, words)
        assert code in (0, 1), line
        fields = {path: field_of(report, path) for path in RESULTS}
        fields = {path: value for path, value in fields.items() if isinstance(value, int | str)}
        results.append({"command": shlex.join(words), "exit_code": code, "report": fields})
    Path("../file_results.json").write_text(json.dumps(results, indent=1) + "\n")
    for name in ("simulated", "vectors"):
        with tarfile.open(f"{name}.tar.xz", "w:xz") as archive:
            archive.add(name, filter=_without_owner)
        shutil.rmtree(name)


if __name__ == "__main__":
    record(sys.argv[1], Path(sys.argv[2]).resolve())
