"""How often things happen in one run. Each run draws its own rates, and many are zero: a fault that
is frequent prevents the progress that other bugs need."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import Literal, TypeAlias, get_args

Happening: TypeAlias = Literal[
    "request",
    "heartbeat",
    "read",
    "compact",
    "change",
    "transfer",
    "timer",
    "election",
    "timeout",
    "restart",
    "partition",
    "heal",
    "old_message",
    "rarest",
]
"""An act of the environment other than to deliver the next message or complete a write."""

AimedMoment: TypeAlias = Literal[
    "granted",
    "elected",
    "appended",
    "acknowledged",
    "committed",
    "compacted",
    "changed",
    "asked",
    "restarted",
]
"""Something that a server has just done. It was *asked* if it has begun a read or a transfer."""

Reaction: TypeAlias = Literal[
    "restart",
    "cut_off",
    "mute",
    "depose",
    "heartbeat",
    "request",
    "read",
    "compact",
    "change",
    "transfer",
]
"""An act of the environment on a server, right after a moment."""

_USUAL: dict[Happening, tuple[float, float]] = {
    "request": (6, 0.97),
    "heartbeat": (3, 0.95),
    "read": (3, 0.8),
    "compact": (3, 0.8),
    "change": (4, 0.8),
    "transfer": (1, 0.6),
    "timer": (2, 0.8),
    "election": (1.5, 0.8),
    "timeout": (0.7, 0.5),
    "restart": (1, 0.6),
    "partition": (1.5, 0.7),
    "heal": (1, 0.9),
    "old_message": (3, 0.8),
    "rarest": (8, 0.9),
}
"""The usual weight of each, and the share of the runs that have it at all."""


_LEAST: dict[Happening, float] = {"heartbeat": 0.5, "heal": 0.05}
"""The weights of those without which a run could get stuck, where they are not drawn."""


@dataclass(frozen=True, kw_only=True)
class Rates:
    """The rates of one run. All but `weights` are probabilities."""

    weights: dict[Happening, float]
    delivery: float
    """That a message which is under way is delivered before anything else happens."""
    reordering: float
    """That it is not the oldest one."""
    delay: float
    """That it is held back instead, perhaps for many terms."""
    writing: float
    """That an outstanding write is completed before anything else happens."""
    burst: float
    """That a client's request is followed by another one at once."""
    curiosity: float
    """That after a moment or a rare step, the environment looks for a rare step at that server."""
    aims: dict[AimedMoment, tuple[float, list[Reaction]]]
    """For some moments: the probability of a reaction, and the reactions to choose from."""


def draw_rates(chance: Random) -> Rates:
    """Rates for a run."""
    weights = {
        name: weight * chance.choice((0.3, 1, 1, 3))
        for name, (weight, share) in _USUAL.items()
        if chance.random() < share
    }
    aimed_share = chance.choice((0.15, 0.35, 0.7))
    aims = {
        moment: (chance.choice((0.1, 0.3, 0.6)), chance.sample(get_args(Reaction), 3))
        for moment in get_args(AimedMoment)
        if chance.random() < aimed_share
    }
    return Rates(
        weights=_LEAST | weights,
        delivery=chance.choice((0.7, 0.85, 0.93, 0.97)),
        reordering=chance.choice((0, 0.1, 0.5)),
        delay=chance.choice((0, 0, 0.03, 0.1, 0.25)),
        writing=chance.choice((0.15, 0.5, 0.9)),
        burst=chance.choice((0, 0.3, 0.6)),
        curiosity=chance.choice((0, 0, 0.3, 1)),
        aims=aims,
    )
