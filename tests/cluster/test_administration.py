"""An operator's orders, right and wrong ones; a leader that stops; and reads by index."""

import pytest

from raft_ref import AppendEntries, Log, Members, PersistentState, ReadIndex
from raft_ref.cluster.server.frames import Forward
from raft_ref.cluster.server.orders import (
    AddServer,
    PromoteServer,
    RemoveServer,
    TransferLeadership,
)
from raft_ref.cluster.server.replies import NOT_DONE, UNKNOWN, Count, Done, Value
from raft_ref.cluster.simulation.run import TIMING
from tests.support.cluster_stage import Stage


def members(stage):
    return stage.leader.server.replica.members


def refusal(stage, order):
    before, answer = members(stage), stage.order(order)
    assert (answer.outcome, members(stage)) == ("refused", before)
    return answer.text


def test_a_server_that_is_down_is_added_and_promoted_once_it_has_caught_up():
    stage = Stage(1)
    stage.fill(10)
    new = stage.add(7, starts=False)
    assert stage.ask("SET", "k", "v") == Done()
    assert "S7 does not answer" in refusal(stage, PromoteServer(7))
    assert "S7 is a learner" in refusal(stage, TransferLeadership(7))
    new.start()
    stage.until(lambda: new.server.replica.members == Members.all_voting([1, 7]))
    assert stage.ask("GET", "k", at=new) == Value(b"v")


def test_a_learner_stays_one_until_it_is_promoted():
    stage = Stage()
    new = stage.add(4, promote=False)
    stage.wait(1)
    assert (members(stage).learners, stage.ask("INCR", "n", at=new)) == ({4}, Count(1))
    assert stage.order(PromoteServer(4)).text == "S4 is a voter"


def test_a_distant_learner_is_promoted_under_load():
    stage = Stage()

    def delayed(source, destination, frame):
        if source != 4:
            return frame
        stage.run.queue.after(0.06, lambda: stage.hosts[destination].receive(source, frame))
        return None

    stage.intercept = delayed
    stage.add(4)
    for _ in range(60):
        stage.send("INCR", "n")
        stage.wait(0.015)
    assert 4 in members(stage).voters


def test_the_address_of_a_new_server_is_known_before_it_is_committed():
    stage = Stage()
    stage.add(4, promote=False, starts=False)
    host = stage.leader
    host.crash()
    host.start()
    server = host.server
    assert server.state_machine.roster.addresses == {}
    assert server.state_machine.roster.contacts(server.replica.log, 0)[4] == "server-4"


def test_wrong_orders_are_refused_with_the_reason():
    stage = Stage(1)
    assert "is the last voter" in refusal(stage, RemoveServer(1))
    assert "is the only voter" in refusal(stage, TransferLeadership())
    for order in (RemoveServer(5), PromoteServer(5), TransferLeadership(5)):
        assert refusal(stage, order) == "S5 is no member; the members are S1"
    stage.add(2, starts=False)
    assert "is a member already, at server-2" in refusal(stage, AddServer(2, "other"))
    assert "is the address of S2" in refusal(stage, AddServer(3, "server-2"))
    assert [stage.order(RemoveServer(2)).text for _ in range(2)] == ["S2 is removed"] * 2
    assert "a number is never used again" in refusal(stage, AddServer(2, "other"))


def test_the_number_of_members_and_of_orders_is_limited(monkeypatch):
    monkeypatch.setattr("raft_ref.cluster.server.administration.MAX_MEMBERS", 3)
    stage, answers = Stage(), []
    assert "at most 3 members" in refusal(stage, AddServer(4, "other"))
    for _ in range(20):
        stage.leader.give(TransferLeadership(), answers.append)
    stage.wait(0)
    assert [each.text for each in stage.until(lambda: answers)][:4] == [
        "too many orders are waiting"
    ] * 4


def test_a_removal_that_leaves_no_majority_is_refused_even_just_after_a_crash():
    stage = Stage()
    down, other = stage.followers
    down.crash()
    stage.wait(0.03)
    assert "would have no majority" in refusal(stage, RemoveServer(other.config.id))
    assert "does not answer" in refusal(stage, TransferLeadership(down.config.id))
    assert stage.order(RemoveServer(down.config.id)).outcome == "done"


def test_a_leader_without_a_majority_steps_down_and_completes_no_order():
    stage = Stage()
    leader = stage.leader
    for each in stage.followers:
        each.crash()
    assert stage.order(AddServer(4, "other"), at=leader).outcome == "elsewhere"
    assert stage.leader is None


