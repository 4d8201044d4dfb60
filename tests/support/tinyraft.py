"""tinyraft, a correct and pure Raft with its own types, and six bugs to plant in it."""

import sys
from collections.abc import Mapping
from pathlib import Path

from model_check.adapters import SOURCES

FOLDER = SOURCES / "benchmarks/tinyraft"
_NEW_BALLOTS = "ballots=frozenset({n.me}))"
_NEXT_TERM = "    n = replace(n, term=n.term + 1,"
_MATCH = "    upto = m.after + len(m.recs)"
BUGS = {
    "older-term": {"if term_at(n, index) != n.term:": "if term_at(n, index) > n.term:"},
    "commits-too-far": {"min(m.commit, upto))": "min(m.commit, len(n.log)))"},
    "stale-ack": {"Mode.LEADER or m.term != n.term:": "Mode.LEADER:"},
    "old-ballots": {_NEW_BALLOTS: "ballots=n.ballots | {n.me})"},
    "full-batch": {_MATCH: f"{_MATCH} if len(m.recs) < BATCH else len(n.log)"},
    "hidden-ballots": {
        _NEW_BALLOTS: "ballots=old | {n.me})",
        _NEXT_TERM: "    old = n.ballots if n.mode == Mode.FOLLOWER else frozenset()\n"
        + _NEXT_TERM,
        "replace(n, ballots=frozenset(), nxt={}, acked={}), fx": "replace(n, nxt={}, acked={}), fx",
    },
}
"""For each bug: the replacements in the source."""


def write_tinyraft(folder: Path, bug: str | None = None) -> tuple[str, ...]:
    """Write the Raft and its adapter into ``folder``, and return the adapter's command."""
    source = (FOLDER / "tinyraft.py").read_text("utf-8")
    for old, new in BUGS[bug].items() if bug else ():
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    (folder / "tinyraft.py").write_text(source, "utf-8")
    (folder / "adapter.py").write_bytes((FOLDER / "adapter.py").read_bytes())
    return sys.executable, str(folder / "adapter.py")


def changed_tinyraft(folder: Path, changes: Mapping[str, str]) -> tuple[str, ...]:
    """Like `write_tinyraft`, with some replacements in the Raft or in its adapter."""
    command = write_tinyraft(folder)
    files = [folder / "tinyraft.py", folder / "adapter.py"]
    for old, new in changes.items():
        (file,) = [each for each in files if old in each.read_text("utf-8")]
        assert file.read_text("utf-8").count(old) == 1, old
        file.write_text(file.read_text("utf-8").replace(old, new), "utf-8")
    return command
