"""The symptoms, exemptions, contacts and limits of a healing phase, in given states."""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.findings.stall import Stall, StuckRead
from model_check.simulator.healing import exemptions
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.contacts import LeaderContacts
from model_check.simulator.healing.finding import with_stall
from model_check.simulator.healing.limits import LARGE, OWN_ENTRIES, PERIODS, RecoveryLimits
from model_check.simulator.healing.symptoms import symptom_of
from model_check.simulator.healing.unmet import UnmetGoal
from model_check.simulator.run import RunMove, delivery_of, loss_of
from raft_ref import (
    Apply,
    ClientRequest,
    HeartbeatTimeout,
    PreVote,
    PreVoteReply,
    RequestTimeout,
    TransferRequest,
)
from spec.observation.extensions.pulling import Fetch, FetchDiverged, FetchRefused
from spec.property_forms import Step
from tests.support.given_runs import configuration, deliveries, on_link, run_in, sent, unwritten
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    LED,
    A,
    B,
    append,
    compacted,
    request_vote,
    server,
    snapshot,
    success,
    vote,
)

OUT, BACK = {"source": 1, "destination": 2, "term": 1}, {"source": 2, "destination": 1, "term": 1}
START = {"last_log_index": 0, "last_log_term": 0}
ASK, PRE_VOTE, FETCH = request_vote(source=1), PreVote(**OUT, **START), Fetch(**BACK, **START)
HEARTBEAT, ENTRIES, SNAPSHOT = append(source=1), append(A, source=1), snapshot(1, 1, source=1)
REFUSAL, HOLDER = replace(success(0), success=False), server(log=(A,))
LAGS = UnmetGoal("not-caught-up", "", member=2)


def refused_pre_vote(term):
    return PreVoteReply(**BACK | {"term": term}, vote_granted=False)


def symptom(unmet, states, repeated, earlier=()):
    run = run_in(*states)
    run.moves = deliveries(*earlier, *repeated)
    return symptom_of(RunningCluster(run), unmet, run.moves[len(earlier) :])


@pytest.mark.parametrize(
    ("states", "repeated", "key"),
    [
        ([], [], "no-campaign"),
        ([server(), HOLDER], [ASK], "no-campaign"),
        ([], [ASK, HEARTBEAT], ""),
        ([], [ASK, vote()], ""),
        ([], [request_vote()], "vote-ignored"),
        ([], [ASK, vote(), on_link(1, 3, ASK)], "vote-ignored"),
        ([], [PRE_VOTE, ASK, refused_pre_vote(1)], "vote-ignored"),
        ([], [ASK, REFUSAL, vote(2, granted=False)], "vote-refused"),
        ([], [PRE_VOTE, refused_pre_vote(1), REFUSAL], "vote-refused"),
        ([], [PRE_VOTE, refused_pre_vote(2)], "pre-vote-outdated"),
        ([server(2)], [PRE_VOTE, refused_pre_vote(2)], "pre-vote-overtaken"),
        ([server(), server(log=(configuration(1, 3),))], [ASK], ""),
        ([LED, server(2)], [HEARTBEAT], "term-not-learnt"),
        ([LED, server(2)], [HEARTBEAT, REFUSAL], ""),
        ([LED, server(2)], [on_link(3, 2, ASK), on_link(1, 3, HEARTBEAT)], ""),
    ],
)
def test_why_no_leader_is_elected(states, repeated, key):
    assert symptom(UnmetGoal("no-leader", ""), states, repeated).key == key


@pytest.mark.parametrize(
    ("repeated", "earlier", "key"),
    [
        ([success(0), on_link(1, 3, ENTRIES)], [success(1, term=2)], "entries-not-sent"),
        ([], [success(1), success(0)], "commit-not-learnt"),
        ([ENTRIES], [], "entries-repeated"),
        ([ENTRIES, REFUSAL], [], "append-refused"),
        ([SNAPSHOT, REFUSAL], [FETCH], "snapshot-repeated"),
        ([], [FETCH], "no-fetch"),
        ([FETCH], [], "entries-not-sent"),
        ([FetchRefused(**OUT)], [], "fetch-refused"),
        ([FetchDiverged(**OUT, **START, end_index=0, end_term=0)], [], "fetch-diverged"),
    ],
)
def test_why_a_follower_lags(repeated, earlier, key):
    assert symptom(LAGS, [LED], [HEARTBEAT, *repeated], earlier).key == key


