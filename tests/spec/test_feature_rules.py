"""The rules of pre-vote, stickiness, check-quorum and transfer: what breaks each, and what is odd
but legal. The monitor collects the evidence itself, from short histories of server 1."""

from dataclasses import replace
from random import Random

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from model_check.raft.vacuity import unexercised
from raft_ref import (
    Apply,
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    Entry,
    Event,
    HeartbeatTimeout,
    LeaseExpired,
    Members,
    NotLeader,
    PreVote,
    QuorumCheck,
    RequestTimeout,
    RequestVoteReply,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from spec.monitor.checker import STRICT
from spec.observation.events import UnknownMessage
from spec.rules import FEATURE_RULES, RULES, rules_of
from tests.support.diagnoses import assert_reads_well
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    LED,
    A,
    append,
    request_vote,
    server,
    success,
    vote,
)
from tests.support.step_histories import (
    ALL,
    ASKING,
    GRANT,
    GRANTED,
    LONGER,
    ORDER,
    ORDERED,
    REFUSAL,
    RESIGNED,
    STANDING,
    History,
    answer,
    pre_vote,
    violations,
)
from tests.support.walks import walk

HANDED_OVER: History = (LED, success(1), TransferRequest(2), [ORDER])
REJECTION = replace(success(0, term=2, source=1), success=False)

BREACHES: list[tuple[str, History]] = [
    ("PREVOTE-NO-EFFECT", (server(), pre_vote(), server(2))),
    ("PREVOTE-NO-EFFECT", (server(), pre_vote(), server(vote=1))),
    ("PREVOTE-TRUTHFUL", (server(), ElectionTimeout(), [pre_vote(1, source=1)])),
    ("PREVOTE-TRUTHFUL", (server(), ElectionTimeout(), [pre_vote(length=1, source=1)])),
    ("PREVOTE-TRUTHFUL", (server(), pre_vote(), [answer(1, granted=True)])),
    ("PREVOTE-TRUTHFUL", (server(), pre_vote(), [answer(2, granted=False)])),
    ("PREVOTE-QUORUM", (server(), ElectionTimeout(), STANDING)),
    ("PREVOTE-QUORUM", (ASKING, replace(GRANTED, vote_granted=False), STANDING)),
    ("PREVOTE-CONTACT", (LED, pre_vote(length=1), [GRANT])),
    ("PREVOTE-CONTACT", (server(), append(), HeartbeatTimeout(), pre_vote(), [GRANT])),
    ("PREVOTE-UP-TO-DATE", (server(log=(A,)), pre_vote(), [GRANT])),
    ("PREVOTE-UP-TO-DATE", (ASKING, pre_vote(length=1), [REFUSAL])),
    ("CONTACT-VOTE", (LED, request_vote(2), server(2, log=(A,)))),
    (
        "CONTACT-VOTE",
        (server(0), append(), server(), replace(request_vote(2), source=3), server(2)),
    ),
    ("QUORUM-CHECK", (LED, success(1), QuorumCheck(), QuorumCheck())),
    ("QUORUM-CHECK", (server(2, 1, LEADER), QuorumCheck(), success(0), QuorumCheck())),
    ("REJOIN", (server(2), append())),
    ("REJOIN", (server(2), append(), [replace(REJECTION, term=1)])),
    ("REJOIN", (server(2), pre_vote(1))),
    ("REJOIN", (ASKING, pre_vote(1))),
    ("TRANSFER-TARGET", (server(), TransferRequest(2), [ORDER])),
    ("TRANSFER-TARGET", (LED, TransferRequest(2), [ORDER])),
    (
        "TRANSFER-TARGET",
        (server(1, 1, LEADER), TransferRequest(4), [replace(ORDER, destination=4)]),
    ),
    ("TRANSFER-TARGET", (*HANDED_OVER, ClientRequest("b"), LONGER)),
    ("TRANSFER-TARGET", (*HANDED_OVER, TransferTimeout(), ClientRequest("b"), [NotLeader(None)])),
    ("TRANSFER-STANDS", (server(), ORDERED, ASKING, [pre_vote(source=1)])),
]

