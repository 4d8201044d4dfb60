"""Lays out a Raft run as a compact diagram for an HTML page: a row per server, time to the right.

An action is a dot with a word for its cause and one for its effect, so that a dozen actions fit
beside the logs on one screen. Messages without an effect are folded: their dots are small, close
together, and have no words. `diagram` is the long form, with every field that an action changes.

`timeline` places the dots from left to right, each clear of the words of the previous dot in its
row. It then splits each server's line into periods of one role and term. A message moves sideways
only between the rows, and passes each row in a gap, so it crosses no dot and no word.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import copysign, hypot
from types import MappingProxyType
from typing import Literal

from model_check.kernel.actions import Deliver, Lose
from model_check.pages.captions import (
    NO_ALARMS,
    Alarms,
    cause_of,
    effect_of,
    has_local_effect,
    heading_of,
)
from model_check.pages.flights import arrivals, in_flight, server_of
from model_check.pages.routes import Point
from model_check.stepped.describe import AnyMoment, AnyReplay, describe_way
from model_check.stepped.state_changes import changes
from raft_ref import NodeId, NodeState, role_name

LEFT = 22
TOP = 20
"""In pixels: the margin before the first action, and the margin for the actions' numbers."""
STEP = 36
FOLDED_STEP = 12
"""The least distance between two actions, and between two folded actions."""
RADIUS = 9
FOLDED_RADIUS = 3
CLEARANCE = 6
"""The sizes of dots, and the distance that an arrow keeps from them and their words."""
BAND = 20
SLANT = 7
"""The height of the words above and below a line, and how far an arrow advances beside its dot."""
CHARACTER = 6.4
CHARACTERS = 22
"""The width of a character, and the most characters beside a dot."""


@dataclass(frozen=True, slots=True)
class Dot:
    """An action."""

    number: int
    server: NodeId
    x: float
    y: float
    term: int | None
    """The term of the server after it; None if that is not known."""
    cause: str
    effect: str
    text: str
    """The action in full."""
    is_alarming: bool
    is_lost: bool
    is_folded: bool

    @property
    def radius(self) -> int:
        """Its size."""
        return FOLDED_RADIUS if self.is_folded else RADIUS

    @property
    def right(self) -> float:
        """The end of its words."""
        return self.x + self.radius + CHARACTER * max(len(self.cause), len(self.effect))


@dataclass(frozen=True, slots=True)
class MessageLine:
    """A message. If it is in flight, or the run does not show its sender, only one end is drawn."""

    points: tuple[Point, ...]
    """Its start, each point at which it leaves or enters the words of a row, and its end."""
    kind: Literal["arrived", "folded", "faulty", "dropped", "pending"]
    text: str

    @property
    def start(self) -> Point:
        """Its first point."""
        return self.points[0]

    @property
    def end(self) -> Point:
        """Its last point."""
        return self.points[-1]

    @property
    def path(self) -> str:
        """Its way, for SVG: straight through the rows, and curved between them."""
        parts = ["M{:g} {:g}".format(*self.start)]
        for place, ((x, y), (to_x, to_y)) in enumerate(pairwise(self.points)):
            lead = min((to_x - x) / 3, SLANT / 2)
            middle = (y + to_y) / 2
            curve = f"C{x + lead:g} {middle:g} {to_x - lead:g} {middle:g} "
            parts.append(f"{curve if place % 2 else 'L'}{to_x:g} {to_y:g}")
        return "".join(parts)


@dataclass(frozen=True, slots=True)
class Period:
    """A part of a server's line in which its role and its term stay the same."""

    y: float
    left: float
    right: float | None
    """None for the present one."""
    role: str
    term: int


@dataclass(frozen=True, slots=True)
class TimelineDrawing:
    """All elements of the drawing."""

    width: float
    height: float
    row: int
    """The height of a server's row."""
    periods: tuple[Period, ...]
    messages: tuple[MessageLine, ...]
    dots: tuple[Dot, ...]


def timeline(
    run: AnyReplay,
    alarms: Alarms = NO_ALARMS,
    hidden: Collection[str] = (),
    first: int = 1,
    headings: Mapping[int, str] = MappingProxyType({}),
) -> TimelineDrawing:
    """Lay out ``run``. The arguments are those of `diagram`."""
    moments: Sequence[AnyMoment] = run.moments
    servers = len(run.initial)
    row = 84 if servers <= 3 else 62 if servers <= 5 else 52
    folded = _folded(moments, {number - first for number, each in alarms.items() if each})
    dots: list[Dot] = []
    # For each server, the x from which its row has room for the next dot.
    free = dict.fromkeys(range(1, servers + 1), 0.0)
    for place, moment in enumerate(moments):
        number = first + place
        server = server_of(moment)
        is_folded = place in folded
        step = FOLDED_STEP if is_folded and place - 1 in folded else STEP
        wrong = alarms.get(number, ())
        after = moment.outcome and moment.outcome.state
        heading = headings.get(number)
        cause = heading or cause_of(moment)
        changed = changes(moment.before, after) if moment.before and after else []
        # Its arrow needs a gap in each row that it passes.
        action = moment.action
        source = action.message.source if isinstance(action, Deliver | Lose) else server
        passed = (free[each] for each in free if (each - source) * (each - server) < 0)
        dot = Dot(
            number=number,
            server=server,
            x=max(dots[-1].x + step if dots else LEFT, free[server], *passed),
            y=_line(server, row),
            term=after.current_term if after and "current_term" not in hidden else None,
            cause="" if is_folded else _shortened(cause),
            effect=_alarm_label(wrong[-1]) if wrong else _shortened(effect_of(moment)),
            text="\n".join((f"{number}. {heading or heading_of(moment)}", *changed, *wrong)),
            is_alarming=bool(wrong),
            is_lost=isinstance(moment.action, Lose),
            is_folded=is_folded,
        )
        dots.append(dot)
        free[server] = dot.right + (0 if is_folded else 2 * RADIUS)
    return TimelineDrawing(
        width=round(max(*free.values(), dots[-1].x + STEP if dots else LEFT)),
        height=TOP + row * servers,
        row=row,
        periods=tuple(_periods(run.initial, moments, dots, row)),
        messages=(*_pending(moments, dots, row), *_arrived(moments, dots, row)),
        dots=tuple(dots),
    )


