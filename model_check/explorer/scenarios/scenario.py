"""Defines a *scenario*: a guided Raft run with captions, which the explorer shows step by step.

The decorator `scenario` makes one of a function that scripts the run on a `Story`. The run is a
list of *moves*, its actions, and each caption is stored under the moves that lead to it. An
*address* is the URL that opens the run at one of these moments.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property

from model_check.explorer.address import RunAddress, parse_address
from model_check.explorer.moves import Moves
from model_check.explorer.stories import Caption, Story


@dataclass(frozen=True)
class Scenario:
    """A run with captions. Its steps are taken when the captions are first needed."""

    id: str
    title: str
    cluster: str
    """The cluster as a query string, such as ``servers=5&pre_vote=on``."""
    write: Callable[[Story], None]

    @cached_property
    def captions(self) -> dict[Moves, Caption]:
        """The captions, by the moves that lead to them."""
        story = Story(parse_address(self.cluster).cluster)
        self.write(story)
        return story.captions

    def address(self) -> RunAddress:
        """The position of the first caption, with a branch for each ending."""
        # An ending is a caption whose moves no other caption continues.
        run, *branches = (
            moves
            for moves in self.captions
            if sum(other[: len(moves)] == moves for other in self.captions) == 1
        )
        cluster = parse_address(self.cluster).cluster
        at = min(map(len, self.captions))
        return RunAddress(cluster=cluster, scenario=self.id, run=run, branches=(*branches,), at=at)

    def address_at(self, label: str) -> RunAddress:
        """The position of the caption with this label."""
        moves = {caption.label: moves for moves, caption in self.captions.items()}[label]
        return replace(self.address(), at=0).then(*moves)


def scenario(title: str, cluster: str = "") -> Callable[[Callable[[Story], None]], Scenario]:
    """A decorator that makes a scenario of a function. Its name gives the id."""

    def make(write: Callable[[Story], None]) -> Scenario:
        name = write.__name__.strip("_").replace("_", "-")
        return Scenario(name, title, cluster, write)

    return make