LEGAL: dict[str, History] = {
    "adopts the current term of a pre-candidate": (server(), pre_vote(3), server(2)),
    "stands at once with a quorum": (ASKING, GRANTED, STANDING),
    "stands at the timeout after its quorum": (ASKING, GRANTED, ElectionTimeout(), STANDING),
    "stands on TimeoutNow": (server(), ORDERED, STANDING),
    "learns the term from TimeoutNow": (server(0), ORDERED, STANDING),
    "refuses a vote in term 0": (
        server(0),
        request_vote(1),
        [RequestVoteReply(source=1, destination=2, term=0, vote_granted=False)],
    ),
    "answers a stale leader with a heartbeat": (
        server(2, 1, LEADER),
        append(),
        [append(term=2, source=1)],
    ),
    "refuses in term 0": (server(0), pre_vote(1), [answer(0, granted=False)]),
    "ends a transfer at a forwarded request": (
        *HANDED_OVER,
        UnknownMessage(2, "Transfer"),
        ClientRequest("b"),
        LONGER,
    ),
    "ignores TimeoutNow": (server(), ORDERED),
    "ignores a PreVote for its term as a follower": (server(), pre_vote(1)),
    "ignores a PreVote": (server(), pre_vote()),
    "refuses after a restart": (server(), Restart(), pre_vote(length=1), [REFUSAL]),
    "refuses a rival with an equal log": (ASKING, pre_vote(), [REFUSAL]),
    "grants once contact is lost": (server(), append(), ContactLost(), pre_vote(), [GRANT]),
    "grants after a restart": (server(), append(), Restart(), pre_vote(), [GRANT]),
    "has no contact with a stale leader": (
        server(2),
        append(),
        [REJECTION],
        request_vote(3),
        server(3),
    ),
    "votes in a transfer": (
        server(),
        append(),
        replace(request_vote(2), source=3, by_transfer=True),
        server(2, 3),
    ),
    "passes its first check": (LED, QuorumCheck()),
    "counts any message as an answer": (LED, QuorumCheck(), vote(), QuorumCheck()),
    "steps down although it has a quorum": (LED, success(1), QuorumCheck(), RESIGNED),
    "sends a heartbeat before it fails its check": (
        *(LED, QuorumCheck(), QuorumCheck(), RESIGNED),
        [append(source=1)],
    ),
    "steps down as it hands over": (LED, success(1), TransferRequest(2), RESIGNED, [ORDER]),
    "appends while the target catches up": (LED, TransferRequest(2), ClientRequest("b"), LONGER),
    "appends after the timeout": (*HANDED_OVER, TransferTimeout(), ClientRequest("b"), LONGER),
    "refuses in a second transfer": (
        *HANDED_OVER,
        TransferTimeout(),
        TransferRequest(3),
        ClientRequest("b"),
        [NotLeader(None)],
    ),
}


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize(
    ("voters", "target", "broken"),
    [
        ({1, 3}, None, []),
        ({1, 3}, 2, []),
        ({1, 2}, 2, ["TRANSFER-TARGET"]),
        ({1, 2, 3}, None, ["TRANSFER-TARGET"]),
    ],
    ids=["removed", "reported-and-removed", "another-removed", "kept"],
)
def test_a_leader_may_abandon_a_transfer_once_a_voter_is_removed(voters, target, broken, is_late):
    change = Entry(1, None, Members(frozenset(voters)))
    changing = server(vote=1, role=replace(LEADER, transferee=target), log=(change,))
    settled = replace(changing, commit_index=1)
    applied = Apply(1, change)
    if is_late:
        handing = success(1), TransferRequest(2), [ORDER], success(1, source=3), settled, [applied]
    else:
        handing = TransferRequest(2), success(1), settled, [ORDER, applied]
    history = (changing, *handing, ClientRequest("b"), settled.with_log(settled.log.append(A)))
    on_apply = replace(ALL, membership="single", effective="apply").checker
    others = frozenset(each.id for each in on_apply.rules) - {"TRANSFER-TARGET"}
    found = violations(history, replace(on_apply, ignored=others))
    assert [each.rule.id for each in found] == broken


def test_every_rule_has_a_breach_here() -> None:
    assert {name for name, _ in BREACHES} == {
        rule.id for rule in FEATURE_RULES if rule.serves_liveness and rule.group != "membership"
    }


@pytest.mark.parametrize(("name", "history"), BREACHES)
def test_a_breach_counts_only_for_servers_with_the_feature(name: str, history: History) -> None:
    (found,) = violations(history)
    assert found.rule.id == name
    assert_reads_well(str(found.mismatch))
    assert violations(history, STRICT) == []


