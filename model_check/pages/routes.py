"""Routes the message arrows in the diagram of a Raft run around the boxes of its steps.

`diagram` gives each server a column, with time running downwards, and calls this for the SVG paths.

Each box has a row to itself, and between two columns is a gutter without boxes. An arrow leaves in
the row of its sender, goes down the gutter beside its receiver, and arrives in the receiver's row.
So it never meets another box. Arrows that are in a gutter at the same height have a lane each.
"""

from collections.abc import Sequence
from itertools import count

type Point = tuple[float, float]

GUTTER = 44
HEAD = 15
LANE = 6
CORNER = 6
"""In pixels: the width of a gutter; the room for an arrowhead on either side of it; the largest
distance between lanes; the radius of a corner."""


def lanes(ways: Sequence[tuple[Point, Point]]) -> list[float]:
    """For each start and end of an arrow, the x at which it goes down."""
    gutters = [end[0] - GUTTER if start[0] < end[0] else end[0] for start, end in ways]
    numbers: list[int] = []
    for (start, end), gutter in zip(ways, gutters, strict=True):
        taken = {
            number
            for number, other, (top, bottom) in zip(numbers, gutters, ways, strict=False)
            if other == gutter and top[1] <= end[1] and start[1] <= bottom[1]
        }
        numbers.append(next(number for number in count() if number not in taken))
    # The highest lane in each gutter, by which the lanes are centred.
    highest = dict(sorted(zip(gutters, numbers, strict=True)))
    found = []
    for gutter, number in zip(gutters, numbers, strict=True):
        apart = min(LANE, (GUTTER - 2 * HEAD + LANE) / max(highest[gutter], 1))
        found.append(gutter + GUTTER / 2 + apart * (number - highest[gutter] / 2))
    return found


def svg_path(start: Point, lane: float, end: Point) -> str:
    """Across, down, and across again, with round corners."""
    first = CORNER if start[0] < lane else -CORNER
    second = CORNER if lane < end[0] else -CORNER
    return (
        f"M{start[0]:g} {start[1]:g}H{lane - first:g}q{first} 0 {first} {CORNER}"
        f"V{end[1] - CORNER:g}q0 {CORNER} {second} {CORNER}H{end[0]:g}"
    )