@pytest.mark.parametrize(
    ("unmet", "key"),
    [
        (UnmetGoal("not-committed", ""), "quorum-not-counted"),
        (LAGS._replace(member=3), "term-not-learnt"),
        (UnmetGoal("not-applied", ""), ""),
        (UnmetGoal("read-pending", "", read=StuckRead(1)), "read-at-leader"),
        (UnmetGoal("read-pending", "", read=StuckRead(2)), "read-at-follower"),
        (UnmetGoal("read-dropped", "", read=StuckRead(1)), ""),
        (UnmetGoal("call-open", "", promise=Fake(name="ends")), "ends"),
    ],
)
def test_the_symptom_depends_on_the_goal(unmet, key):
    assert symptom(unmet, [LED, HOLDER, server(2)], [success(1)]).key == key


def test_a_message_of_an_unknown_kind_leaves_the_symptom_open():
    repeated = [*deliveries(ENTRIES), delivery_of(sent(REFUSAL, is_known=False))]
    assert symptom_of(RunningCluster(run_in(LED)), LAGS, repeated) == ("", "", "")


# --- exemptions ----------------------------------------------------------------------------------

LOST, OLD = exemptions.LOST_SNAPSHOT, exemptions.OLD_SNAPSHOT


@pytest.mark.parametrize(
    ("case", "expected"),
    [
        ({}, LOST),
        ({"fate": delivery_of}, None),
        ({"fate": delivery_of, "begins": 1}, LOST),
        ({"answer": success(1)}, None),
        ({"follower": HOLDER}, None),
        ({"unmet": LAGS._replace(member=3)}, None),
        ({"unmet": UnmetGoal("not-committed", "")}, LOST),
        ({"unmet": UnmetGoal("not-applied", "")}, None),
        ({"servers": {"is_white_box": True}}, None),
        ({"servers": {"resends_snapshots": True}}, None),
        ({"servers": {"events": {RequestTimeout}}}, None),
        ({"snapshot": {"term": 2}}, None),
        ({"snapshot": {"members": configuration(1, 3).members}}, OLD),
        ({"snapshot": {"members": configuration(1, 2).members}}, LOST),
        (
            {
                "snapshot": {"members": configuration(1, 3).members},
                "leader": server(role=LEADER, log=LED.log.entries * 2),
                "follower": compacted(HOLDER, 1),
                "servers": {"resends_snapshots": True},
            },
            None,
        ),
        ({"is_known": False}, LOST),
        ({"is_known": False, "fate": delivery_of}, None),
        ({"is_known": False, "leader": LED}, None),
    ],
)
def test_a_snapshot_exempts_only_while_the_application_may_owe_something(case, expected):
    run = run_in(case.get("leader", compacted(LED, 1)), case.get("follower", server()))
    vars(run.servers).update({"is_white_box": False} | case.get("servers", {}))
    offer = sent(replace(SNAPSHOT, **case.get("snapshot", {})), is_known=case.get("is_known", True))
    run.requests.snapshots = {(1, 2): offer}
    run.moves = [case.get("fate", loss_of)(offer), *deliveries(case.get("answer", ASK))]
    cluster = RunningCluster(run)
    assert exemptions.exemption(cluster, case.get("unmet", LAGS), case.get("begins", 0)) == expected


@pytest.mark.parametrize(
    ("key", "asked", "features", "is_exempt"),
    [
        ("command-refused", {TransferRequest}, [], True),
        ("joint-not-left", {TransferRequest}, [], True),
        ("read-pending", {TransferRequest}, [], False),
        ("command-refused", set(), [], False),
        ("command-refused", {TransferRequest}, ["transfer"], False),
    ],
)
def test_a_transfer_that_cannot_time_out_exempts_only_refusals(key, asked, features, is_exempt):
    run = run_in(LED, features=features)
    run.requests.asked = asked
    assert bool(exemptions.exemption(RunningCluster(run), UnmetGoal(key, ""), 0)) == is_exempt


@pytest.mark.parametrize(
    ("term", "told", "features", "silent"),
    [(2, 1, [], {2}), (1, 0, [], set()), (2, 2, [], set()), (2, 1, ["pre_vote"], set())],
)
def test_a_learner_is_silent_if_it_keeps_its_later_term_to_itself(term, told, features, silent):
    log = (configuration(1, 3, learners=[2]),)
    states = server(role=LEADER, log=log), server(term, log=log), server(2, log=log)
    cluster = RunningCluster(run_in(*states, features=features))
    assert exemptions.silent_learners(cluster, deliveries(success(0, told))) == silent


# --- contacts ------------------------------------------------------------------------------------


def contacts_after(states, *messages, direction="pushes", pulling=()):
    run = run_in(*states)
    run.requests.direction = Fake(pushes=direction == "pushes", pulls=direction == "pulls")
    contacts = LeaderContacts(run, frozenset(pulling))
    for move in deliveries(*messages):
        state = run.states[move.node - 1]
        contacts.notice(move, Step(move.node, state, move.sent_message.arrival, state, ()))
    return contacts


