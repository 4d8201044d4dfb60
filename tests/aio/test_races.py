"""A thread that has waited for a lock is named as a race only if it may hold an old value."""

from types import SimpleNamespace

import pytest

from raft_ref.aio.races import race_note
from raft_ref.aio.snapshot import INITIAL


def reads_its_request(self, request):
    yield request.term  # it waits for the lock here
    self.term = request.term


def reads_the_state(self, request):
    yield self.term < request.term
    self.term = request.term


@pytest.mark.parametrize(
    ("handler", "is_named"), [(reads_its_request, False), (reads_the_state, True)]
)
def test_only_a_read_of_the_state_before_the_lock_is_named(handler, is_named):
    next(waiting := handler(SimpleNamespace(term=0), SimpleNamespace(term=1)))
    thread = SimpleNamespace(last_seen=INITIAL, blocker=object, frames=lambda: [waiting.gi_frame])
    assert bool(race_note(thread, INITIAL._replace(current_term=1))) == is_named
