"""Checking steps with messages that cannot be read, several steps at once, and deviations."""

import pickle
from dataclasses import replace

import pytest

from raft_ref import (
    Apply,
    Candidate,
    CommitClaim,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    IndexMap,
    Leader,
    Message,
    NodeState,
    Output,
    PreVote,
    PreVoteReply,
    Restart,
    Send,
)
from raft_ref.types import Members
from spec.monitor.checker import STRICT, RuleChecker, atomic_steps
from spec.monitor.profiles import DEVIATIONS, PROFILES, Profile
from spec.monitor.run import RunMonitor
from spec.observation.events import UnknownMessage
from spec.observation.evidence import APPLY_EVIDENCE, MESSAGE_EVIDENCE, Evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, becomes_leader, observe, stays_leader
from spec.property_forms import Renaming, Step
from spec.renaming import rename
from spec.rule_forms import Mismatch, NotDecidable, Rule
from spec.rules import RULES, RULES_BY_ID
from tests.support.deviating_steps import STEPS, pre_vote
from tests.support.observed_steps import (
    BREACHES,
    CANDIDATE,
    LEADER,
    LED,
    A,
    B,
    C,
    append,
    request_vote,
    server,
    snapshot,
    step,
    success,
    vote,
)

EVERYTHING = Evidence(
    votes_granted=frozenset({1, 2, 3}),
    match_index=IndexMap(((1, 9), (2, 9), (3, 9))),
    confirmed_index=9,
    leader_commit=9,
    leaders=frozenset({1, 2, 3}),
    last_applied=9,
    highest_applied=9,
    applied_unseen=9,
    snapshot_at_start=9,
)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("rule_id", "seen"),
    BREACHES,
    ids=[f"{rule_id}-{number}" for number, (rule_id, _) in enumerate(BREACHES)],
)
def test_only_the_evidence_that_a_rule_names_may_allow_what_it_forbids(
    rule_id: str, seen: ObservedStep
) -> None:
    rule = RULES_BY_ID[rule_id]
    others = {
        name: getattr(EVERYTHING, name)
        for name in MESSAGE_EVIDENCE | APPLY_EVIDENCE
        if name not in rule.allowed_by
    }

    def with_evidence(monitored: MonitorState, evidence: Evidence) -> MonitorState:
        return replace(monitored, evidence=evidence)

    for more in ({}, others):
        before, after = (
            with_evidence(each, replace(each.evidence.only(rule.allowed_by), **more))
            for each in (seen.before, seen.after)
        )
        assert isinstance(rule.check(replace(seen, before=before, after=after)), Mismatch)


def having_read(seen: ObservedStep, *unread: UnknownMessage) -> ObservedStep:
    """``seen`` after messages that could not be read."""
    evidence = replace(seen.after.evidence, unknown_messages=frozenset(unread))
    return replace(seen, after=replace(seen.after, evidence=evidence))


BALLOT = UnknownMessage(2, "Ballot")
ALLOWED = [rule for rule in RULES if rule.allowed_by & MESSAGE_EVIDENCE]
ASKED = [rule for rule in RULES if "arrival" in rule.allowed_by]


def breach_of(rule: Rule) -> ObservedStep:
    """A step that breaks ``rule``, and that further messages may have allowed."""
    if rule.id == "COMMIT-CURRENT-TERM":  # had the last entry been acknowledged, too
        leader = server(2, 1, LEADER, (A, C))
        return step(leader, success(1, term=2), replace(leader, commit_index=1))
    return next(seen for rule_id, seen in BREACHES if rule_id == rule.id)


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.id)
def test_after_messages_that_cannot_be_read_a_breach_may_be_none(rule: Rule) -> None:
    """Only where a message may have allowed it; what is obeyed stays obeyed."""
    breach = breach_of(rule)
    blind = having_read(breach, UnknownMessage(None, "Ballot"))
    undecided = NotDecidable(("Ballot",))
    assert (
        rule.check(blind) == undecided
        if rule in ALLOWED
        else isinstance(rule.check(blind), Mismatch)
    )
    quiet = step(server(), HeartbeatTimeout(), server())
    assert rule.check(having_read(quiet, UnknownMessage(None, "Ballot"))) is None


@pytest.mark.parametrize("rule", ASKED, ids=lambda rule: rule.id)
def test_only_the_message_that_arrives_may_allow_what_one_that_arrives_allows(rule: Rule) -> None:
    breach = replace(breach_of(rule), event=HeartbeatTimeout())
    assert isinstance(rule.check(having_read(breach, BALLOT)), Mismatch)
    assert rule.check(replace(breach, event=BALLOT)) == NotDecidable(("Ballot",))