def _line(server: NodeId, row: int) -> float:
    return TOP + row * (server - 0.5)


def _alarm_label(alarm: str) -> str:
    """The rule or property that an alarm names; for a crash or a promise, the whole alarm."""
    name = alarm.split()[-1]
    return alarm if name.islower() else name


def _shortened(text: str) -> str:
    return text if len(text) <= CHARACTERS else f"{text[: CHARACTERS - 1]}…"


def _folded(moments: Sequence[AnyMoment], alarming: Collection[int]) -> set[int]:
    """The arrivals that change nothing, and whose replies change nothing within the run.

    The last action is the one that the reader looks at, so it is never folded.
    """
    folded = {
        place
        for place, each in enumerate(moments[:-1])
        if isinstance(each.action, Deliver) and place not in alarming
        if each.before and each.outcome and not has_local_effect(each.before, each.outcome)
    }
    # Going backwards, a step is unfolded if a message that it sent arrives in an unfolded one.
    for start, end, _ in reversed(list(arrivals(moments))):
        if start is not None and end not in folded:
            folded.discard(start)
    return folded


def _periods(
    initial: Sequence[NodeState], moments: Sequence[AnyMoment], dots: Sequence[Dot], row: int
) -> Iterator[Period]:
    for server, state in enumerate(initial, start=1):
        left = 0.0
        present = (role_name(state.role), state.current_term)
        for moment, dot in zip(moments, dots, strict=True):
            if dot.server != server or moment.outcome is None:
                continue
            following = role_name(moment.outcome.state.role), moment.outcome.state.current_term
            if following != present:
                yield Period(dot.y, left, dot.x, *present)
                left = dot.x
                present = following
        yield Period(_line(server, row), left, None, *present)


def _arrived(moments: Sequence[AnyMoment], dots: Sequence[Dot], row: int) -> Iterator[MessageLine]:
    for start, end, message in arrivals(moments):
        dot = dots[end]
        if message.source == dot.server:
            continue
        back = copysign(BAND, message.source - dot.server)
        entry = dot.x - SLANT, dot.y + back
        # The arrow ends at the edge of the dot, which would otherwise cover its head.
        short = (dot.radius + 1) / hypot(SLANT, BAND)
        head = round(dot.x - SLANT * short, 1), round(dot.y + back * short, 1)
        way = () if start is None else _way(dots[start], dot.server, entry[0], dots, row)
        yield MessageLine((*way, entry, head), _kind(dot), describe_way(message))


def _way(
    start: Dot, receiver: NodeId, limit: float | None, dots: Sequence[Dot], row: int
) -> list[Point]:
    """The points from ``start`` up to the row of ``receiver``, none to the right of ``limit``."""
    sign = 1 if receiver > start.server else -1
    x = start.x + SLANT
    points = [(start.x, start.y), (x, start.y + sign * BAND)]
    for server in range(start.server + sign, receiver, sign):
        even = x if limit is None else x + (limit - x) / (abs(receiver - server) + 1)
        x = _gap(server, even, dots) if limit is None else min(_gap(server, even, dots), limit)
        points += [(x, _line(server, row) - sign * BAND), (x, _line(server, row) + sign * BAND)]
    return points


def _gap(server: NodeId, x: float, dots: Sequence[Dot]) -> float:
    """The first place from ``x`` on at which the row of ``server`` has no dot and no word."""
    for dot in dots:
        if dot.server == server and dot.x - dot.radius - CLEARANCE < x < dot.right + CLEARANCE:
            x = dot.right + CLEARANCE
    return round(x, 1)


def _kind(dot: Dot) -> Literal["arrived", "folded", "faulty", "dropped"]:
    if dot.is_lost:
        return "dropped"
    return "faulty" if dot.is_alarming else "folded" if dot.is_folded else "arrived"


def _pending(moments: Sequence[AnyMoment], dots: Sequence[Dot], row: int) -> Iterator[MessageLine]:
    for (place, receiver), messages in in_flight(moments).items():
        dot = dots[place]
        if receiver != dot.server and not dot.is_folded:
            way = _way(dot, receiver, None, dots, row)
            y = _line(receiver, row)
            x = _gap(receiver, way[-1][0], dots)
            back = copysign(1, dot.server - receiver)
            text = "\n".join(f"In flight: {describe_way(each)}" for each in messages)
            yield MessageLine((*way, (x, y + back * BAND), (x, y + back * RADIUS)), "pending", text)
