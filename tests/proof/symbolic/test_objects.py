"""An object that is built from its description has the aliases that a change could show."""

from dataclasses import dataclass
from functools import cached_property

from model_check.proof.symbolic.heap import built, described


@dataclass(frozen=True)
class Ballot:
    box: dict

    @cached_property
    def is_open(self):
        return self.box["open"]


def test_a_frozen_object_with_a_cache_keeps_its_aliases():
    ballot = Ballot({"open": True})
    one, other = built(described((ballot, ballot)))
    assert one.is_open
    one.box["open"] = False
    assert other.is_open
