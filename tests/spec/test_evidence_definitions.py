"""After any step, each variable of the evidence has the value that a second definition gives it."""

from dataclasses import replace
from itertools import product
from operator import attrgetter

import pytest

from raft_ref import AppendEntries, Apply, Entry, HeartbeatTimeout, Log, Receive
from spec.observation.extensions.compaction import before_compaction
from spec.observation.extensions.reads import ALL_ROUNDS, PendingRead
from tests.support.arbitrary_observations import EVERYONE, ObservedFacts, observed_facts

pytestmark = pytest.mark.expensive

DEFINITIONS = {}


def defines(variable: str, start: object):
    """Declares a function of a step and the old value; in a new term, that is ``start``."""
    return lambda new: DEFINITIONS.setdefault(variable, (new, start))


KEPT, NOBODY = object(), frozenset()


def from_leader(s: ObservedFacts) -> bool:
    return s.on_current("AppendEntries") or s.on_current("InstallSnapshot")


def shows_leader(s: ObservedFacts) -> bool:
    """A snapshot of another server than the known leader does not."""
    known = (s.known.leaders if s.keeps_term else NOBODY) | ({1} if s.new.leads else NOBODY)
    is_relayed = s.on == "InstallSnapshot" and known and not known & {1, s.message.source}
    return from_leader(s) and not is_relayed


def applied(s: ObservedFacts) -> list[int]:
    return [each.index for each in s.step.outputs if type(each).__name__ in ("Apply", "Restore")]


@defines("last_applied", KEPT)
def _(s, old):
    return [0 if s.on == "Restart" else old, *applied(s)][-1]


@defines("highest_applied", KEPT)
def _(s, old):
    return max([old, *applied(s)])


@defines("effective_index", KEPT)
def _(s, old):
    reached = [min(index, s.new.commit) for index in (s.old.settled, *applied(s))]
    return None if old is None else max(s.new.base, *reached)


@defines("highest_commit", KEPT)
def _(s, old):
    claim = getattr(s.message, "leader_commit", getattr(s.message, "last_included_index", 0))
    return max(old, claim) if from_leader(s) else old


@defines("leaders", NOBODY)
def _(s, old):
    return (
        old | ({1} if s.new.leads else NOBODY) | ({s.message.source} if shows_leader(s) else NOBODY)
    )


def ends_attempt(s):
    return s.on == "ElectionTimeout" or (s.on == "Restart" and s.new.role != "pre_candidate")


@defines("pre_votes", NOBODY)
def _(s, old):
    if s.on == "PreVoteReply" and s.message.vote_granted and s.message.term > s.new.term:
        return old | {s.message.source}
    return NOBODY if ends_attempt(s) else old


@defines("late_pre_votes", NOBODY)
def _(s, old):
    if s.on == "PreVoteReply" and s.message.vote_granted and s.message.term >= s.new.term:
        return old | {s.message.source}
    return NOBODY if ends_attempt(s) else old


@defines("in_contact", False)
def _(s, old):
    lasts = old and s.on not in ("ContactLost", "ElectionTimeout", "Restart")
    return s.new.role == "follower" and (lasts or shows_leader(s))


@defines("in_log_contact", False)
def _(s, old):
    lasts = old and s.on not in ("ContactLost", "ElectionTimeout", "Restart")
    return s.new.role == "follower" and (lasts or s.on_current("AppendEntries"))


@defines("contact_expired", KEPT)
def _(s, old):
    may_begin = from_leader(s) or s.on in ("InstallSnapshot", "Restart", "UnknownMessage")
    return s.on in ("ContactLost", "ElectionTimeout") or (old and not may_begin)


@defines("silent_peers", NOBODY)
def _(s, old):
    heard = {s.message.source} if getattr(s.message, "term", None) == s.new.term else NOBODY
    if s.on == "UnknownMessage":
        heard = {s.step.event.source} - {None} or old
    silent = s.old.in_force.servers - {1} if s.on == "QuorumCheck" else old - heard
    return silent & s.new.in_force.servers if s.new.leads else NOBODY


@defines("transfer_abandoned", False)
def _(s, old):
    by_event = {"TransferTimeout": True, "TransferRequest": False, "UnknownMessage": False}
    return s.new.leads and by_event.get(s.on, old)


@defines("sent_timeout_now", False)
def _(s, old):
    first, last = (each.members(each.settled) or EVERYONE for each in (s.old, s.new))
    removed = s.old.settled != s.new.settled and {*first.voters, *first.outgoing}.difference(
        *last.halves
    )
    if any(getattr(s.old.state.role, "transferee", None) in half for half in last.halves):
        removed = False
    ends = s.on in ("TransferTimeout", "QuorumCheck", "ElectionTimeout", "TransferRequest")
    ends |= s.on == "UnknownMessage" and getattr(s.new.state.role, "transferee", None) is None
    return s.new.leads and not removed and bool(s.out("TimeoutNow") or (old and not ends))


# --- leases and reads ----------------------------------------------------------------------------


@defines("lease.expired", 0)
def _(s, old):
    if not s.new.leads:
        return ALL_ROUNDS if s.old.leads and s.keeps_term else old
    return max(old, s.step.event.round) if s.on == "LeaseExpired" else old


@defines("lease.has_transferred", False)
def _(s, old):
    return bool(old or s.out("TimeoutNow"))


