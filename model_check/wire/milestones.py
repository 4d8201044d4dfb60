"""Finds out whether a recording of a Raft cluster's messages shows enough to deserve a pass.

A run without a change of leader cannot violate Leader Completeness, however wrong the code is. So
after the checks, this module lists the *milestones* that occurred: events such as an election, a
commit, and an election after a commit. `model_check.adequacy` makes the verdict inconclusive if a
needed one is missing.
"""

from model_check.wire.all_checks import AllChecks
from model_check.wire.calls import NO_TERM
from model_check.wire.recording import WireRecording


def wire_milestones(wire: WireRecording, checks: AllChecks) -> list[str]:
    """Return the names of the milestones that a checked recording has reached."""
    leaders = {term: log.first.sender for term, log in checks.tree.leaders.items()}
    candidates = {*leaders.values(), *(server for server, _ in wire.messages.campaigns)}
    committing = [
        term
        for (_, term), progress in checks.knowledge.progress.items()
        if progress.announced[0] > wire.start_index
    ]
    shown = {
        "election": leaders,
        "second_candidate": len(candidates) > 1,
        "replication": any(each.highest != NO_TERM for each in checks.tree.carried.values()),
        "commit": committing,
        "election_after_commit": committing and min(committing) < max(leaders, default=NO_TERM),
    }
    return [name for name in shown if shown[name]]
