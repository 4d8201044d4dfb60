"""Three conditions for a Raft whose followers fetch entries from their leader, as in Kafka's KRaft.

A `Fetch` names an entry of the follower's log. If the leader lacks it, `FetchDiverged` says so, and
the follower cuts its log. Neither may misstate its log, and the follower may cut only what is
proved wrong. Each function returns a `Mismatch` if that is broken, and is called by a rule of
`spec.rules`.

ACK-CONFIRMED has `untrue_fetch`, APPEND-TRUTHFUL `untrue_divergence`, and FOLLOWER-SPLICE-CONFLICT
`unfounded_truncation`. The proof does not cover them. ``tests/support/pulling_model.py`` explores
servers that do everything they allow.
"""

from raft_ref.types import Log
from spec.describe import term_text
from spec.observation.extensions.pulling import FetchDiverged, LastEntryReply
from spec.observation.shared_log import differences
from spec.rule_forms import Mismatch


def untrue_fetch(fetch: LastEntryReply, log: Log) -> Mismatch | None:
    """The mismatch if the sender's ``log`` lacks the entry that a fetch or a reply names."""
    index, term = fetch.last_log_index, fetch.last_log_term
    held = log.term_at(index) if index else 0
    # A discarded entry is committed, so no acknowledgement of it can be harmful.
    if term == held or (0 < index < log.snapshot_index and term <= log.snapshot_term):
        return None
    where = f"the term of entry {index} in the {type(fetch).__name__}"
    return Mismatch(
        where, f"{term_text(held)}, as in the sender's log", str(term), key="fetch-position"
    )


def untrue_divergence(reply: FetchDiverged, log: Log) -> Mismatch | None:
    """The mismatch if the sender's ``log`` has an entry after ``end_index`` that it denies."""
    if log.snapshot_term > reply.last_log_term:
        # All entries in question are discarded, and the rule cannot look up the one at end_index.
        # But it accepts index 0 in every log.
        if reply.end_index or not reply.last_log_index:
            return None
        expected = "an entry of the sender's log, or a snapshot instead"
    else:
        end = min(log.last_index_of(reply.last_log_term), reply.last_log_index)
        if reply.end_index >= end:
            return None
        expected = f"at least {end}, since the sender's log has no term above "
        expected += f"{reply.last_log_term} up to there"
    where = "the end of the common entries in the FetchDiverged"
    return Mismatch(where, expected, str(reply.end_index), key="divergence-end")


def unfounded_truncation(reply: FetchDiverged, before: Log, after: Log) -> Mismatch | None:
    """The mismatch if a follower removes an entry that its leader may hold, for all that ``reply``
    says. It may remove fewer entries than it could, since its next fetch is compared again."""
    removed = next(differences(before, after, until=before.last_index), None)
    held = enumerate(before.entries, before.snapshot_index + 1)
    # By Log Matching, a log that lacks one entry also lacks all that follow it.
    absent = next((index for index, entry in held if reply.excludes(index, entry.term)), None)
    if removed is None or (absent is not None and absent <= removed):
        return None
    allowed = "none, since the leader may hold them all"
    if absent is not None:
        allowed = f"at most those from index {absent} on, which the leader lacks"
    return Mismatch(
        "the entries removed", allowed, f"those from index {removed} on", key="truncated-entries"
    )
