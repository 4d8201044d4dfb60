"""Lays out a Raft run for an HTML page: a line per server, time downwards, messages as arrows.

This is a space-time diagram. The *core* is raft-ref's own Raft.

An arrow leads from the step that sent a message to the step in which it arrived, so a message that
was long in flight is a long arrow. A message that is still in flight is a dotted line that ends
before its receiver. This module computes positions; a template draws them. Runs of implementations
are drawn like those of the core.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache
from textwrap import wrap
from types import MappingProxyType
from typing import Literal

from model_check.pages.captions import NO_ALARMS, Alarms, heading_of
from model_check.pages.flights import arrivals, in_flight, server_of
from model_check.pages.routes import GUTTER, Point, lanes, svg_path
from model_check.pages.states import describe_state
from model_check.stepped.describe import (
    AnyMoment,
    AnyReplay,
    describe_output,
    describe_outputs,
    describe_way,
    listed,
    server_name,
)
from model_check.stepped.state_changes import changes
from raft_ref import ChangeRefused, NodeId, ReadLost, ReadReady, role_name

type Face = Literal["heading", "change", "alarm"]
"""The style of a line of text."""

BOX = 232
MARGIN = 44
COLUMN = BOX + GUTTER
"""Widths in pixels: of a box, of the margin with the numbers, and of a server's column."""
LINE = 16
PADDING = 8
GAP = 10
"""Heights in pixels: of a line of text, of the padding of a box, and between two boxes."""
CHARACTERS = 31
"""The length of a line of text in a box."""
TOP = 46


@dataclass(frozen=True, slots=True)
class Box:
    """A step: the event, and the fields that it changes."""

    number: int
    left: float
    top: float
    height: float
    heading: tuple[str, ...]
    lines: tuple[str, ...]
    role: str
    """The role of the server after the step; ``lost`` for a message that is lost."""
    alarms: tuple[str, ...]
    """The rules and properties that the step violates, in words."""
    server: NodeId
    term: int | None
    """The term of the server after the step, if that is known."""
    state: str
    """All of the server's state after the step."""
    outputs: tuple[str, ...]

    width: float = BOX

    @property
    def middle(self) -> float:
        """The height at which arrows begin."""
        return self.top + self.height / 2

    def baselines(self) -> Iterator[tuple[float, str, Face]]:
        """Each line of text with its position and style."""
        texts: list[tuple[str, Face]] = [(text, "heading") for text in self.heading]
        texts += [(text, "change") for text in self.lines]
        texts += [(text, "alarm") for text in self.alarms]
        for position, (text, face) in enumerate(texts):
            yield self.top + PADDING + LINE * position + 12, text, face


@dataclass(frozen=True, slots=True)
class Arrow:
    """A message from sending to arrival."""

    start: Point
    lane: float
    end: Point
    text: str
    is_alarming: bool
    """Whether something is wrong with the step in which it arrived."""
    is_lost: bool

    @property
    def path(self) -> str:
        """Its way, for SVG."""
        return svg_path(self.start, self.lane, self.end)


@dataclass(frozen=True, slots=True)
class InFlight:
    """The messages of one step to one server that have neither arrived nor been lost."""

    start: Point
    end: Point
    text: str


@dataclass(frozen=True, slots=True)
class Segment:
    """A part of a server's line in which its role stays the same."""

    x: float
    top: float
    bottom: float
    role: str


@dataclass(frozen=True, slots=True)
class Diagram:
    """All elements of the drawing."""

    width: float
    height: float
    servers: tuple[tuple[float, str], ...]
    """By server, the position of its line and its name."""
    segments: tuple[Segment, ...]
    arrows: tuple[Arrow, ...]
    in_flight: tuple[InFlight, ...]
    boxes: tuple[Box, ...]