@pytest.mark.parametrize("name", LEGAL)
def test_odd_but_legal_behaviour_passes(name: str) -> None:
    assert violations(LEGAL[name]) == []


@pytest.mark.parametrize(
    "timer",
    [ElectionTimeout(), HeartbeatTimeout(), LeaseExpired(1), RequestTimeout(), TransferTimeout()],
)
def test_a_leader_may_send_heartbeats_and_then_step_down_on_any_timer(timer: Event) -> None:
    assert violations((LED, timer, RESIGNED, [append(source=1)])) == []
    for before, after, term in (
        (RESIGNED, RESIGNED, 1),
        (LED, RESIGNED, 2),
        (LED, server(2, log=(A,)), 2),
    ):
        found = violations((before, timer, after, [append(term=term, source=1)]))
        assert "APPEND-LEADER" in {each.rule.id for each in found}


def test_pre_votes_of_an_earlier_attempt_do_not_count() -> None:
    second = replace(GRANTED, source=3)
    assert violations((ASKING, GRANTED, second, STANDING), servers=5) == []
    (found,) = violations((ASKING, GRANTED, ElectionTimeout(), second, STANDING), servers=5)
    assert found.rule.id == "PREVOTE-QUORUM"


def test_pre_votes_outlast_a_restart_only_with_the_role() -> None:
    rest = replace(GRANTED, source=3), STANDING
    assert violations((ASKING, GRANTED, Restart(), *rest), servers=5) == []
    found = violations((ASKING, GRANTED, Restart(), server(), *rest), servers=5)
    assert "PREVOTE-QUORUM" in [each.rule.id for each in found]


def test_a_stale_timeout_now_allows_no_election() -> None:
    found = violations((server(2), ORDERED, server(3, 1, CANDIDATE)))
    assert [each.rule.id for each in found] == ["TRANSFER-STANDS"]


def test_a_feature_brings_its_rules() -> None:
    assert rules_of(frozenset({"noop"})) == RULES
    added = rules_of(frozenset({"sticky"}))[len(RULES) :]
    assert [rule.id for rule in added] == ["CONTACT-VOTE", "REJOIN"]


@pytest.mark.expensive
def test_the_core_obeys_them_in_runs_where_each_could_be_broken() -> None:
    bounds = replace(ALL, max_term=9, max_log=9, leader_timeouts=True)
    runs = [walk(bounds, Random(seed), attempts=300) for seed in range(4)]  # noqa: S311 - no secret
    assert [run.violation for run in runs if run.violation] == []
    needs = {rule.id: (rule.exercised_by,) for rule in bounds.checker.rules if rule.features}
    assert unexercised(needs, set().union(*(run.reached for run in runs))) == {}


def test_bounds_in_which_a_rule_could_not_be_broken_say_so() -> None:
    setup = Setup(bounds=Bounds(servers=2, max_log=0, transfer=True), rules=True)
    assert check(setup, means=Means(engine="reference")).vacuous["TRANSFER-STANDS"] == ("transfer",)


@pytest.mark.parametrize(
    ("history", "conjunct"),
    [
        ((LED, pre_vote(length=1), [GRANT]), "the pre-vote of the leader"),
        (
            (server(), append(), pre_vote(), [GRANT]),
            "the pre-vote of a follower in contact with its leader",
        ),
        ((LED, request_vote(2), server(2, log=(A,))), "the term of the leader"),
    ],
)
def test_a_diagnosis_says_whether_the_server_leads_or_follows(
    history: History, conjunct: str
) -> None:
    assert [each.mismatch.conjunct for each in violations(history)] == [conjunct]


@pytest.mark.parametrize(
    ("request_sent", "rules"),
    [
        (pre_vote(source=1), []),
        (pre_vote(3, source=1), ["PREVOTE-TRUTHFUL"]),
        (pre_vote(length=1, source=1), ["PREVOTE-TRUTHFUL"]),
    ],
)
def test_the_pre_vote_of_an_only_voter_is_judged_by_the_state_before_its_election(
    request_sent: PreVote, rules: list[str]
) -> None:
    history: History = (server(), ElectionTimeout(), server(2, 1, LEADER), [request_sent])
    assert [each.rule.id for each in violations(history, servers=1)] == rules
