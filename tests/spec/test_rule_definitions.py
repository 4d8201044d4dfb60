"""Each rule of an extension is broken by exactly the steps that a second definition rejects.

The rules that the proof assumes have their second definition there (``test_proof_random.py``).
"""

from dataclasses import replace

import pytest

from raft_ref import Send
from spec.extensions.snapshots.rules import with_current_snapshots
from spec.rule_forms import Mismatch
from spec.rules import RULES, RULES_BY_ID
from tests.support.arbitrary_observations import EVERYONE, ObservedFacts, observed_facts

pytestmark = pytest.mark.expensive

DEFINITIONS = {}


def breaks(rule: str, events: str = "", outputs: str = "", disks: bool = False):
    """Declares a definition, and the kinds of events and outputs of the steps to try it on."""
    return lambda is_broken: DEFINITIONS.setdefault(rule, (is_broken, (events, outputs, disks)))


def has_leader(s: ObservedFacts) -> bool:
    return s.old.leads or s.known.in_contact


def campaigns(s: ObservedFacts) -> bool:
    return s.old.role in ("candidate", "pre_candidate")


def stands(s: ObservedFacts) -> bool:
    return s.new.role == "candidate" or s.is_elected


def last_entry(request) -> tuple[int, int]:
    return request.last_log_term, request.last_log_index


def answers(s: ObservedFacts) -> list:
    return [each for each in s.out("PreVoteReply") if each.destination == s.message.source]


def is_removed(state) -> bool:
    return state.last_change <= state.settled and 1 not in state.voters


# --- elections -----------------------------------------------------------------------------------

PRE_VOTES = "PreVote", "PreVoteReply PreVoteReply PreVote AppendEntries AppendEntriesReply"


@breaks("CONTACT-VOTE", "RequestVote")
def _(s):
    return has_leader(s) and not (s.keeps_term or s.message.by_transfer)


@breaks("QUORUM-CHECK", "QuorumCheck QuorumCheck HeartbeatTimeout")
def _(s):
    heard = frozenset({1, 2, 3}) - s.known.silent_peers
    return s.on == "QuorumCheck" and s.keeps_leading and not s.old.in_force.is_quorum(heard)


@breaks("REJOIN", "PreVote AppendEntries RequestVote", PRE_VOTES[1], disks=True)
def _(s):
    is_earlier = s.message.term - (s.on == "PreVote" and campaigns(s)) < s.old.term
    told = [
        each.destination
        for each in s.out("PreVoteReply") + s.out("AppendEntriesReply") + s.out("AppendEntries")
        if each.term >= s.old.term
    ]
    is_owed = is_earlier and s.on != "RequestVote" and not s.observed.after.disk.writes
    if s.on == "AppendEntries" and s.keeps_leading:
        told += s.new.in_force.servers
    return is_owed and s.message.source not in told


@breaks("PREVOTE-NO-EFFECT", *PRE_VOTES)
def _(s):
    return s.new.vote != s.old.vote if s.keeps_term else s.new.vote or s.new.term >= s.message.term


@breaks("PREVOTE-TRUTHFUL", *PRE_VOTES)
def _(s):
    return any(
        each.term - s.new.term != 1 or last_entry(each) > s.new.position
        for each in s.out("PreVote")
    ) or any(
        each.term != (s.message.term if each.vote_granted else s.new.term) for each in answers(s)
    )


@breaks("PREVOTE-CONTACT", *PRE_VOTES)
def _(s):
    return has_leader(s) and s.message.term > s.old.term and any(a.vote_granted for a in answers(s))


@breaks("PREVOTE-UP-TO-DATE", *PRE_VOTES)
def _(s):
    given, theirs = {each.vote_granted for each in answers(s)}, last_entry(s.message)
    if theirs > s.old.position:
        return False in given and campaigns(s) and s.message.term > s.old.term
    return True in given and theirs != s.old.position


