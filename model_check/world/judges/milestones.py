"""Finds the milestones that one simulated run of a user's Raft has reached.

A *milestone* is an event that a check must reach to mean anything, such as an election after a
commit. `model_check.adequacy` refuses a pass if all runs together lack one. The evidence is
whatever this Raft shows: its messages, its sampled states, or only its answers to clients.
"""

from collections.abc import Iterable, Mapping, Sequence
from math import inf
from typing import Any

from model_check.world.judges.messages import JudgedMessages
from model_check.world.judges.notes import AcknowledgedNote, AppliedNote, Note, notes_of
from model_check.world.judges.states import StateJudge


def run_milestones(
    notes: Sequence[Note],
    states: StateJudge,
    messages: JudgedMessages,
    answers: Iterable[Mapping[str, Any]],
) -> set[str]:
    """Return the milestones of the servers. ``answers`` are the clients' answered operations.

    An adapter need not show its logs: a lost or overwritten entry also shows in what is applied or
    read. So a command that takes effect counts as replicated and committed.
    """
    commits: list[Note] = [
        *(commit.note for commit in states.commits.values() if commit.entry[0]),
        *notes_of(AcknowledgedNote, notes),
        *(note for note in notes_of(AppliedNote, notes) if note.value),
        *(
            Note(line=int(it["responded"]), t=it["t"])
            for it in answers
            if it["operation"] == "get" and it["result"] is not None
        ),
    ]
    first_line = min((note.line for note in commits), default=inf)
    first_time = min((note.t for note in commits), default=inf)
    shown = {
        "election": states.elections,
        "second_candidate": len({note.server for note in states.elections.values()}) > 1,
        "replication": commits,
        "commit": commits,
        "election_after_commit": any(note.t > first_time for note in states.elections.values())
        or any(line > first_line for line, _ in messages.leaders.values()),
    }
    return {*messages.milestones, *(name for name in shown if shown[name])}
