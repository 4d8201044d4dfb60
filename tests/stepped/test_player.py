"""The actions that a player takes on an implementation for a run of the core."""

from contextlib import closing
from dataclasses import replace

import pytest

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.raft.system import RaftAction
from model_check.stepped.play.player import Played, Player
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    Compact,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    InstallSnapshot,
    ReadIndex,
    ReadIndexReply,
    ReadRequest,
    RequestVote,
    RequestVoteReply,
)
from tests.stepped.test_adapter_follower_reads import OWN_KINDS
from tests.stepped.test_adapter_snapshots_reads import CHUNKING
from tests.support.campaigns import TOY, setup


def on_toy(*actions: RaftAction, asks_for_leader: bool = False) -> Played:
    toy = setup(TOY, "fifo")
    with closing(Player(toy, asks_for_leader=asks_for_leader)) as player:
        return player.play(actions)


def request_vote(source: int, destination: int) -> RequestVote:
    return RequestVote(
        source=source, destination=destination, term=1, last_log_index=0, last_log_term=0
    )


def election(leader: int) -> list[RaftAction]:
    return [
        Occur(leader, ElectionTimeout()),
        Deliver(request_vote(leader, 2)),
        Deliver(RequestVoteReply(source=2, destination=leader, term=1, vote_granted=True)),
    ]


def test_a_loss_is_skipped_unless_such_a_message_is_in_flight() -> None:
    loss: RaftAction = Lose(request_vote(1, 2))
    played = on_toy(loss, Occur(1, ElectionTimeout()), loss, loss)
    timeout, lost = played.run.moments
    assert timeout.outcome is not None
    assert [lost.action] == [
        Lose(each) for each in timeout.outcome.messages if each.destination == 2
    ]
    assert (played.coverage.left_out, played.coverage.deliveries_left_out) == (2, 0)


@pytest.mark.parametrize(("leader", "others"), [(1, (2, 3)), (3, (1, 2))])
def test_a_client_asks_each_non_leader_at_the_end(leader: int, others: tuple[int, int]) -> None:
    played = on_toy(*election(leader), asks_for_leader=True)
    asked = [moment.action for moment in played.run.moments[3:]]
    assert asked == [Occur(node, ClientRequest("v1")) for node in others]


@pytest.mark.parametrize("sends", ["chunks", "opaque"])
def test_the_delivery_of_a_snapshot_goes_on_until_the_follower_has_it(sends: str) -> None:
    append = AppendEntries(
        source=1, destination=2, term=1, prev_log_index=0, prev_log_term=0,
        entries=(Entry(1, "v1"),), leader_commit=0,
    )  # fmt: skip
    snapshot = InstallSnapshot(
        source=1, destination=3, term=1, last_included_index=1, last_included_term=1
    )
    actions: list[RaftAction] = [
        *election(1),
        Occur(1, ClientRequest("v1")),
        Deliver(append),
        Deliver(AppendEntriesReply(source=2, destination=1, term=1, success=True, match_index=1)),
        Occur(1, Compact(1)),
        Occur(1, HeartbeatTimeout()),
        Deliver(snapshot),
    ]
    chunking = setup(CHUNKING, sends=sends)
    with closing(Player(chunking)) as player:
        played = player.play(actions)
    assert (played.finding, played.coverage.left_out) == (None, 0)
    assert played.coverage.reached["snapshot_installed"] == len(played.run.moments)


def test_a_read_index_is_delivered_in_a_kind_of_the_implementation() -> None:
    append = AppendEntries(
        source=1, destination=3, term=1, prev_log_index=0, prev_log_term=0,
        entries=(Entry(1, "v1"),), leader_commit=0,
    )  # fmt: skip
    reply = AppendEntriesReply(source=3, destination=1, term=1, success=True, match_index=1)
    actions: list[RaftAction] = [
        *election(1),
        Occur(1, ClientRequest("v1")),
        Deliver(append),
        Deliver(reply),
        Occur(3, ReadRequest(1)),
        Deliver(ReadIndex(source=3, destination=1, term=1, id=1)),
        Deliver(replace(append, entries=(), round=1)),
        Deliver(replace(reply, match_index=0, round=1)),
        Deliver(ReadIndexReply(source=1, destination=3, term=1, id=1, index=1)),
    ]
    own = setup(OWN_KINDS, reads="index", follower_reads="true")
    with closing(Player(own)) as player:
        last = player.play(actions).run.moments[-1].action
    assert isinstance(last, Deliver)
    assert (last.message.kind, last.message.destination) == ("MsgReadIndexResp", 3)
