"""An asynchronous disk: which outputs wait for which writes."""

from raft_ref import AppendEntriesReply, Entry, Log, PersistentState, RequestVoteReply
from raft_ref.disk import AsyncDisk, Write, complete, submit

VOTED = PersistentState(current_term=1, voted_for=2)
APPENDED = PersistentState(current_term=1, voted_for=2, log=Log((Entry(1, "v1"),)))
VOTE = RequestVoteReply(source=1, destination=2, term=1, vote_granted=True)
ACKNOWLEDGEMENT = AppendEntriesReply(source=1, destination=2, term=1, success=True, match_index=1)


def test_a_message_waits_for_the_write_of_its_step() -> None:
    disk, leaving = submit(AsyncDisk(), VOTED, (VOTE,))
    assert leaving == ()
    assert disk == AsyncDisk(PersistentState(), (Write(VOTED, (VOTE,)),))
    assert complete(disk) == (AsyncDisk(VOTED), (VOTE,))


def test_writes_are_completed_in_order() -> None:
    disk, _ = submit(AsyncDisk(), VOTED, (VOTE,))
    disk, _ = submit(disk, APPENDED, (ACKNOWLEDGEMENT,))
    disk, leaving = complete(disk)
    assert (disk.durable, leaving) == (VOTED, (VOTE,))
    assert complete(disk) == (AsyncDisk(APPENDED), (ACKNOWLEDGEMENT,))


def test_a_step_that_changes_nothing_waits_only_for_earlier_writes() -> None:
    assert submit(AsyncDisk(VOTED), VOTED, (VOTE,)) == (AsyncDisk(VOTED), (VOTE,))
    disk, _ = submit(AsyncDisk(), VOTED, ())
    disk, leaving = submit(disk, VOTED, (VOTE,))
    assert leaving == ()
    assert submit(disk, VOTED, (VOTE,)) == (disk, ()), "a message waits only once"
    assert complete(disk) == (AsyncDisk(VOTED), (VOTE,))
