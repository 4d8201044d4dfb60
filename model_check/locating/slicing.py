"""Finds the statements that have done what a violation is about, such as granting the second vote.

This helps to locate a bug in the source of a Raft under test. An instrumented build has recorded
which blocks of code each step of the failing run executes. An `Effect` is a pattern for a kind of
statement, such as an assignment to the vote.

The finding names a server and a time, and its rule names an `Effect`. From that time backwards, the
first step of that server with such a statement decides. A setter gives way to its caller, which has
chosen the value.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from functools import cache, lru_cache
from itertools import islice
from math import inf, nextafter
from typing import NamedTuple

from model_check.building.source_code import SourceFunction
from model_check.findings.location import CodePlace
from model_check.locating.topics import Effect, Window

type ExecutedCode = Mapping[SourceFunction, Mapping[int, str]]
"""By function, the text of the lines that have run, and of its first line."""
_ASSIGNS, _CALLS_SETTER, _CALLS, _IS_SETTER = range(4)
"""The ranks of the statements that have an effect, the likeliest first."""


class ProbedStep(NamedTuple):
    """A step with its time, and the blocks of code that it executes."""

    t: float
    server: int | None
    blocks: frozenset[int]


class Span(NamedTuple):
    """The steps of a server between two times; of all servers if that is None."""

    server: int | None = None
    until: float = inf
    after: float = -inf

    def numbers_in(self, steps: Sequence[ProbedStep]) -> list[int]:
        """Return the numbers of those ``steps`` that are in the span, the latest first."""
        timely = (at for at, it in enumerate(steps) if self.after < it.t <= self.until)
        return [at for at in timely if self.server in (None, steps[at].server)][::-1]


def windows(last: Span, earlier: Span, since: float, restart: float) -> dict[Window, Span]:
    """Return the span of each window, given those that end at a violation and at its ``earlier``
    event, and the times of the last server's own earlier event and of its ``restart``."""
    return {
        "last": last,
        "earlier": earlier,
        "between": last._replace(after=since),
        "before restart": last._replace(until=min(nextafter(restart, 0), last.until)),
        "any server": last._replace(server=None),
    }


class Slice(NamedTuple):
    """The ``effects`` that may have caused a violation, and where to look for them."""

    effects: Sequence[Effect] = ()
    steps: Sequence[ProbedStep] = ()
    spans: Mapping[Window, Span] = {}

    def places(
        self, code_of: Callable[[int], ExecutedCode], ranked: Sequence[SourceFunction]
    ) -> Iterator[CodePlace]:
        """Yield the likeliest line for each effect that the steps have, given the code of each
        block. Only the ``ranked`` functions count, and their order breaks ties."""
        order = {function: at for at, function in enumerate(ranked)}
        steps = self.steps

        @cache
        def executed(blocks: Set[int]) -> ExecutedCode:
            lines = defaultdict[SourceFunction, dict[int, str]](dict)
            for function, own in (pair for it in sorted(blocks) for pair in code_of(it).items()):
                lines[function] |= own
            return {function: own for function, own in lines.items() if function in order}

        @cache
        def blocks_with(effect: Effect) -> Set[int]:
            blocks = frozenset[int]().union(*(step.blocks for step in steps))
            return {it for it in blocks if any(_lines(effect._replace(context=""), code_of(it)))}

        def having(effect: Effect, numbers: Iterable[int]) -> Iterator[int]:
            # Most steps are passed over, so that their code need not be put together.
            likely = (it for it in numbers if not steps[it].blocks.isdisjoint(blocks_with(effect)))
            return (it for it in likely if any(_lines(effect, executed(steps[it].blocks))))

        for effect in self.effects:
            numbers = self.spans[effect.window].numbers_in(steps)
            # Only the latest step that also has this other statement counts.
            if effect.along:
                numbers = [*islice(having(Effect("", effect.along), numbers), 1)]
            for number in having(effect, numbers):
                # With `alone`, the effect counts only at the server that has last executed that
                # other statement, such as a leader that was itself the last to vote.
                causes = having(Effect("", effect.alone), range(number, -1, -1))
                server = next((steps[it].server for it in causes), None)
                if not effect.alone or server == steps[number].server:
                    found = _lines(effect, executed(steps[number].blocks))
                    _, (file, name, *_), line = min(found, key=lambda it: (it[0], order[it[1]]))
                    yield CodePlace(name=name, file=file, line=line, reason=effect.does)
                    break


def _lines(effect: Effect, step: ExecutedCode) -> Iterator[tuple[int, SourceFunction, int]]:
    """Yield the rank, the function and the line of each statement with ``effect`` in a step."""
    for function, lines in step.items():
        # A deferred call runs last.
        body = sorted(lines.keys() - {function.line}, key=lambda at: (lines[at][:5] == "defer", at))
        text = "\n".join(lines[at] for at in body)
        name = re.split(r"\W", function.name)[-1]
        if not (body and _search(effect.name, name) and (found := _search(effect.statement, text))):
            continue
        # An assignment captures the assigned `value`; a call does not.
        value = found.groupdict().get("value")
        rank = _CALLS if value is None else _ASSIGNS
        # The condition in the setter of an index only keeps that index from falling.
        decides = _search("^ *if", text[: found.start()]) and _search("term|vote", found[0])
        # If the value is a parameter, the function is a setter, and its callers rank before it.
        is_given = value and _search(rf"[(,]{re.escape(value)}", lines[function.line])
        if is_given and not decides and effect.window != "before restart":
            callers = _lines(effect._replace(statement=rf"\b{name}\("), step)
            yield from ((_CALLS_SETTER, caller, line) for _, caller, line in callers)
            rank = _IS_SETTER
        if _search(effect.context, text):
            yield rank, function, body[text.count("\n", 0, found.start())]


@lru_cache(maxsize=1 << 14)
def _search(pattern: str, text: str) -> re.Match[str] | None:
    return re.search(pattern, text, re.IGNORECASE | re.MULTILINE)
