"""Membership changes in the core (§6; dissertation §4). Every step is checked against the rules."""

import pytest

from raft_ref import (
    Appended,
    AppendEntries,
    AppendEntriesReply,
    ChangeRefused,
    ChangeRequest,
    Compact,
    Config,
    Entry,
    Event,
    Follower,
    Leader,
    Log,
    Members,
    NodeId,
    NodeState,
    NotLeader,
    QuorumCheck,
    ReadReady,
    ReadRequest,
    ResetElectionTimer,
    TimeoutNow,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.extensions.membership import recover_commit_index
from raft_ref.members import members
from spec.extensions.membership.milestones import LEARNER_PROMOTED
from spec.milestones import milestones_of
from spec.monitor.checker import RuleChecker
from spec.monitor.run import RunMonitor
from spec.property_forms import Step
from tests.support.cluster import Cluster, Outputs, sent

SINGLE, JOINT, ON_APPLY = "single_server_changes", "joint_consensus", "members_on_apply"


def configuration(text: str) -> Members:
    """``"12>23+4"``: from the voters 1 and 2 to 2 and 3, with the learner 4."""
    voting, _, learners = text.partition("+")
    old, _, new = voting.rpartition(">")
    return Members(*(frozenset(map(int, each)) for each in (new, old, learners)))


class Changing(Cluster):
    """Four servers. Server 1 leads the ``initial`` members, and has committed one command."""

    def __init__(self, initial: str, *features: str) -> None:
        super().__init__([], [], [], [])
        self.using(*features)
        first = NodeState().with_log(Log(snapshot_members=configuration(initial)))
        self.states = dict.fromkeys(self.states, first)
        self._monitor = RunMonitor((first,) * 4, RuleChecker(features=frozenset(features)))
        self._milestones = (*milestones_of(features), LEARNER_PROMOTED)
        self.reached: set[str] = set()
        self.timeout(1)
        self.settle()
        self.request(1, "x")
        self.settle()

    def occur(self, server: NodeId, event: Event) -> Outputs:
        before = self[server]
        outputs = super().occur(server, event)
        assert self._monitor.observe(Step(server, before, event, self[server], outputs)) == ()
        step = Step(server, before, event, self[server], outputs)
        self.reached |= {each.name for each in self._milestones if each.reached_by(step)}
        return outputs

    def change(self, text: str, leader: NodeId = 1) -> Outputs:
        return self.occur(leader, ChangeRequest(configuration(text)))

    def changed(self, *texts: str) -> Changing:
        for text in texts:
            assert isinstance(self.change(text)[0], Appended)
            self.settle()
        return self

    def has(self, server: NodeId, text: str) -> bool:
        return members(self.configs[server], self[server]) == configuration(text)


@pytest.mark.parametrize(
    ("feature", "asked", "reason"),
    [
        (SINGLE, "", "invalid"),
        (SINGLE, "1235", "invalid"),
        (SINGLE, "123+3", "invalid"),
        (SINGLE, "123", "unchanged"),
        (SINGLE, "124", "not_adjacent"),
        (SINGLE, "123>12", "not_adjacent"),
        (JOINT, "12", "not_adjacent"),
        (JOINT, "12>34", "not_adjacent"),
        ("noop", "12", "unsupported"),
    ],
)
def test_a_refused_change_changes_nothing(feature: str, asked: str, reason: str) -> None:
    cluster = Changing("123", feature)
    before = cluster[1]
    assert cluster.change(asked) == (ChangeRefused(reason),)
    assert cluster[1] == before


def test_on_append_the_new_members_commit_the_change() -> None:
    cluster = Changing("123", SINGLE)
    assert cluster.change("1234", leader=2) == (NotLeader(1),)
    assert cluster.change("1234")[0] == Appended(2, 1)
    cluster.settle([1, 2])
    assert cluster.has(2, "1234")
    assert cluster.change("124") == (ChangeRefused("change_pending"),)
    assert "configuration_committed" not in cluster.reached
    cluster.heartbeat(1)
    cluster.settle([1, 4])
    assert cluster[1].commit_index == 2
    assert {"configuration_appended", "configuration_committed"} <= cluster.reached


def test_on_apply_the_old_members_commit_the_change() -> None:
    cluster = Changing("123", SINGLE, ON_APPLY)
    cluster.change("1234")
    assert cluster.has(1, "123")
    cluster.settle([1, 2])
    assert cluster.has(1, "1234")
    assert cluster.has(2, "1234")


@pytest.mark.parametrize(
    ("features", "asked", "answer"),
    [
        ([SINGLE], "23", ChangeRefused("no_commit_in_term")),
        ([SINGLE, ON_APPLY], "23", Appended(2, 2)),
        ([SINGLE, JOINT], "123>23", Appended(2, 2)),
    ],
)
def test_only_a_single_change_on_append_waits_for_a_commit_in_the_term(
    features: list[str], asked: str, answer: object
) -> None:
    cluster = Changing("123", *features)
    cluster.elect(2, voters=[3])
    assert cluster.change(asked, leader=2)[0] == answer


def test_a_deleted_configuration_is_no_longer_in_force() -> None:
    cluster = Changing("123", SINGLE)
    cluster.change("1234")
    late = cluster.take(AppendEntries)
    cluster.restart(1)
    assert cluster.has(1, "1234")
    cluster.elect(2, voters=[3])
    cluster.request(2, "y")
    cluster.settle()
    assert cluster.has(1, "123")
    assert "configuration_truncated" in cluster.reached
    cluster.receive(late[0])
    assert "two_configurations_at_once" not in cluster.reached
    cluster.change("23", leader=2)
    cluster.receive(late[0])
    assert "two_configurations_at_once" in cluster.reached


def test_a_joint_configuration_needs_both_majorities_and_is_left_only_forwards() -> None:
    cluster = Changing("123", JOINT)
    cluster.change("123>14")
    cluster.settle([1, 2, 3])
    assert cluster[1].commit_index == 1
    cluster.heartbeat(1)
    cluster.settle()
    assert cluster.reached & {"joint_entered", "joint_left"} == {"joint_entered"}
    for other in ("123", "14>4", "12>14"):
        assert cluster.change(other) == (ChangeRefused("not_adjacent"),)
    assert "joint_left" in cluster.changed("14").reached


@pytest.mark.parametrize("effective", [[], [ON_APPLY]])
@pytest.mark.parametrize(("old", "new"), [("123", "1"), ("1", "234"), ("123", "4")])
def test_a_leader_leaves_a_joint_configuration_by_itself(
    old: str, new: str, effective: list[str]
) -> None:
    cluster = Changing(old, JOINT, "auto_leave", *effective).changed(f"{old}>{new}")
    assert cluster.has(1, new)
    assert cluster[1].commit_index == cluster[1].log.last_index == 3
    assert isinstance(cluster[1].role, Leader) == (new == "1")
    assert ("leader_removed" in cluster.reached) == (new != "1")


def test_the_next_leader_leaves_an_inherited_joint_configuration() -> None:
    cluster = Changing("123", JOINT, "auto_leave", "noop")
    cluster.change("123>23")
    cluster.deliver(AppendEntries)
    cluster.lose()
    cluster.elect(2, voters=[3])
    cluster.settle()
    assert cluster.has(3, "23")
    assert "election_during_change" in cluster.reached


def test_a_removed_server_stands_until_its_removal_is_committed() -> None:
    """Dissertation, Figure 4.6: only server 1 has the entry, so server 2 cannot be elected."""
    cluster = Changing("12", SINGLE, "noop", "transfer")
    cluster.change("2")
    cluster.lose()
    cluster.restart(1)
    cluster.elect(1, voters=[2])
    cluster.settle()
    assert cluster[1].role == Follower()
    assert "timeout_without_vote" not in cluster.reached
    assert cluster.timeout(1) == (ResetElectionTimer(),)
    assert cluster.receive(TimeoutNow(source=2, destination=1, term=2)) == ()
    assert "timeout_without_vote" in cluster.reached


def test_a_server_stands_if_it_had_a_vote_in_the_configuration_just_before() -> None:
    cluster = Changing("123", SINGLE).changed("1234")
    cluster.change("123+4")
    cluster.settle([1, 4])
    assert cluster.has(4, "123+4")
    assert [each.destination for each in sent(cluster.timeout(4))] == [1, 2, 3]


def test_a_removed_leader_starts_its_election_timer_when_it_steps_down() -> None:
    cluster = Changing("12", SINGLE)
    cluster.change("2")
    cluster.deliver(AppendEntries)
    assert cluster.deliver(AppendEntriesReply)[-1] == ResetElectionTimer()
    assert cluster[1].role == Follower()


def test_a_learner_does_not_count_and_is_promoted_once_it_has_caught_up() -> None:
    cluster = Changing("12", SINGLE)
    cluster.change("12+3")
    cluster.settle([1, 2])
    assert cluster.change("123") == (ChangeRefused("learner_behind"),)
    cluster.request(1, "y")
    cluster.settle([1, 3])
    assert (cluster[3].log.last_index, cluster[1].commit_index) == (3, 2)
    assert not sent(cluster.timeout(3))
    assert "learner_promoted" in cluster.changed("123").reached


def test_a_server_votes_before_it_knows_that_it_has_a_vote() -> None:
    cluster = Changing("12+3", SINGLE)
    cluster.change("123")
    cluster.settle([1, 2])
    assert "vote_across_configurations" not in Changing("12", SINGLE).reached
    cluster.elect(2, voters=[3])
    assert "vote_across_configurations" in cluster.reached


def test_fewer_voters_commit_and_confirm_what_was_waiting() -> None:
    cluster = Changing("12", SINGLE, "read_index")
    cluster.request(1, "y")
    cluster.occur(1, ReadRequest(7))
    assert ReadReady(7, 3) in cluster.change("1")
    assert "read_after_change" in cluster.reached


def test_a_change_of_voters_ends_the_lease() -> None:
    cluster = Changing("123", SINGLE, "lease_reads")
    cluster.heartbeat(1)
    assert ReadReady(1, 2) in cluster.changed("123+4").occur(1, ReadRequest(1))
    assert ReadReady(2, 3) not in cluster.changed("1234").occur(1, ReadRequest(2))


def test_without_leases_a_change_of_voters_revokes_nothing() -> None:
    cluster = Changing("123", SINGLE, "read_index")
    cluster.occur(1, ReadRequest(1))
    cluster.settle()
    before = cluster.leader(1).reads
    assert cluster.changed("12").leader(1).reads == before


def test_on_apply_a_restart_forgets_at_most_one_change() -> None:
    cluster = Changing("1234", SINGLE, ON_APPLY).changed("123", "12")
    cluster.restart(2)
    assert cluster.has(2, "123")
    assert [each.index for each in cluster.applied[2]] == [1, 2]
    assert "second_configuration" in cluster.reached


def test_a_commit_index_that_has_outlasted_a_restart_is_not_lowered() -> None:
    config = Config(id=1, servers=frozenset({1, 2}), **{SINGLE: True, ON_APPLY: True})
    kept = Changing("12", SINGLE, ON_APPLY).changed("1")[1]
    assert kept.commit_index == kept.log.last_index
    assert recover_commit_index(config, kept).state == kept


def test_a_snapshot_has_the_members_of_its_index_not_the_latest() -> None:
    cluster = Changing("12", SINGLE, "snapshots").changed("123")
    cluster.occur(1, Compact(2))
    assert cluster.changed("1234").has(4, "1234")
    assert cluster[4].log.snapshot_members == configuration("123")
    assert "configuration_compacted" in cluster.reached


def test_a_server_that_is_added_again_has_missed_no_quorum_check() -> None:
    cluster = Changing("123", SINGLE, "check_quorum")
    cluster.occur(1, QuorumCheck())
    assert cluster._monitor.evidence(1).silent_peers == {2, 3}
    cluster.change("12")
    assert cluster._monitor.evidence(1).silent_peers == {2}


def test_a_transfer_delays_changes() -> None:
    cluster = Changing("123", JOINT, "auto_leave", "transfer")
    cluster.change("123>12")
    cluster.occur(1, TransferRequest(3))
    cluster.settle([1, 2])
    assert cluster.change("12") == (NotLeader(None),)
    assert cluster.has(1, "123>12")
    cluster.occur(1, TransferTimeout())
    assert cluster.has(1, "12")


def test_leadership_is_transferred_to_a_new_voter() -> None:
    cluster = Changing("123", SINGLE, "transfer").changed("1234")
    assert sent(cluster.occur(1, TransferRequest(4))) == [
        TimeoutNow(source=1, destination=4, term=1)
    ]


def test_a_target_that_is_removed_meanwhile_gets_no_timeout_now() -> None:
    cluster = Changing("123", SINGLE, ON_APPLY, "transfer")
    cluster.change("12")
    cluster.occur(1, TransferRequest(3))
    cluster.settle()
    assert cluster[3].current_term == 1


def test_without_the_feature_a_configuration_entry_has_no_effect() -> None:
    state = NodeState().with_log(Log((Entry(1, None, configuration("1")),)))
    assert members(Config(id=1, servers=frozenset({1, 2})), state) == configuration("12")
