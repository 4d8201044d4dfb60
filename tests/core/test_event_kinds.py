"""The records from which all formats take the names and fields of events."""

from dataclasses import dataclass

import pytest

from raft_ref import Compact, Restart
from raft_ref.event_kinds import EventKind, kind_of


@dataclass(frozen=True)
class Pair:
    first: int
    second: int


@pytest.mark.parametrize(("event", "argument"), [(Restart(), None), (Compact(3), 3)])
def test_an_event_is_taken_apart_and_made_again(event, argument):
    kind = kind_of(event)
    assert (kind.argument_of(event), kind.event_with(argument)) == (argument, event)


def test_an_event_has_at_most_one_field():
    assert EventKind(Compact, "compact", "compact", "").has_number
    with pytest.raises(TypeError, match="Pair has more than one field"):
        EventKind(Pair, "pair", "pair", "")


def test_an_event_without_a_record_is_named():
    with pytest.raises(TypeError, match="Pair has no record"):
        kind_of(Pair(1, 2))