IDLE = [replace(LED, commit_index=1), server(log=(A,), commit=1)]


@pytest.mark.parametrize(
    ("states", "messages", "options", "reset"),
    [
        ([LED], [HEARTBEAT, REFUSAL], {}, "certain"),
        ([LED], [HEARTBEAT], {}, "uncertain"),
        ([LED], [HEARTBEAT, REFUSAL], {"direction": None}, "uncertain"),
        ([LED], [PRE_VOTE], {}, "no"),
        ([], [HEARTBEAT], {}, "no"),
        ([LED, server(2)], [HEARTBEAT], {}, "no"),
        ([LED, server(role=CANDIDATE)], [HEARTBEAT], {}, "no"),
        ([LED], [HEARTBEAT], {"pulling": [2]}, "no"),
        ([LED, HOLDER], [HEARTBEAT], {"direction": "pulls"}, "no"),
        (IDLE[:1], [HEARTBEAT], {"direction": "pulls"}, "no"),
        (IDLE, [HEARTBEAT, FETCH], {"direction": "pulls"}, "uncertain"),
        ([LED], [ENTRIES, FETCH], {"direction": "pulls"}, "certain"),
    ],
)
def test_which_messages_reset_an_election_timer(states, messages, options, reset):
    contacts = contacts_after(states, *messages, **options)
    assert (2 in contacts.heard, 2 in contacts.certain) == (reset != "no", reset == "certain")


def test_a_candidate_ignores_only_appends_of_its_term():
    messages = HEARTBEAT, ENTRIES, ASK, replace(HEARTBEAT, term=0), on_link(1, 3, HEARTBEAT)
    assert contacts_after([LED, server(role=CANDIDATE)], *messages).ignored == {(1, 2): 2}


# --- limits --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("state", "periods", "moves"),
    [
        (server(), 0, 0),
        (server(3), 2 * 3, 0),
        (server(log=(A,) * LARGE), LARGE, 10 * LARGE),
        (server(log=(A,) * (LARGE + 7)), LARGE + 2, 10 * LARGE + 4 * 2),
        (server(1000), LARGE * 3, 4 * 2),
    ],
)
def test_a_cluster_gets_time_for_its_entries_terms_and_queues(state, periods, moves):
    run = run_in(state, unwritten(server(), server(0)))
    run.pending = [sent(ASK)]
    limits = RecoveryLimits(run)
    assert (limits.periods, limits.moves) == (PERIODS + 2 * 3 + periods, 3 * (60 + moves))


@pytest.mark.parametrize("excess", [0, 1])
def test_each_request_and_event_explains_two_entries(excess):
    limits = RecoveryLimits(run := run_in(HOLDER))
    run.moves = [RunMove(1, ClientRequest("a")), RunMove(1, HeartbeatTimeout())]
    run.states[0] = server(log=(A,) * (1 + 2 * 3 + OWN_ENTRIES + excess))
    assert limits.is_overgrown(2) == bool(excess)


def test_a_large_cluster_makes_progress_only_towards_what_it_had():
    def is_progress(state, *outputs, message=None):
        return limits.makes_progress(Step(2, state, HeartbeatTimeout(), state, outputs), message)

    limits = RecoveryLimits(run_in(server(100, log=(A, B))))
    for state in (server(), server(100), server(log=(A, B)), server(log=(A, B), commit=2)):
        assert [is_progress(state), is_progress(state)] == [True, False]
    assert not is_progress(server(101, log=(A, B, B), commit=3))
    assert [is_progress(server(), Apply(index, A)) for index in (1, 2, 3)] == [True, True, False]
    for message in (sent(append()), sent(append(term=2)), sent(ASK, is_known=False)):
        assert [is_progress(server(), message=message) for _ in range(2)] == [True, False]
    limits = RecoveryLimits(run_in(server(LARGE + 1)))
    assert not is_progress(server())


@pytest.mark.parametrize(
    ("period", "key"), [*enumerate(["no-leader", LAGS.key, LAGS.key, "no-leader"])]
)
def test_a_stall_is_named_for_a_goal_that_outlasts_a_period_of_its_first_cycle(period, key):
    unmet = UnmetGoal("no-leader", "")
    ends = [Fake(state=state, run=run_in(), unmet=unmet, outlasting=None) for state in "abab"]
    ends[period].outlasting = LAGS
    stall = Stall("Progress", "", begins=0, timeouts=4)
    assert with_stall(ends, stall, is_endless=False).stall.key == key
