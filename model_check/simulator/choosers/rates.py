"""The probabilities with which a random run gets requests, timeouts and faults.

Each run draws its own rates, and many are zero (swarm testing): a frequent fault prevents the
progress that other bugs need. So one run may have many restarts and no partition, and the next the
opposite. `model_check.simulator.choosers.environment` makes its choices by these rates.
"""

from dataclasses import dataclass
from random import Random
from typing import Literal, get_args

type EnvironmentActivity = Literal[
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
"""Something that the environment does, other than delivering the next message or completing a
write.

``change`` is a membership change, and ``timer`` a timer of an extension. ``timeout`` fires any
election timer, while ``election`` helps a candidate to win. ``heal`` ends a partition.
``old_message`` is a late or duplicate delivery. ``rarest`` draws several events and old messages,
and picks the kind that the search has tried least.
"""

AimedMoment = Literal[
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
"""Something that a server has just done, at which a fault can be aimed. It has ``granted`` a vote,
``changed`` the members, or was ``asked`` for a read or a transfer."""

Reaction = Literal[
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
"""Something that the environment does to a server right after an `AimedMoment`.

``cut_off`` partitions the server from the majority, ``depose`` also starts an election, and
``mute`` delays most of its messages in flight. The others are events at the server.
"""

_USUAL_WEIGHTS: dict[EnvironmentActivity, tuple[float, float]] = {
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
"""For each activity: its usual weight, and the share of the runs that have it at all."""


_FALLBACK_WEIGHTS: dict[EnvironmentActivity, float] = {"heartbeat": 0.5, "heal": 0.05}
"""The fallback weights of the activities without which a run could get stuck."""


@dataclass(frozen=True, kw_only=True)
class Rates:
    """The rates of one run. All but `weights` are probabilities."""

    weights: dict[EnvironmentActivity, float]
    """The relative frequency of each activity."""
    delivery: float
    """The probability that a message in flight is picked before any activity."""
    reordering: float
    """The probability that a random message is picked, instead of the oldest."""
    delay: float
    """The probability that the picked message is held back, perhaps for many terms."""
    writing: float
    """The probability that an outstanding write completes before anything else happens."""
    burst: float
    """The probability that a client's command is followed by another at once."""
    curiosity: float
    """The probability of looking for a rarely tried step at a server, right after it has had an
    `AimedMoment` or taken a rare step."""
    aims: dict[AimedMoment, tuple[float, list[Reaction]]]
    """For some moments: the probability of a reaction, and the reactions to choose from. With
    ``{"granted": (0.3, ["restart"])}``, a server restarts after 30% of its votes."""


def draw_rates(chance: Random) -> Rates:
    """Random rates for one run."""
    weights = {
        name: weight * chance.choice((0.3, 1, 1, 3))
        for name, (weight, share) in _USUAL_WEIGHTS.items()
        if chance.random() < share
    }
    aimed_share = chance.choice((0.15, 0.35, 0.7))
    aims = {
        moment: (chance.choice((0.1, 0.3, 0.6)), chance.sample(get_args(Reaction), 3))
        for moment in get_args(AimedMoment)
        if chance.random() < aimed_share
    }
    return Rates(
        weights=_FALLBACK_WEIGHTS | weights,
        delivery=chance.choice((0.7, 0.85, 0.93, 0.97)),
        reordering=chance.choice((0, 0.1, 0.5)),
        delay=chance.choice((0, 0, 0.03, 0.1, 0.25)),
        writing=chance.choice((0.15, 0.5, 0.9)),
        burst=chance.choice((0, 0.3, 0.6)),
        curiosity=chance.choice((0, 0, 0.3, 1)),
        aims=aims,
    )
