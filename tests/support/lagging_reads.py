"""A Raft whose leader answers reads at its applied index, which is safe only on a condition."""

from pathlib import Path

LAGGING = """
from dataclasses import replace

from raft_ref import Leader
from raft_ref.commit import apply_committed as original


def apply_committed(state):
    if not isinstance(state.role, Leader) or state.commit_index < 2:
        return original(state)
    done = original(replace(state, commit_index=max(state.commit_index - 1, state.last_applied)))
    return replace(done, state=replace(done.state, commit_index=state.commit_index))
"""
READ_SCHEDULE = "timeout 1\nsettle\nrequest 1\nsettle\nread 1 1\nsettle\n"
"""A run in which it answers such a read."""


def lagging_options(directory: Path) -> dict[str, str]:
    """Write its code into ``directory``, and return the options for the core's adapter."""
    (mutant := directory / "lagging.py").write_text(LAGGING)
    return {"mutant": f"{mutant}:apply_committed", "reads": "index", "noop": "true"}