@breaks("PREVOTE-QUORUM", "PreVoteReply PreVoteReply TimeoutNow ElectionTimeout")
def _(s):
    grants = s.on == "PreVoteReply" and s.message.vote_granted and s.message.term - s.old.term == 1
    granted = s.known.pre_votes | {1, s.message.source if grants else 1}
    adopts = s.on == "PreVoteReply" and not s.message.vote_granted and s.message.term == s.new.term
    only_stays = s.old.role == s.new.role == "candidate" and not s.out("RequestVote")
    is_excused = s.on == "TimeoutNow" or (adopts and only_stays)
    return s.observed.starts_election and not (is_excused or s.new.in_force.is_quorum(granted))


@breaks("TRANSFER-TARGET", "HeartbeatTimeout ClientRequest TransferTimeout", "TimeoutNow NotLeader")
def _(s):
    sender = s.old if s.observed.steps_down else s.new
    voters = s.old.voters | (set() if sender is s.old else s.new.voters)
    may_send = sender.leads and s.now.match_index.get(2, 0) >= sender.last
    if sender is s.old:
        voters |= {
            n for n in (2,) if replace(s.observed.after, state=s.old.state).members.is_voter(n)
        }
    return (
        any(
            not (may_send and each.term == sender.term and 2 in voters)
            for each in s.out("TimeoutNow")
        )
        or (s.known.sent_timeout_now and s.now.sent_timeout_now and s.new.last > s.old.last)
        or (s.now.transfer_abandoned and s.out("NotLeader"))
    )


@breaks("TRANSFER-STANDS", "TimeoutNow", "PreVote RequestVote RequestVote")
def _(s):
    return s.out("PreVote") or (s.message.term < s.old.term and s.observed.starts_election)


# --- leases --------------------------------------------------------------------------------------


@breaks("LEASE-KEPT", "RequestVote HeartbeatTimeout")
def _(s):
    promised = s.now.lease.promised_term
    is_new = (s.new.term, s.new.vote) != (s.old.term, s.old.vote)
    return (
        promised
        and not s.now.lease.is_unanswered
        and s.new.term > promised
        and s.new.vote
        and is_new
    )


def is_early(s: ObservedFacts, *, after_transfer: bool) -> bool:
    would_hold = s.now.lease.has_transferred and s.now.reads.confirmed > s.now.lease.expired
    reads = [read for _, read in s.observed.answered_reads]
    early = any(read.inherited_index is not None and not read.is_confirmed for read in reads)
    return early and would_hold == after_transfer


LEASES = "HeartbeatTimeout ReadRequest", "ReadReady ReadReady TimeoutNow RequestVote"


@breaks("LEASE-GRANT", *LEASES)
def _(s):
    return is_early(s, after_transfer=False)


@breaks("LEASE-TRANSFER", *LEASES)
def _(s):
    has_led = s.now.reads.inherited_index is not None
    return (
        is_early(s, after_transfer=True)
        or any((each.term, has_led) != (s.new.term, True) for each in s.out("TimeoutNow"))
        or any(each.by_transfer > s.now.lease.is_transferee for each in s.out("RequestVote"))
    )


# --- members -------------------------------------------------------------------------------------


def appended(s: ObservedFacts) -> list:
    """The configurations that a leader appends: index, the one before, and the new one."""
    new = [each for each in s.new.changes.items() if s.keeps_leading and each[0] > s.old.last]
    return [(index, s.new.members(index - 1) or EVERYONE, members) for index, members in new]


def of_voters(state) -> set[int]:
    """The indexes of the configurations that change more than learners."""
    changes = state.changes.items()
    return {at for at, new in changes if new.halves != (state.members(at - 1) or EVERYONE).halves}


@breaks("MEMBERS-ADJACENT")
def _(s):
    def follows(old, new) -> bool:
        if old.outgoing:
            return new.halves in (old.halves, (old.voters, frozenset()))
        return new.outgoing == old.voters or not (new.outgoing or len(old.voters ^ new.voters) > 1)

    return not all(follows(old, new) for _, old, new in appended(s))


