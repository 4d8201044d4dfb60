"""Keeps a check from passing if the adapter has shown no answers to clients, or no applying.

A Raft whose logs and messages are correct may still tell a client "ok" before a commit, or apply an
entry as it arrives. The checker sees that only if the *adapter*, the user's glue code, reports it.
A declaration is not enough: some run must have had such a report.
"""

from collections.abc import Collection

from model_check.adequacy import ANSWERS, APPLYING, Adequacy, report_adequacy
from model_check.stepped.setup import AdapterSetup
from spec.milestones import STORE_REPORTED, WRITE_ACKNOWLEDGED

_PROPERTIES = {
    ANSWERS: {"ClientAnswers"},
    APPLYING: {"StateMachineSafety", "StateMachineOrder"},
}
"""The properties that read each report. A user who has chosen only others needs none."""
_MILESTONES = {ANSWERS: {WRITE_ACKNOWLEDGED.name}, APPLYING: {"apply", STORE_REPORTED.name}}
_REMEDIES = {
    ANSWERS: "report the Raft's answers (in Python by client_write or write_answers, and in the "
    "kits for Go and Rust by Host.Answer with OwnAnswers)",
    APPLYING: "report what is applied (in Python by applied_state or applied)",
}


def unreported(
    setup: AdapterSetup, reached: Collection[str], *, is_exhaustive: bool = False
) -> Adequacy:
    """Return the reports that a check lacks, whose runs have ``reached`` these milestones.

    Without a commit there is nothing to report. An exhaustive search checks neither answers nor a
    key-value store. The adapter of a shipped library reports all that its library tells.
    """
    has_commit = "commit" in reached or "follower_commit" in reached
    if not has_commit or setup.adapter.is_shipped:
        return Adequacy()
    space = setup.space
    if is_exhaustive and space.key_value:
        return Adequacy()
    properties = space.chosen_properties if is_exhaustive else space.run_properties
    checked = {each.name for each in properties}
    lacking = {
        name: remedy
        for name, remedy in _REMEDIES.items()
        if _PROPERTIES[name] & checked and _MILESTONES[name].isdisjoint(reached)
    }
    return report_adequacy(lacking, setup.allow_untested)
