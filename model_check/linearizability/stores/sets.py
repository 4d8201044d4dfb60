"""Checks linearizability for a set whose only operations are to insert an element and to read all.

Such a set only grows, so the sizes of the reads fix their order, and no backtracking is needed.
`check` calls `set_order` in place of the general search. If there is no order, `set_harms` says
which elements were lost, repeated or invented. A *line* is one operation from a file.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from model_check.linearizability.format import InsertLine, MembersLine
from model_check.linearizability.stores.search import DeadEnd
from raft_ref.support.text import listed


def set_order(lines: Sequence[Any], count: int) -> list[int] | DeadEnd:
    """Return an order that explains the first ``count`` of ``lines``, which are sorted by response.

    Reads come in the order of their sizes, each after the first insertions of its new elements.
    Every operation takes effect as early as that allows.
    """
    end = lines[count - 1].responded
    early = float("-inf")
    inserts = [n for n, x in enumerate(lines) if type(x) is InsertLine and x.invoked <= end]
    first = {lines[n].value: n for n in sorted(inserts, key=lambda n: -lines[n].invoked)}
    reads = (number for number in range(count) if type(lines[number]) is MembersLine)
    absent: dict[object, tuple[float, int]] = {}  # the time and rank of the last read without each
    # For each operation, when it takes effect: (time, rank of a read, whether it is an insertion).
    moments = {}
    latest = (early, 0)
    for rank, read in enumerate(sorted(reads, key=lambda n: (len(lines[n].result), n)), start=1):
        new = (elements := {*lines[read].result}).difference(absent)
        absent |= dict.fromkeys(new, latest)
        # A read must repeat nothing, contain all smaller reads, and have only inserted elements.
        if not len(lines[read].result) == len(elements) == len(absent) or new.difference(first):
            return DeadEnd([], early, end)
        begins = (lines[number].invoked for number in (read, *(first[each] for each in new)))
        latest = max(latest[0], *begins), rank
        moments[read] = *latest, False
    for number in inserts:
        if (line := lines[number]).value in absent or number < count:
            time, rank = absent.get(line.value, latest)
            moments[number] = max(time, line.invoked), rank, True
    if any(n < count and lines[n].responded < time for n, (time, *_) in moments.items()):
        return DeadEnd([], early, end)
    return sorted(moments, key=moments.__getitem__)


def set_harms(lines: Sequence[Any]) -> Iterator[str]:
    """Yield what the reads of a set show to be lost, repeated or invented."""
    reads: list[Any] = [line for line in lines if type(line) is MembersLine]
    last = max(line.invoked for line in reads)
    kept = {each for line in reads if line.responded >= last for each in line.result}
    if lost := _missed(lines, kept, last):
        subject = f"{len(lost):,} acknowledged addition{'s are' if len(lost) > 1 else ' is'}"
        yield f"{subject} lost, as the last read lacks {listed(lost, 3)}"
    elif stale := next(filter(None, (_missed(lines, {*x.result}, x.invoked) for x in reads)), ()):
        yield f"a read lacks {listed(stale, 3)}, acknowledged before the read began"
    sent = Counter(line.value for line in lines if type(line) is InsertLine)
    extra = dict.fromkeys(
        each for line in reads for each, n in Counter(line.result).items() if n > sent[each]
    )
    if repeated := [each for each in extra if each in sent]:
        yield f"an addition takes effect twice, as a read repeats {listed(repeated, 3)}"
    if invented := [each for each in extra if each not in sent]:
        yield f"a read has {listed(invented, 3)}, whose addition failed or was never invoked"


def _missed(lines: Sequence[Any], present: set[object], time: float) -> list[object]:
    acknowledged = (line.value for line in lines if line.result == "OK" and line.responded < time)
    return [each for each in dict.fromkeys(acknowledged) if each not in present]
