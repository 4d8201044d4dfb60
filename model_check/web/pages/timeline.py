"""Layout of a run as a compact space-time diagram: a row for each server, time to the right.

An action is a dot with a word for its cause and one for its effect, so that a dozen actions fit
beside the logs on one screen. Messages without an effect are folded: their dots are small, close
together, and have no words. `diagram` is the long form, with every field that an action changes.

`timeline` places the dots from left to right, each clear of the words of the previous dot in its
row. It then splits each server's line into periods of one role and term, and draws each message as
a curve that bends around the dots in its way.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from math import copysign, hypot
from types import MappingProxyType
from typing import Literal

from model_check.kernel.actions import Deliver, Lose
from model_check.stepped.describe import AnyMoment, AnyReplay, describe_way
from model_check.stepped.state_changes import changes
from model_check.web.pages.captions import (
    NO_ALARMS,
    Alarms,
    cause_of,
    effect_of,
    has_local_effect,
    heading_of,
)
from model_check.web.pages.flights import arrivals, in_flight, server_of
from model_check.web.pages.routes import Point
from raft_ref import NodeId, NodeState, role_name

LEFT, TOP = 22, 20
"""In pixels: the margin before the first action, and the margin for the actions' numbers."""
STEP, FOLDED_STEP = 36, 12
"""The least distance between two actions, and between two folded actions."""
RADIUS, FOLDED_RADIUS, CLEARANCE = 9, 3, 6
"""The sizes of dots, and the distance that an arrow tries to keep from them."""
CHARACTER, CHARACTERS = 6.4, 22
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

    start: Point
    end: Point
    kind: Literal["arrived", "folded", "faulty", "dropped", "pending"]
    text: str
    bend: float = 0
    """How far it is drawn aside, so that it does not seem to end at another action."""

    @property
    def path(self) -> str:
        """Its way, for SVG."""
        (x, y), (end_x, end_y) = self.start, self.end
        control = f"{(x + end_x) / 2 + self.bend:g} {(y + end_y) / 2:g}"
        return f"M{x:g} {y:g}Q{control} {end_x:g} {end_y:g}"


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
    free = dict.fromkeys(range(1, servers + 1), 0.0)
    for place, moment in enumerate(moments):
        number, server, is_folded = first + place, server_of(moment), place in folded
        step = FOLDED_STEP if is_folded and place - 1 in folded else STEP
        wrong, after = alarms.get(number, ()), moment.outcome and moment.outcome.state
        heading = headings.get(number)
        cause = heading.partition(" ")[2] if heading else cause_of(moment)
        changed = changes(moment.before, after) if moment.before and after else []
        dot = Dot(
            number=number,
            server=server,
            x=max(dots[-1].x + step if dots else LEFT, free[server]),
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
        messages=(*_pending(moments, dots, row), *_arrived(moments, dots)),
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
    for start, end, _ in reversed(list(arrivals(moments))):
        if start is not None and end not in folded:
            folded.discard(start)
    return folded


def _periods(
    initial: Sequence[NodeState], moments: Sequence[AnyMoment], dots: Sequence[Dot], row: int
) -> Iterator[Period]:
    for server, state in enumerate(initial, start=1):
        left, present = 0.0, (role_name(state.role), state.current_term)
        for moment, dot in zip(moments, dots, strict=True):
            if dot.server != server or moment.outcome is None:
                continue
            following = role_name(moment.outcome.state.role), moment.outcome.state.current_term
            if following != present:
                yield Period(dot.y, left, dot.x, *present)
                left, present = dot.x, following
        yield Period(_line(server, row), left, None, *present)


def _arrived(moments: Sequence[AnyMoment], dots: Sequence[Dot]) -> Iterator[MessageLine]:
    for start, end, message in arrivals(moments):
        dot = dots[end]
        if message.source == dot.server:
            continue
        if start is None:
            source = dot.x - STEP / 2, dot.y + copysign(3 * RADIUS, message.source - dot.server)
        else:
            source = dots[start].x, dots[start].y
        bend = 0 if start is None else _bend(dots[start], dot, dots[start + 1 : end])
        # The arrow ends at the edge of the dot, which would otherwise cover its head.
        back_x, back_y = (source[0] - dot.x) / 2 + bend, (source[1] - dot.y) / 2
        short = (dot.radius + 1) / hypot(back_x, back_y)
        head = round(dot.x + back_x * short, 1), round(dot.y + back_y * short, 1)
        yield MessageLine(source, head, _kind(dot), describe_way(message), bend)


def _bend(start: Dot, end: Dot, between: Sequence[Dot]) -> float:
    """Return the least bend that keeps an arrow clear of the dots ``between``, or else the best.

    The arrow is a quadratic Bézier curve whose control point is moved sideways by the bend. It
    crosses the row of a dot at the parameter ``t``, and ``clearance`` measures the distance there.
    """
    width, height = end.x - start.x, end.y - start.y
    crossed = [(t, dot) for dot in between if 0 < (t := (dot.y - start.y) / height) < 1]

    def clearance(bend: float) -> float:
        distances = (
            abs(start.x + t * width + 2 * t * (1 - t) * bend - dot.x)
            / hypot(1, (width + (2 - 4 * t) * bend) / height)
            - dot.radius
            for t, dot in crossed
        )
        return min([CLEARANCE, *distances])

    # With more than half its width, an arrow would go back in time.
    return max((round(width * share) for share in (0, -0.2, 0.2, -0.35, -0.5, 0.5)), key=clearance)


def _kind(dot: Dot) -> Literal["arrived", "folded", "faulty", "dropped"]:
    if dot.is_lost:
        return "dropped"
    return "faulty" if dot.is_alarming else "folded" if dot.is_folded else "arrived"


def _pending(moments: Sequence[AnyMoment], dots: Sequence[Dot], row: int) -> Iterator[MessageLine]:
    for (place, receiver), messages in in_flight(moments).items():
        dot = dots[place]
        if receiver != dot.server and not dot.is_folded:
            y = _line(receiver, row) - copysign(RADIUS, receiver - dot.server)
            text = "\n".join(f"In flight: {describe_way(each)}" for each in messages)
            yield MessageLine((dot.x, dot.y), (dot.x + RADIUS + 3, y), "pending", text)