def test_where_evidence_is_incomplete_a_breach_may_be_none() -> None:
    rule, unseen = RULES_BY_ID["APPLY-ORDER"], frozenset({"last_applied"})
    for breach in (seen for rule_id, seen in BREACHES if rule_id == rule.id):
        assert rule.check(breach, incomplete=unseen) == NotDecidable(tuple(unseen))
        assert isinstance(rule.check(breach, incomplete=frozenset({"votes_granted"})), Mismatch)


def test_messages_that_cannot_be_read_are_remembered_as_long_as_the_term() -> None:
    monitored = MonitorState(1, Members.all_voting({1, 2, 3}), server())
    seen = observe(monitored, BALLOT, server(), ())
    assert seen.after.evidence == Evidence(unknown_messages=frozenset({BALLOT}))
    later = observe(seen.after, ElectionTimeout(), server(2, 1, role=Candidate(frozenset({1}))), ())
    assert later.after.evidence == Evidence()


def test_what_makes_a_candidate_brings_no_vote_of_its_term() -> None:
    """A vote of the new term is given when the candidate asks for it, not before."""
    before = MonitorState(1, Members.all_voting({1, 2, 3}), server(1))
    assert observe(before, BALLOT, server(2, 1, CANDIDATE), ()).after.evidence == Evidence()
    follower = observe(before, BALLOT, server(2), ())
    assert follower.after.evidence == Evidence(unknown_messages=frozenset({BALLOT}))


FIVE = frozenset({1, 2, 3, 4, 5})


def elected(*unread: UnknownMessage, grants: frozenset[int] = frozenset()) -> ObservedStep:
    """A candidate of five comes to lead by its own timer, with these votes of others."""
    monitored = MonitorState(
        1,
        Members.all_voting(FIVE),
        server(1, 1, CANDIDATE),
        Evidence(grants, unknown_messages=frozenset(unread)),
    )
    return observe(monitored, HeartbeatTimeout(), server(1, 1, Leader(IndexMap(), IndexMap())), ())


@pytest.mark.parametrize(
    ("seen", "is_decided"),
    [
        (elected(BALLOT), True),
        (elected(BALLOT, UnknownMessage(2, "Slip")), True),
        (elected(BALLOT, UnknownMessage(3, "Ballot")), False),
        (elected(BALLOT, grants=frozenset({3})), False),
        (elected(BALLOT, grants=frozenset({2})), True),
        (elected(BALLOT, UnknownMessage(9, "Ballot")), True),
        (elected(UnknownMessage(None, "Ballot")), False),
        (
            elected(UnknownMessage(2, "AppendEntries"), UnknownMessage(3, "AppendEntriesReply")),
            True,
        ),
    ],
)
def test_each_sender_can_have_given_one_vote(seen: ObservedStep, is_decided: bool) -> None:
    verdict = RULES_BY_ID["ELECT-QUORUM"].check(seen)
    assert isinstance(verdict, Mismatch if is_decided else NotDecidable)


def test_an_acknowledgement_reaches_no_further_than_the_log() -> None:
    leader = server(1, 1, Leader(IndexMap(), IndexMap()), log=(A, A))
    monitored = MonitorState(
        1,
        Members.all_voting(FIVE),
        leader,
        Evidence(unknown_messages=frozenset({BALLOT, UnknownMessage(3, "Ballot")})),
    )
    rule = RULES_BY_ID["COMMIT-QUORUM"]
    seen = observe(monitored, HeartbeatTimeout(), replace(leader, commit_index=2), ())
    assert isinstance(rule.check(seen), NotDecidable)
    alone = having_read(seen, BALLOT)
    assert isinstance(rule.check(alone), Mismatch)
    assert isinstance(rule.check(seen, reported=frozenset({"AppendEntriesReply"})), Mismatch)


@pytest.mark.parametrize(
    ("rule_id", "kind"),
    [
        ("ELECT-QUORUM", "RequestVoteReply"),
        ("COMMIT-QUORUM", "AppendEntriesReply"),
        ("COMMIT-CURRENT-TERM", "AppendEntriesReply"),
    ],
)
def test_what_is_reported_by_its_kind_comes_in_no_other(rule_id: str, kind: str) -> None:
    rule = RULES_BY_ID[rule_id]
    everybody = [UnknownMessage(source, "Ballot") for source in (1, 2, 3)]
    blind = having_read(breach_of(rule), *everybody)
    others = {"RequestVote", "RequestVoteReply", "AppendEntries", "AppendEntriesReply"} - {kind}
    assert isinstance(rule.check(blind, reported=frozenset({kind})), Mismatch)
    assert isinstance(rule.check(blind, reported=frozenset(others)), NotDecidable)
    itself = having_read(blind, *everybody, *(UnknownMessage(source, kind) for source in (1, 2, 3)))
    assert isinstance(rule.check(itself, reported=frozenset({kind})), NotDecidable)