def diagram(
    run: AnyReplay,
    alarms: Alarms = NO_ALARMS,
    hidden: Collection[str] = (),
    first: int = 1,
    headings: Mapping[int, str] = MappingProxyType({}),
) -> Diagram:
    """Lay out ``run``, of whose servers the fields ``hidden`` are not known.

    If it is a part of a longer run, ``first`` is the number of its first action there. ``headings``
    replace those of the actions with these numbers.
    """
    moments: tuple[AnyMoment, ...] = run.moments
    boxes = tuple(_boxes(enumerate(moments, start=first), alarms, hidden, headings))
    bottom = (boxes[-1].top + boxes[-1].height if boxes else TOP) + GAP
    servers = range(1, len(run.initial) + 1)
    return Diagram(
        width=MARGIN + COLUMN * len(run.initial) - GUTTER + 2,
        height=bottom,
        servers=tuple((_line(server), server_name(server)) for server in servers),
        segments=tuple(
            segment for server in servers for segment in _segments(server, run, boxes, bottom)
        ),
        arrows=tuple(_arrows(run.moments, boxes)),
        in_flight=tuple(_in_flight(moments, boxes)),
        boxes=boxes,
    )


def _line(server: NodeId) -> float:
    return MARGIN + COLUMN * (server - 1) + BOX / 2


def _boxes(
    moments: Iterable[tuple[int, AnyMoment]],
    alarms: Alarms,
    hidden: Collection[str],
    headings: Mapping[int, str],
) -> Iterator[Box]:
    top: float = TOP
    for number, moment in moments:
        changed = []
        outputs = []
        role = "lost"
        term = None
        state = ""
        if moment.before is not None and moment.outcome is not None:
            after = moment.outcome.state
            changed = changes(moment.before, after)
            answers = (
                each
                for each in moment.outcome.outputs
                if isinstance(each, ReadReady | ReadLost | ChangeRefused)
            )
            changed += listed([*answers], describe_output)
            changed += [f"fails: {moment.outcome.failure}"] if moment.outcome.failure else []
            outputs = list(describe_outputs(moment.outcome))
            role = role_name(after.role)
            state = describe_state(after, hidden)
            term = None if "current_term" in hidden else after.current_term
        heading = _wrapped(headings.get(number) or heading_of(moment))
        lines = _wrapped(*changed)
        warned = _wrapped(*alarms.get(number, ()))
        server = server_of(moment)
        height = LINE * len((*heading, *lines, *warned)) + 2 * PADDING
        place = number, _line(server) - BOX / 2, top, height
        yield Box(*place, heading, lines, role, warned, server, term, state, tuple(outputs))
        top += height + GAP


@lru_cache(maxsize=1024)
def _wrapped(*texts: str) -> tuple[str, ...]:
    lines = (wrap(text, CHARACTERS, break_on_hyphens=False, max_lines=8) for text in texts)
    return tuple(line for each in lines for line in each)


def _side(box: Box, towards: NodeId) -> float:
    """The edge of a box that faces another server."""
    return box.left + BOX if box.server < towards else box.left


def _arrows(moments: tuple[AnyMoment, ...], boxes: tuple[Box, ...]) -> Iterator[Arrow]:
    arrived = [
        (boxes[start], boxes[end], message)
        for start, end, message in arrivals(moments)
        if start is not None and boxes[start].server != boxes[end].server
    ]
    ways = [
        ((_side(sender, box.server), sender.middle), (_side(box, sender.server), box.top + PADDING))
        for sender, box, _ in arrived
    ]
    for (start, end), lane, (_, box, message) in zip(ways, lanes(ways), arrived, strict=True):
        yield Arrow(start, lane, end, describe_way(message), bool(box.alarms), box.role == "lost")


def _in_flight(moments: tuple[AnyMoment, ...], boxes: tuple[Box, ...]) -> Iterator[InFlight]:
    for (place, receiver), messages in in_flight(moments).items():
        if receiver != (box := boxes[place]).server:
            y = box.top + box.height - PADDING
            # The line stops 10 pixels before the receiver's.
            short = 10 if box.server < receiver else -10
            end = _line(receiver) - short, y
            yield InFlight((_side(box, receiver), y), end, "\n".join(map(describe_way, messages)))


def _segments(
    server: NodeId, run: AnyReplay, boxes: tuple[Box, ...], bottom: float
) -> Iterator[Segment]:
    top = TOP - 14.0
    role: str = role_name(run.initial[server - 1].role)
    moments: tuple[AnyMoment, ...] = run.moments
    for moment, box in zip(moments, boxes, strict=True):
        if moment.node == server:
            yield Segment(_line(server), top, box.top, role)
            top = box.top
            role = box.role
    yield Segment(_line(server), top, bottom, role)