@breaks("MEMBERS-ONE")
def _(s):
    earlier, new = [s.new.base, *of_voters(s.new)], {index for index, _, _ in appended(s)}
    return any(s.old.settled < at < index for index in new & of_voters(s.new) for at in earlier)


@breaks("MEMBERS-OWN-TERM")
def _(s):
    simple = [(old, new) for _, old, new in appended(s) if not old.outgoing | new.outgoing]
    is_settled = s.old.terms.get(s.old.settled) == s.old.term
    return not is_settled and any(old.voters != new.voters for old, new in simple)


@breaks("MEMBERS-CANDIDATE")
def _(s):
    begins = s.old.role == "candidate" if s.keeps_term else s.new.vote == 1 or not s.new.leads
    return stands(s) and not (begins and s.old.position == s.new.position)


@breaks("MEMBERS-KNOWN-COMMITTED")
def _(s):
    is_bound = stands(s) or (s.on == "Restart" and s.new.leads)
    return is_bound and sum(index > s.new.commit for index in of_voters(s.new)) > 1


@breaks("CAMPAIGN-APPLIED")
def _(s):
    last = max([s.new.base, *(index for index in s.new.changes if index <= s.new.commit)])
    return stands(s) and last > min(s.new.settled, max(s.old.commit, s.old.base))


@breaks("SNAPSHOT-MEMBERS", "InstallSnapshot InstallSnapshot InstallSnapshot Compact Restart")
def _(s):
    allowed = {s.message.members} - {None} if s.observed.installs else set()
    allowed |= set() if s.observed.replaces_log else {s.old.members(s.new.base) or EVERYONE}
    is_bound = allowed and s.new.base >= s.old.base and s.on != "Restart"
    return is_bound and (s.new.members(0) or EVERYONE) not in allowed


@breaks("MEMBERS-LATEST")
def _(s):
    return s.new.state.members not in (None, s.new.in_force)


@breaks("MEMBERS-APPLIED")
def _(s):
    indexes = [s.now.last_applied] if s.now.last_applied else range(s.new.settled + 1)
    applied = [s.new.members(index) or EVERYONE for index in indexes]
    return s.new.state.members not in (None, s.new.in_force, *applied)


@breaks("CAMPAIGN-MEMBER")
def _(s):
    return s.observed.starts_election and is_removed(s.new)


@breaks("VOTE-STRANGER", "RequestVote")
def _(s):
    is_owed = s.message.term > s.old.term and last_entry(s.message) >= s.old.position
    is_given = s.new.term == s.message.term and s.new.vote == s.message.source
    is_sticky = has_leader(s) or getattr(s.old.state.role, "in_contact", False)
    if 1 in s.old.voters and s.new.term == s.message.term:
        is_owed = is_owed and last_entry(s.message) != s.old.position
    return is_owed and {1, s.message.source} - s.old.voters and not (is_sticky or is_given)


@breaks("REMOVED-LEADER", "HeartbeatTimeout HeartbeatTimeout ClientRequest", "AppendEntries")
def _(s):
    return (
        s.on == "HeartbeatTimeout"
        and s.keeps_leading
        and s.out("AppendEntries")
        and is_removed(s.old)
    )


# --- disks ---------------------------------------------------------------------------------------

DISKS = "HeartbeatTimeout", "RequestVote RequestVoteReply AppendEntriesReply", True


def leaving(s: ObservedFacts, kind: str) -> list:
    waiting = {message for write in s.observed.after.disk.writes for message in write.messages}
    return [each for each in s.out(kind) if each not in waiting]


def would_forget(s: ObservedFacts, term: int, vote: int) -> bool:
    durable = s.observed.after.disk.durable
    return durable.current_term <= term and (durable.current_term, durable.voted_for) != (
        term,
        vote,
    )