@pytest.mark.parametrize("granted", [True, False])
def test_votes_are_known_to_be_reported_once_one_was(granted: bool) -> None:
    """In the run: S1 leads after messages that cannot be read, with nobody's vote."""
    candidate = server(1, 1, CANDIDATE)
    monitor = RunMonitor((candidate, server(1), server(1)))
    reply = Send(vote(source=2, granted=granted))
    list(monitor.observe(Step(2, server(1), HeartbeatTimeout(), server(1, 1), (reply,))))
    for source in (2, 3):
        ballot = UnknownMessage(source, "Ballot")
        assert not list(monitor.observe(Step(1, candidate, ballot, candidate, ())))
    leader = server(1, 1, Leader(IndexMap(), IndexMap()))
    broken = [
        rule.id for rule, _ in monitor.observe(Step(1, candidate, HeartbeatTimeout(), leader, ()))
    ]
    assert broken == (["ELECT-QUORUM"] if granted else [])
    assert monitor.undecided.get("ELECT-QUORUM") == (None if granted else ("Ballot",))


def test_what_could_not_be_read_is_renamed_with_its_sender() -> None:
    evidence = Evidence(unknown_messages=frozenset({BALLOT, UnknownMessage(None, "Ballot")}))
    renamed = rename(evidence, Renaming((3, 1, 2)))
    assert renamed.unknown_messages == {UnknownMessage(1, "Ballot"), UnknownMessage(None, "Ballot")}


# --- several steps at once -----------------------------------------------------------------------


def at_once(after: NodeState, *outputs: Output | Message) -> list[str]:
    """The rules that are broken by a candidate that becomes ``after`` by a second vote."""
    seen = step(server(1, 1, CANDIDATE), vote(source=2), after, *outputs)
    single = tuple(atomic_steps(seen))
    return [rule.id for rule in RULES if isinstance(RuleChecker().check(rule, single), Mismatch)]


def test_a_new_leader_may_at_once_append_an_entry_of_its_own() -> None:
    leader = Leader(IndexMap(), IndexMap())
    assert at_once(server(1, 1, role=leader, log=(A,)), append(A, source=1)) == []
    assert at_once(server(1, 1, role=leader, log=(C,))) == ["LEADER-ENTRY-TERM"]
    assert at_once(server(1, 1, role=leader, log=(A,), commit=1)) == ["COMMIT-QUORUM"]
    assert at_once(server(1, 1, role=leader, log=(A,)), append(C, source=1)) != []


def led_on(servers: frozenset[int], after: NodeState) -> list[str]:
    """The rules that are broken by a leader of term 1 whose election timer fires."""
    leader = server(1, 1, Leader(IndexMap(), IndexMap()), log=(A,), commit=1)
    seen = observe(
        MonitorState(1, Members.all_voting(servers), leader), ElectionTimeout(), after, ()
    )
    single = tuple(atomic_steps(seen))
    return [rule.id for rule in RULES if isinstance(RuleChecker().check(rule, single), Mismatch)]


def test_a_leader_of_an_earlier_term_becomes_leader_of_a_new_one() -> None:
    leads, again = server(1, 1, LEADER), server(2, 1, LEADER)
    assert becomes_leader(leads, again)
    assert not becomes_leader(leads, leads)
    assert not becomes_leader(leads, server(2, 1, CANDIDATE))
    assert becomes_leader(server(1, 1, CANDIDATE), leads)
    assert becomes_leader(server(1), leads)  # in one step, where it is a majority by itself
    assert stays_leader(leads, leads)
    assert not stays_leader(leads, again)
    won = observe(MonitorState(1, Members.all_voting({1}), leads), ElectionTimeout(), again, ())
    assert won.becomes_leader
    assert not won.is_elected, "ELECT-QUORUM leaves it to TERM-STEP-DOWN"


def test_a_server_alone_may_lead_one_term_after_the_other_and_append_at_once() -> None:
    """A server that is a majority by itself wins any election that it begins."""
    leads = Leader(IndexMap(), IndexMap())
    alone, again = frozenset({1}), server(2, 1, leads, log=(A, C), commit=2)
    assert led_on(alone, server(2, 1, leads, log=(A,), commit=1)) == []
    assert led_on(alone, again) == []
    assert led_on(alone, server(2, 1, leads, log=(A, B), commit=1)) == ["LEADER-ENTRY-TERM"]
    assert "TERM-STEP-DOWN" in led_on(frozenset({1, 2, 3}), again)