def test_a_leader_hands_over_before_it_is_removed():
    stage = Stage()
    old, start = stage.leader, stage.now
    assert stage.order(RemoveServer(old.config.id)).outcome == "elsewhere"
    stage.until(lambda: stage.leader)
    assert stage.order(RemoveServer(old.config.id)).outcome == "done"
    assert stage.now - start < 2 * TIMING.election_timeout
    assert old.config.id not in members(stage).servers


@pytest.mark.parametrize("how", ["stop", "transfer"])
def test_a_change_of_leader_on_purpose_loses_and_reorders_no_command(how):
    stage = Stage()
    old, (one, other) = stage.leader, stage.followers
    replies = []
    for count in range(60):
        replies.append(stage.send("INCR", "n", at=one))
        stage.wait(0.001)
        if count == 10:
            old.stop() if how == "stop" else old.give(TransferLeadership(other.config.id), id)
    stage.wait(TIMING.election_timeout)
    assert replies == [[Count(count)] for count in range(1, 61)]
    assert stage.leader is not old
    assert (old.server is None) == (how == "stop")


def test_a_leader_stops_soon_if_nobody_can_take_over():
    stage = Stage()
    leader = stage.leader
    for each in stage.followers:
        each.crash()
    stage.wait(0.01)
    leader.stop()
    stage.until(lambda: leader.server is None, within=TIMING.election_timeout)


def test_a_write_at_a_dead_leader_is_unknown_before_its_timeout():
    stage = Stage()
    follower = stage.followers[0]
    stage.leader.crash()
    start = stage.now
    assert stage.ask("INCR", "n", at=follower).code == UNKNOWN
    assert stage.now - start < TIMING.request_timeout


def test_a_server_that_was_cut_off_does_not_depose_the_leader():
    stage = Stage()
    leader, cut = stage.leader, stage.followers[0].config.id
    term = leader.server.state.current_term
    stage.run.network.cut |= {(leader.config.id, cut), (cut, leader.config.id)}
    stage.wait(2)
    stage.run.network.cut.clear()
    stage.wait(1)
    assert {each.server.state.current_term for each in stage.hosts.values()} == {term}


def test_a_server_with_an_older_copy_of_its_disk_is_told():
    stage = Stage()
    host = stage.followers[0]
    stage.wait(0.1)
    host.crash()
    host.disk.durable = PersistentState(1, log=Log(snapshot_members=members(stage)))
    host.start()
    stage.run.queue.run_until(stage.now + 0.3)
    assert "that it promised" in host.error


# --- reads ---------------------------------------------------------------------------------------


def test_reads_at_a_follower_share_a_round_and_need_neither_log_nor_heartbeat():
    stage = Stage()
    follower = stage.followers[0]
    stage.wait(0.2)
    stage.ask("SET", "k", "new")
    stage.frames.clear()
    last, start = stage.leader.server.state.log.last_index, stage.now
    replies = [stage.send("GET", "k", at=follower) for _ in range(50)]
    stage.until(lambda: all(replies))
    assert replies == [[Value(b"new")]] * 50
    assert stage.now - start < TIMING.heartbeat_interval / 2
    assert len({each.id for each in stage.sent(ReadIndex)}) == 1
    assert (stage.sent(Forward), stage.leader.server.state.log.last_index) == ([], last)


def test_a_leader_without_a_majority_answers_no_read():
    stage = Stage()
    leader = stage.leader
    stage.intercept = lambda *_: None
    assert stage.ask("GET", "first", at=leader).code == NOT_DONE


def test_the_numbers_of_requests_for_an_index_never_repeat(monkeypatch):
    monkeypatch.setattr("raft_ref.cluster.server.server.EPOCH", 2)
    stage = Stage()
    follower = stage.followers[0]
    for _ in range(2):
        for _ in range(5):
            stage.ask("GET", "k", at=follower)
        follower.crash()
        follower.start()
    assert len({each.id for each in stage.sent(ReadIndex)}) >= 10


@pytest.mark.parametrize("traces", [False, True])
def test_only_a_leader_without_a_trace_sends_entries_before_they_are_durable(traces):
    stage, early = Stage(traces=traces), []
    stage.wait(0.2)
    for host in stage.hosts.values():

        def send(source, destination, frame, host=host, plain=host.send_frame):
            if host.disk.durable != host.server.state.persistent:
                early.append(type(frame.message))
            plain(source, destination, frame)

        host.send_frame = send
    stage.fill(3)
    assert set(early) == (set() if traces else {AppendEntries})