@breaks("VOTE-DURABLE", *DISKS)
def _(s):
    return any(
        e.vote_granted and would_forget(s, e.term, 2) for e in leaving(s, "RequestVoteReply")
    )


@breaks("VOTE-REQUEST-DURABLE", DISKS[0], "RequestVote AppendEntries InstallSnapshot", True)
def _(s):
    requests = leaving(s, "AppendEntries") + leaving(s, "InstallSnapshot")
    if s.new.vote == 1 and any(would_forget(s, each.term, 1) for each in requests):
        return True
    last, durable = s.new.members(s.new.last), s.observed.after.disk.durable
    if last and not last.is_voter(1) and s.new.vote != 1:
        return any(durable.current_term < each.term for each in leaving(s, "RequestVote"))
    return any(would_forget(s, each.term, 1) for each in leaving(s, "RequestVote"))


@breaks("VOTE-STORED-WITH-TERM", *DISKS)
def _(s):
    old, new = s.observed.before.disk, s.observed.after.disk
    known = [old.durable, *(each.persistent for each in old.writes)]
    states = [old.durable, new.durable, *(each.persistent for each in new.writes)]
    for earlier, stored in zip(states, states[1:], strict=False):  # noqa: RUF007
        kept = earlier.voted_for if earlier.current_term == stored.current_term else None
        is_given = (stored.current_term, stored.voted_for) == (s.new.term, s.new.vote)
        is_legal = stored.current_term >= earlier.current_term and (
            stored.voted_for == kept or is_given
        )
        votes = [(each.current_term, each.voted_for) for each in (earlier, stored, *known)]
        is_rewritten = any(votes[:2] == votes[at : at + 2] for at in range(2, len(votes)))
        if stored not in known and not is_legal and not is_rewritten:
            return True
    return False


@breaks("CANDIDATE-NEW-TERM", *DISKS)
def _(s):
    active = ("candidate", "leader")
    return s.keeps_term and s.old.role not in active and s.new.role in active


# --- the comparisons -----------------------------------------------------------------------------


@pytest.mark.parametrize("rule", DEFINITIONS)
def test_a_rule_rejects_what_it_says(rule: str) -> None:
    is_broken, kinds = DEFINITIONS[rule]
    steps = observed_facts(*kinds)
    found = [RULES_BY_ID[rule].predicate(each.observed) is not None for each in steps]
    for step, is_found in zip(steps, found, strict=True):
        assert is_found == bool(is_broken(step)), step.observed
    assert 3 <= sum(found) < len(steps) - 3


@pytest.mark.parametrize("rule", [each.id for each in RULES])
def test_a_diagnosis_sets_two_different_values_against_each_other(rule: str) -> None:
    _, kinds = DEFINITIONS.get(rule, (None, DISKS if "DURABLE" in rule else ("", "", False)))
    verdicts = (
        RULES_BY_ID[rule].predicate(each.observed) for each in observed_facts(*kinds)[:1500]
    )
    for found in {each for each in verdicts if isinstance(each, Mismatch)}:
        parts = found.conjunct, found.expected, found.observed
        assert found.expected != found.observed
        assert all(
            part and not {"None", "SNone", "True", "False"} & {*part.split()} for part in parts
        )


def test_a_snapshot_sent_after_a_further_compaction_counts_as_the_senders_own() -> None:
    replaced = 0
    for s in observed_facts("HeartbeatTimeout", "InstallSnapshot InstallSnapshot Apply"):
        log, outputs = s.new.state.log, with_current_snapshots(s.observed).outputs
        for old, new in zip(s.observed.outputs, outputs, strict=True):
            sent = getattr(old, "message", None)
            if (
                sent
                and sent.last_included_index < log.snapshot_index
                and sent.last_included_term <= log.snapshot_term
            ):
                base = dict(
                    zip(("last_included_index", "last_included_term"), log.base, strict=True)
                )
                old = Send(replace(sent, **base, members=log.snapshot_members or sent.members))
                replaced += 1
            assert new == old
    assert replaced > 20