def test_a_server_alone_may_be_elected_append_commit_and_apply_at_once() -> None:
    leader = Leader(IndexMap(), IndexMap())
    before = MonitorState(1, Members.all_voting({1}), server(0))
    after = server(1, 1, role=leader, log=(A,), commit=1)
    for applied, broken in [((A,), []), ((A, A), ["APPLY-COMMITTED", "APPLY-ORDER"])]:
        outputs = tuple(Apply(index, entry) for index, entry in enumerate(applied, start=1))
        single = tuple(atomic_steps(observe(before, ElectionTimeout(), after, outputs)))
        found = [
            rule.id for rule in RULES if isinstance(RuleChecker().check(rule, single), Mismatch)
        ]
        assert found == broken[:1] if len(outputs) > 1 else found == broken


def broken_by(seen: ObservedStep) -> list[str]:
    """The rules that a step breaks."""
    return [rule.id for rule, found in STRICT.verdicts(seen) if isinstance(found, Mismatch)]


def test_a_server_may_start_an_election_as_soon_as_it_has_restarted() -> None:
    led = server(1, 1, LEADER, (A,), commit=1)
    again = server(2, 1, LEADER, (A,))
    assert broken_by(step(led, Restart(), server(2, 1, CANDIDATE, (A,)))) == []
    assert "ELECT-QUORUM" in broken_by(step(led, Restart(), again))
    alone = MonitorState(1, Members.all_voting({1}), led)
    assert broken_by(observe(alone, Restart(), again, ())) == []
    assert "LOG-SOURCE" in broken_by(step(led, Restart(), server(2, 1, CANDIDATE)))
    assert "TERM-ADOPT" in broken_by(step(led, Restart(), server(2, None, log=(A,))))


# --- requests that are taken in part -------------------------------------------------------------


def test_a_server_may_take_the_first_entries_of_a_request_alone() -> None:
    """As if its leader had sent no more."""
    request, takes = append(A, B), server(1, log=(A,))
    assert broken_by(step(server(1), request, takes, success(1, source=1))) == []
    assert broken_by(step(server(1), request, takes, success(2, source=1))) == ["ACK-CONFIRMED"]


def test_a_server_may_remove_an_entry_that_conflicts_with_prev_log_term() -> None:
    """It refuses the request, since its entry at prevLogIndex is of another term."""
    held = server(3, log=(A, B, B))
    conflict = append(term=3, prev=(2, 3))
    assert broken_by(step(held, conflict, server(3, log=(A,)))) == []
    for log in ((), (A, B)):
        assert broken_by(step(held, conflict, server(3, log=log))) == ["FOLLOWER-SPLICE-CONFLICT"]
    matching = append(term=3, prev=(2, B.term))
    assert broken_by(step(held, matching, server(3, log=(A,)))) == ["FOLLOWER-SPLICE-CONFLICT"]


# --- profiles ------------------------------------------------------------------------------------


