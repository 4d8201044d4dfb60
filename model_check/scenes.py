"""The one list of scenes, which every kit plays.

A *scene* steers a cluster into one situation in which a classic bug does harm. That situation is
its *goal*. A scene asserts nothing itself: its run is judged like any other. It counts only if that
run shows the goal, and a check names each scene that never did. If a main property *rests* on such
a scene, there is no pass; see `model_check.adequacy`.

A scene has several *ways* to its goal, and each run draws its other details, such as the size of
the cluster. The two drivers have different means, so each has its own script for a name:
`model_check.simulator.choosers.scenes` for a stepped Raft, and the world's ``scenes.go`` for a Raft
that runs by itself. A driver leaves a scene out if the Raft lacks what it needs, such as reads.

To add a scene, list it here and give both drivers a script.
"""

from collections.abc import Iterator
from itertools import count
from typing import NamedTuple

from model_check.adequacy import ELECTION_SAFETY, LEADER_COMPLETENESS, LOG_MATCHING, STALE_READ


class Scene(NamedTuple):
    """A situation that a check must try to bring about."""

    name: str
    goal: str
    """The situation in words, as it follows "no run shows"."""
    plays: int
    """The number of its runs in one round."""
    main_property: str = ""
    """The main property that rests on it, if any."""


SCENES = (
    # A server that forgets its state also stalls in later scenes, which says less.
    Scene("blackout", "a crash of all servers just after a commit", 3, LEADER_COMPLETENESS),
    Scene("rivals", "two candidates that ask one voter in a term", 3, ELECTION_SAFETY),
    Scene("restarted-voter", "a voter's crash between two candidates", 3, ELECTION_SAFETY),
    Scene(
        "bare-quorum",
        "an election in which only one server has a committed entry",
        6,
        LEADER_COMPLETENESS,
    ),
    Scene("early-read", "a read at a new leader that lacks a commit", 3, STALE_READ),
    Scene("deposed-leader", "a leader that has missed its successor's commit", 4, STALE_READ),
    Scene("minority", "commits while a minority is away", 6),
    Scene("overwrite", "a deposed leader whose entries are replaced", 5, LOG_MATCHING),
    Scene("figure-8", "a leader that passes on entries of an earlier term, and is deposed", 4),
    Scene("even-split", "a cluster that is split into halves", 1),
    Scene("catch-up", "a follower that catches up after an outage", 6),
    Scene("late-snapshot", "a snapshot that arrives after newer entries", 1),
    Scene("lost-reply", "a committed write whose server does not hear of that", 3),
    Scene("many-lives", "restarts of all servers between commits", 2),
    Scene("dead-connections", "connections that swallow all data", 2),
    Scene("crash-amid-writes", "a crash between two steps on a server's files", 2),
    Scene("failed-start", "an error of the disk while a server starts", 1),
    Scene("changed-members", "a change of the members", 1),
    Scene("steady-load", "a long time without faults", 1),
)
"""All scenes, in the order in which a check first plays them."""


def plays(scenes: list[Scene]) -> Iterator[tuple[Scene, int]]:
    """Yield ``scenes`` without end, each with the number of its earlier runs: its way.

    >>> from itertools import islice
    >>> two = [Scene("a", "", 2), Scene("b", "", 1)]
    >>> [f"{scene.name}{way}" for scene, way in islice(plays(two), 6)]
    ['a0', 'b0', 'a1', 'a2', 'b1', 'a3']
    """
    for rounds in count() if scenes else ():
        for turn in range(max(scene.plays for scene in scenes)):
            yield from ((it, rounds * it.plays + turn) for it in scenes if turn < it.plays)
