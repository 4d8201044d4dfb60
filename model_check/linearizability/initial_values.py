"""Searches for initial values that explain a history which the assumed initial value does not.

A history does not record what the store held when it began. So the search is repeated after some
concurrent writes, one for each value that could matter: the last write in the order is the initial
value. A history that even then has no order is wrong whatever the store held.
"""

import time
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from model_check.linearizability.check import SearchBudget, UndecidedHistory
from model_check.linearizability.format import (
    HELD,
    AcquireLine,
    AnyOperationLine,
    AppendLine,
    CompareAndSetLine,
    DeleteLine,
    GetLine,
    ReleaseLine,
    SetLine,
    StoredValue,
    TransactionLine,
)
from model_check.linearizability.stores.check import (
    OrderedLines,
    RefutedLines,
    StoreVerdict,
    check_lines,
    lines_by_key,
)

SOME_VALUE = "<some value>"
"""Stands for any value that the history does not name, as a deletion may show to have existed."""
_CLIENT = "the initial state"
_MOST_TRIED = 3
"""The number of values that are tried as the initial value of all keys."""


class InitialValue(NamedTuple):
    """A value that a key, or a register of transactions, may have had at first."""

    key: Hashable
    value: StoredValue
    seen: float
    """The time of the first answer that may depend on it."""


class OtherInitialValues(NamedTuple):
    """Initial values with which no answer is shown to be wrong."""

    values: Sequence[InitialValue]
    """Those that differ from the assumed value."""
    common: tuple[StoredValue, ...]
    """A value that explains the history if all keys begin with it; empty if none was found."""
    is_decided: bool
    """Whether the budget sufficed to find an order for every key."""


class Refutation(NamedTuple):
    """A wrong answer that no initial value explains, and the value with which it is shown."""

    found: RefutedLines
    initial: StoredValue


def with_any_initial_values(
    lines: Sequence[AnyOperationLine], refuted: Refutation, budget: SearchBudget
) -> OtherInitialValues | Refutation:
    """Return the initial values that explain ``lines``, or else an answer that none explains."""
    search = _Search(budget)
    assumed = refuted.initial
    values = list[InitialValue]()
    is_decided = True
    for part, verdict in search.parts(lines, refuted):
        if isinstance(verdict, RefutedLines):
            found = search.of_part(part, Refutation(verdict, assumed))
            if isinstance(found, Refutation):
                return found
            values += found.values
            is_decided &= found.is_decided
        else:
            is_decided &= isinstance(verdict, OrderedLines)
    counts = Counter(each.value for each in values)
    tried = (value for value, _ in counts.most_common(_MOST_TRIED if is_decided else 0))
    common = ((it,) for it in tried if isinstance(search.check(lines, it), OrderedLines))
    return OtherInitialValues(values, next(common, ()), is_decided)


class _Search:
    """Searches that share one budget."""

    def __init__(self, budget: SearchBudget) -> None:
        self._budget = budget
        self._started = time.monotonic()

    def check(self, lines: Sequence[AnyOperationLine], initial: StoredValue) -> StoreVerdict:
        """Return the verdict on ``lines``, within the rest of the budget."""
        seconds = self._budget.max_seconds
        left = seconds and max(0.0, self._started + seconds - time.monotonic())
        return check_lines(lines, initial, replace(self._budget, max_seconds=left))

    def parts(
        self, lines: Sequence[AnyOperationLine], refuted: Refutation
    ) -> Iterator[tuple[Sequence[AnyOperationLine], StoreVerdict]]:
        """Yield the operations on each key with their verdict, the refuted key first."""
        yield refuted.found.lines, refuted.found
        for key, part in lines_by_key(lines).items():
            if key != refuted.found.found.key:
                yield part, self.check(part, refuted.initial)

    def of_part(
        self, part: Sequence[AnyOperationLine], refuted: Refutation
    ) -> OtherInitialValues | Refutation:
        """Return `with_any_initial_values` for the operations on one key."""
        candidates = _candidates(part)
        if all(each.value == refuted.initial for each in candidates):
            return refuted
        early = 2 * min(0, *(line.invoked for line in part)) - 1  # before every operation
        writes = {_write(each, part[0], early): each for each in candidates}

        def last_written(order: Iterable[AnyOperationLine]) -> list[InitialValue]:
            placed = (writes[line] for line in order if line.client == _CLIENT and line in writes)
            return [*{each.key: each for each in placed}.values()]

        found = self.check([*writes, *part], refuted.initial)
        if isinstance(found, OrderedLines):
            values = last_written(line for order in found.orders.values() for line in order)
            changed = [each for each in values if each.value != refuted.initial]
            return OtherInitialValues(changed, (), is_decided=True)
        wrong = refuted.found.wrong_answer_time
        if isinstance(found, UndecidedHistory):
            needed = [it for it in candidates if it.seen == wrong and it.value != refuted.initial]
            return OtherInitialValues(needed, (), is_decided=False) if needed else refuted
        # No initial value helps. Report the same answer, unless some value gets further than that.
        if found.wrong_answer_time <= wrong:
            return refuted
        order = (operation.action.line for operation in found.found.impasse.order)
        return self._shown_with(last_written(order), part, early) or refuted

    def _shown_with(
        self, values: Sequence[InitialValue], part: Sequence[AnyOperationLine], early: float
    ) -> Refutation | None:
        """Return the wrong answer of ``part`` if its registers begin with these ``values``."""
        counts = Counter(each.value for each in values)
        initial = max(counts, key=counts.__getitem__, default=None)
        others = [_write(each, part[0], early) for each in values if each.value != initial]
        found = self.check([*others, *part], initial)
        return Refutation(found, initial) if isinstance(found, RefutedLines) else None


