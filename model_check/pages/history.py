"""Draws, for an HTML page, why a history of clients' operations is not linearizable.

The linearizability search orders operations until it reaches an *impasse*: none can come next with
the answer that its client got. `history_timeline` draws the operations around that point as bars,
in lanes by client. ``history_timeline.html.j2`` shows them.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

from model_check.histories.answer import describe_time
from model_check.linearizability.format import AnyOperationLine
from model_check.linearizability.history import Time
from model_check.linearizability.judging import JudgedHistory
from model_check.linearizability.stores.check import RefutedLines
from model_check.linearizability.stores.replay import states_along
from raft_ref.support.text import abridged

PLACED = 10
REFUSED = 12
UNKNOWN = 6
LATER = 2
"""The most operations drawn of each kind."""


class OperationBar(NamedTuple):
    """An operation on the timeline."""

    line: AnyOperationLine
    kind: Literal["placed", "stuck", "refused", "unknown", "later"]
    """``placed``: ordered before the impasse. ``refused``: its answer would be wrong if it came
    next; ``stuck`` is the first of those. ``unknown``: it has no known outcome. ``later``: invoked
    after the stuck one was answered.
    """
    number: int = 0
    """Its place in the order, from 1, if it has one."""
    remark: str = ""

    def label(self, most: int) -> str:
        """The request and the answer, each in at most about ``most`` characters."""
        request = abridged(self.line.action(), most)
        answer = self.line.answer()
        if self.line.responded is None:
            return f"{request} → ?"
        return request if answer == "OK" else f"{request} → {_shown(answer, most)}"


class ClientLane(NamedTuple):
    """Operations of a client that do not overlap, each with its first and last column."""

    client: str
    bars: list[tuple[OperationBar, int, int]]


class HistoryTimeline(NamedTuple):
    """Each time of an invocation or a response has a column."""

    bars: list[OperationBar]
    lanes: list[ClientLane]
    columns: int
    stuck: int
    """The column of the answer that cannot be explained."""
    places: Mapping[Time, str]
    """Where the file has each time, as the terminal says it."""


def history_timeline(judged: JudgedHistory) -> HistoryTimeline | None:
    """The timeline, if the history is not linearizable."""
    if not isinstance(judged.found, RefutedLines) or judged.may_be_right:
        return None
    bars = list(_bars(judged, judged.found))
    ends = [each.line.responded for each in bars if each.line.responded is not None]
    times = sorted({*ends, *(each.line.invoked for each in bars)})
    column: dict[Time | None, int] = {time: number for number, time in enumerate(times)}
    # An operation without a response lasts to an extra column at the end.
    column[None] = len(times)
    lanes: list[ClientLane] = []
    for bar in sorted(bars, key=lambda each: each.line.invoked):
        client = abridged(str(bar.line.client), 24)
        first, last = column[bar.line.invoked], column[bar.line.responded]
        free = (each for each in lanes if each.client == client and each.bars[-1][2] < first)
        if (lane := next(free, None)) is None:
            lanes.append(lane := ClientLane(client, []))
        lane.bars.append((bar, first, last))
    lanes.sort(key=lambda each: (len(each.client), each.client))
    stuck = column[judged.found.found.impasse.refusals[0].operation.responded]
    return HistoryTimeline(bars, lanes, len(times) + 1, stuck, _places(judged, times))


def _places(judged: JudgedHistory, times: Sequence[Time]) -> dict[Time, str]:
    lines = judged.history.line_numbers()
    return {time: describe_time(time, lines) for time in times}


def _bars(judged: JudgedHistory, found: RefutedLines) -> Iterator[OperationBar]:
    impasse = found.found.impasse
    order = [each.action.line for each in impasse.order]
    states = states_along(order, found.lines, judged.model.initial)
    for number, (line, state) in enumerate(zip(order, states, strict=True), start=1):
        if number > len(order) - PLACED:
            yield OperationBar(line, "placed", number, f"leaves {_shown(state, 200)}")
    for number, each in enumerate(impasse.refusals[:REFUSED]):
        remark = f"cannot come next: the answer would be {_shown(each.expected, 200)}"
        yield OperationBar(each.operation.action.line, "refused" if number else "stuck", 0, remark)
    for other in impasse.unknown[:UNKNOWN]:
        yield OperationBar(other.action.line, "unknown", 0, "outcome unknown; it does not help")
    end = impasse.refusals[0].operation.responded
    later = sorted((each for each in found.lines if each.invoked > end), key=lambda x: x.invoked)
    yield from (
        OperationBar(line, "later", 0, "invoked too late to help") for line in later[:LATER]
    )


def _shown(value: object, most: int) -> str:
    value = sorted(value, key=str) if isinstance(value, set) else value
    return "nil" if value is None else abridged(repr(value), most)