@defines("lease.is_transferee", False)
def _(s, old):
    return old or (s.on == "TimeoutNow" and s.old.term < s.message.term + 1 == s.new.term)


@defines("lease.promised_term", KEPT)
def _(s, old):
    if s.on_current("AppendEntries") and s.message.round:
        return s.new.term
    is_proof = s.on in ("AppendEntries", "InstallSnapshot") or getattr(s.message, "by_transfer", 0)
    shown = s.message.term if is_proof else s.message.term + 1 if s.on == "TimeoutNow" else 0
    return None if shown > (old or 0) or s.on in ("ContactLost", "ElectionTimeout") else old


@defines("reads.sent", 0)
def _(s, old):
    return max([old, *(each.round for each in s.out("AppendEntries"))])


@defines("reads.received", 0)
def _(s, old):
    return max(old, s.message.round) if s.on_current("AppendEntries") else old


def as_leader(s: ObservedFacts) -> list:
    return [state for state in (s.old, s.new) if state.leads and state.term == s.new.term]


@defines("reads.commit_index", 0)
def _(s, old):
    return max([old, *(each.commit for each in as_leader(s))])


@defines("reads.inherited_index", None)
def _(s, old):
    first = [each.state.log.last_index_of(each.term - 1) for each in as_leader(s)]
    return first[0] if old is None and first else old


def changes_voters(s: ObservedFacts) -> bool:
    return s.old.in_force.halves != s.new.in_force.halves


def confirmed_by(s: ObservedFacts, *configurations) -> int:
    """The last round that a quorum has answered: on an answer, one of the old voters, too."""
    reads = s.known.reads if s.keeps_term else type(s.known.reads)()
    answered, confirmed = dict(reads.answered.pairs), reads.confirmed
    if s.on_current("AppendEntriesReply") and s.message.round:
        answered[s.message.source] = max(answered.get(s.message.source, 0), s.message.round)
        configurations = (s.old.in_force, *configurations)
    for members, number in product(
        configurations, range(max([reads.sent, *answered.values()]) + 1)
    ):
        if members.is_quorum(frozenset({1, *(n for n in answered if answered[n] >= number)})):
            confirmed = max(confirmed, number)
    return confirmed


@defines("reads.confirmed", 0)
def _(s, _old):
    return confirmed_by(s, *[s.new.in_force] * changes_voters(s))


@defines("reads.confirmed_at_change", 0)
def _(s, old):
    return confirmed_by(s) if changes_voters(s) else old


@defines("reads.revoked", 0)
def _(s, old):
    return s.known.reads.confirmed_at_change * s.keeps_term if changes_voters(s) else old


@defines("reads.pending", KEPT)
def _(s, old):
    known, reads, lease = s.known.reads, s.now.reads, s.now.lease
    anew = {"round": 0, "commit_index": 0, "inherited_index": None}
    pending = {e.id: e if s.keeps_term or e.is_confirmed else replace(e, **anew) for e in old}
    if s.on == "UnknownMessage" and not s.new.leads:
        pending = {
            number: replace(e, unknown_messages=e.unknown_messages | {s.step.event})
            for number, e in pending.items()
        }
    if s.on == "ReadRequest":
        began = known.sent, max(known.commit_index, s.old.commit * s.old.leads)
        pending.setdefault(s.step.event.id, PendingRead(s.step.event.id, *began * s.keeps_term))
    ended = {each.id for each in s.out("ReadReady") + s.out("ReadLost")}
    is_leased = not lease.has_transferred and lease.expired < reads.confirmed > reads.revoked
    is_safe = is_leased or s.new.voters == {1}
    return tuple(
        replace(
            read,
            inherited_index=reads.inherited_index,
            is_confirmed=is_safe or read.round < reads.confirmed,
        )
        if s.new.leads and not read.is_confirmed
        else read
        for read in pending.values()
        if read.id not in ended and s.on != "Restart"
    )


@pytest.mark.parametrize("variable", DEFINITIONS)
def test_a_variable_changes_as_it_says(variable: str) -> None:
    (new, start), value, changes = DEFINITIONS[variable], attrgetter(variable), 0
    for s in observed_facts("", "", False):
        old = value(s.known) if s.keeps_term or start is KEPT else start
        assert value(s.now) == new(s, old), s.observed
        changes += value(s.now) != old
    assert changes >= 3


# --- compactions within other steps --------------------------------------------------------------


def test_compacted_entries_are_put_back_if_and_only_if_each_was_seen() -> None:
    whole = Log((Entry(1, "a"), Entry(1, "b"), Entry(2, "c"), Entry(3, "d")))
    empty = {"source": 2, "destination": 1, "term": 3, "prev_log_term": 0, "leader_commit": 0}
    for first, held, base, sent, applies in product(
        range(2), range(1, 5), range(5), range(5), (0, 1)
    ):
        before = whole.truncate_from(held + 1).compacted(first)
        request = AppendEntries(**empty, prev_log_index=sent, entries=whole.entries[sent:])
        event = Receive(request) if sent < 4 else HeartbeatTimeout()
        outputs = [Apply(*each) for each in enumerate(whole.entries, 1)] * applies
        is_seen = first < base and (base <= held or sent <= held or applies)
        found = before_compaction(before, event, whole.compacted(base), outputs)
        assert found == (whole.compacted(first) if is_seen else None), (before, event, base)
        other = replace(whole.compacted(base), snapshot_term=9)
        assert before_compaction(before, event, other, outputs) is None