def _write(initial: InitialValue, like: AnyOperationLine, early: float) -> AnyOperationLine:
    """Return a write of the value at the time ``early``, with the key and model of ``like``."""
    fields: Any = {"client": _CLIENT, "key": like.key, "invoked": early, "responded": early}
    if isinstance(like, TransactionLine):
        step: Any = "w", initial.key, initial.value
        return TransactionLine(**fields, value=(step,), result="OK")
    return SetLine(**fields, value=initial.value, result="OK")


def _candidates(part: Sequence[Any]) -> list[InitialValue]:
    """Return each initial value that the operations on a key could depend on.

    The first answer that shows or overwrites the value hides the initial one from all operations
    that are invoked later.
    """
    if isinstance(part[0], TransactionLine):
        return _candidates_of_registers(part)
    end = min((line.responded for line in part if _settles_value(line)), default=float("inf"))
    early = [line for line in part if line.invoked <= end]
    appended = {str(line.value) for line in early if type(line) is AppendLine}
    return _earliest(
        InitialValue(line.key, value, end if line.responded is None else line.responded)
        for line in early
        for needed in _needed_by(line)
        for value in _before_appends(needed, appended)
    )


def _settles_value(line: AnyOperationLine) -> bool:
    is_refused = type(line) is CompareAndSetLine and line.result == 0
    return line.responded is not None and not is_refused and type(line) is not AppendLine


def _needed_by(line: Any) -> tuple[StoredValue, ...]:
    """Return the value that an operation needs for its answer, or for its effect."""
    match line:
        case GetLine() if line.responded is not None:
            return (line.result,)  # type: ignore[return-value]
        case CompareAndSetLine():
            return (SOME_VALUE if line.result == 0 else line.expected,)
        case DeleteLine() if line.responded is not None:
            return (SOME_VALUE if line.result else None,)
        case AcquireLine() | ReleaseLine():
            return (None if type(line) is AcquireLine else HELD,)
        case _:
            return ()


def _before_appends(value: StoredValue, appended: set[str]) -> Iterator[StoredValue]:
    """Yield ``value``, and each prefix of it after which an appended text follows."""
    yield value
    if isinstance(value, str) and value != SOME_VALUE:
        lengths = {*map(len, appended)}
        for end in range(len(value)):
            if any(value[end : end + length] in appended for length in lengths):
                yield value[:end]


def _candidates_of_registers(part: Sequence[TransactionLine]) -> list[InitialValue]:
    answered = sorted((it for it in part if it.responded is not None), key=lambda it: it.invoked)
    ends: dict[Hashable, float] = defaultdict(lambda: float("inf"))
    found = []
    for line in answered:
        assert line.responded is not None
        first_steps = {register: (kind, value) for kind, register, value in reversed(line.value)}
        for register, (kind, value) in first_steps.items():
            if kind == "r" and line.invoked <= ends[register]:
                found.append(InitialValue(register, value, line.responded))
            ends[register] = min(ends[register], line.responded)
    return _earliest(found)


def _earliest(values: Iterable[InitialValue]) -> list[InitialValue]:
    found: dict[tuple[Hashable, StoredValue], InitialValue] = {}
    for each in sorted(values, key=lambda each: each.seen):
        found.setdefault((each.key, each.value), each)
    return [*found.values()]


def first_sent(lines: Iterable[Any]) -> dict[StoredValue, float]:
    """Return the time at which a client first asked to store each value, under any key."""
    times: dict[StoredValue, float] = {}
    for line in lines:
        if isinstance(line, TransactionLine):
            values = [value for kind, _, value in line.value if kind == "w"]
        else:
            values = [line.value] if hasattr(line, "value") and line.result != 0 else []
        for value in values:
            times[value] = min(times.get(value, line.invoked), line.invoked)
    return times


def is_made_of(value: StoredValue, pieces: Collection[object]) -> bool:
    """Return whether ``value`` is a concatenation of one or more of the ``pieces``."""
    if not (isinstance(value, str) and value):
        return value in pieces
    lengths = {len(text) for text in pieces if isinstance(text, str)}
    ends = {0}
    for start in range(len(value)):
        if start in ends:
            ends |= {start + size for size in lengths if value[start : start + size] in pieces}
    return len(value) in ends