TOLERATED = {
    "acknowledges-what-is-committed": (
        step(
            server(2, log=(A,), commit=1),
            append(term=2),
            server(2, log=(A,), commit=1),
            success(1, term=2, source=1),
        ),
        step(
            server(2, log=(A,)),
            append(term=2),
            server(2, log=(A,)),
            success(1, term=2, source=1),
        ),
    ),
    "keeps-a-claimed-commit-index": tuple(
        step(
            server(2, role=LEADER, log=(A,)),
            HeartbeatTimeout(),
            server(2, role=LEADER, log=(A,), commit=1),
            evidence=Evidence(highest_commit=claimed),
        )
        for claimed in (1, 0)
    ),
    "loser-forgets-its-vote": (
        step(server(vote=1, role=CANDIDATE), append(), server()),
        step(server(vote=2), append(), server()),
    ),
    "empty-request-truncates": (
        step(server(2, log=(A,)), append(term=2), server(2)),
        step(server(2, log=(A,)), append(term=2, prev=(1, 1)), server(2)),
    ),
    "pre-votes-spread-the-term": tuple(
        step(server(2, 1, role), pre_vote(1), server(2, 1, role)) for role in (CANDIDATE, LEADER)
    ),
    "half-commits": tuple(
        observe(
            MonitorState(1, Members.all_voting(servers), LED),
            HeartbeatTimeout(),
            replace(LED, commit_index=1),
            (),
        )
        for servers in ({1, 2}, {1, 2, 3})
    ),
    "commits-a-change-by-the-old-quorum": tuple(
        step(server(1, 1, LEADER, log), success(len(log)), server(1, 1, LEADER, log, len(log)))
        for adds in [Entry(1, None, Members.all_voting(range(1, 6)))]
        for log in ((adds,), (adds, A))
    ),
    "nonvoter-keeps-its-vote": tuple(
        step(server(log=log), ElectionTimeout(), server(2, None, CANDIDATE, log))
        for log in ((Entry(1, None, Members.all_voting({2, 3})),), (A,))
    ),
    "loser-clears-its-vote": (
        step(server(vote=1, role=CANDIDATE), append(), server()),
        step(server(vote=2), append(), server()),
    ),
    "keeps-an-old-vote": tuple(
        step(server(vote=vote), append(term=2), server(2, vote=3)) for vote in (3, 2)
    ),
    "keeps-an-old-vote-while-refusing": tuple(
        step(server(vote=vote, log=(A,)), request_vote(term=2), server(2, vote=2, log=(A,)))
        for vote in (2, 3)
    ),
    "candidate-that-does-not-ask": tuple(
        step(server(vote=1, role=CANDIDATE), append(term=2), server(2, role=CANDIDATE), *sent)
        for sent in ((), (request_vote(term=2, source=1),))
    ),
    "acknowledges-in-an-old-term": tuple(
        step(server(2), append(term=term), server(2), success(0, term=1, source=1))
        for term in (2, 1)
    ),
    **dict.fromkeys(
        ("vote-confirms-the-log", "vote-claims-a-commit"),
        tuple(
            step(
                server(3, log=(A,)),
                replace(request_vote(term=3), committed=CommitClaim(1, term)),
                server(3, log=(A,), commit=1),
            )
            for term in (1, 2)
        ),
    ),
}
"""By deviation: a step that it tolerates, and one that breaks the same rule otherwise."""


@pytest.mark.parametrize(("term", "is_tolerated"), [(2, True), (1, False)])
def test_a_snapshot_is_acknowledged_in_an_old_term_like_entries(term, is_tolerated) -> None:
    taken = step(server(2), snapshot(1, 1, term), server(2), success(0, term=1, source=1))
    verdict = RuleChecker(profile=PROFILES["harmless"]).check(RULES_BY_ID["ACK-TERM"], [taken])
    assert isinstance(verdict, Mismatch) != is_tolerated


@pytest.mark.parametrize("rule", ["COMMIT-CONFIRMED", "COMMIT-CLAIMED"])
@pytest.mark.parametrize("claim", [CommitClaim(1, 1), CommitClaim(1, 2), None])
def test_a_pre_vote_commits_only_the_entry_that_it_names(rule, claim) -> None:
    common = {"source": 2, "destination": 1, "committed": claim}
    for message in (
        PreVote(**common, term=4, last_log_index=1, last_log_term=1),
        PreVoteReply(**common, term=3, vote_granted=False),
    ):
        taken = step(server(3, log=(A,)), message, server(3, log=(A,), commit=1))
        verdict = RuleChecker(profile=PROFILES["raft-rs"]).check(RULES_BY_ID[rule], [taken])
        assert isinstance(verdict, Mismatch) == (claim != CommitClaim(1, 1))


def test_every_deviation_is_tried() -> None:
    """These three are in test_profile_variants.py."""
    others = {"removed-leader-stays", "refuses-strangers", "non-voter-does-not-vote"}
    assert {*DEVIATIONS} == {*TOLERATED, *STEPS, *others}


@pytest.mark.parametrize("profile", PROFILES.values(), ids=PROFILES)
def test_a_profile_tolerates_its_deviations_and_nothing_else(profile: Profile) -> None:
    own = {each.id: each.rule for each in profile.deviations}
    rules = {each.id: each.rule for p in PROFILES.values() for each in p.deviations}
    for name, (tolerated, forbidden) in TOLERATED.items():
        rule = rules[name]
        strict = RuleChecker(features=frozenset({"pre_vote"}))
        lenient = replace(strict, profile=profile)
        assert isinstance(strict.check(rule, [tolerated]), Mismatch), name
        is_broken = isinstance(lenient.check(rule, [tolerated]), Mismatch)
        is_shared = name.startswith("loser-") and any(it.startswith("loser-") for it in own)
        assert is_broken == (name not in own and not is_shared), name
        assert isinstance(lenient.check(rule, [forbidden]), Mismatch), name


@pytest.mark.parametrize("profile", PROFILES.values(), ids=PROFILES)
def test_a_profile_is_the_same_in_another_process(profile: Profile) -> None:
    assert pickle.loads(pickle.dumps(profile)) == profile  # noqa: S301 - our own
