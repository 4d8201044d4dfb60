"""Reduces each operation to two things: the state that it *needs*, and the state that it *puts*.

| operation                | needs           | puts       |
|--------------------------|-----------------|------------|
| a read of v              | v               | `KEEP`     |
| a write of v             | `ANY`           | v          |
| cas from e to v, success | e               | v          |
| cas from e to v, failure | `Unequal` to e  | `KEEP`     |
| an append                | a `Suffix`      | `COMPUTED` |
| a transaction            | a `Transaction` | `COMPUTED` |

An operation of unknown outcome is reduced to what it does if it has an effect. States that no
operation can tell apart are one state, `UNSEEN`.
"""

from bisect import bisect_left
from collections.abc import Sequence
from enum import Enum
from functools import cache
from typing import Any, Final, Literal, NamedTuple

from model_check.linearizability.format import (
    HELD,
    AcquireLine,
    AnyOperationLine,
    AppendLine,
    CompareAndSetLine,
    DeleteLine,
    GetLine,
    MembersLine,
    SetLine,
    StoredValue,
    TransactionLine,
)


class _Marker(Enum):
    ANY, KEEP, COMPUTED, UNSEEN, REFUSED = range(5)
    __hash__ = object.__hash__  # that of Enum is written in Python


ANY: Final = _Marker.ANY
KEEP: Final = _Marker.KEEP
COMPUTED: Final = _Marker.COMPUTED
UNSEEN: Final = _Marker.UNSEEN
REFUSED: Final = _Marker.REFUSED
"""In place of the state after an operation that would have had another result."""

Code = Any
"""A state, a need or a put."""


class Unequal:
    """The need of any state but one."""

    __slots__ = ("state",)

    def __init__(self, state: Code) -> None:
        self.state = state


class KeySteps(NamedTuple):
    """The needs and puts of some operations on one key."""

    needs: list[Code]
    puts: list[Code]
    start: Code
    kind: Literal["register", "text", "transactions"]
    has_unequal: bool = False
    """Whether some need is an `Unequal`. Otherwise no state is worse than `UNSEEN`."""


def steps_of(lines: Sequence[Any], initial: StoredValue) -> KeySteps:  # noqa: C901 - for speed
    """The steps of the operations on a key that has the value ``initial`` at first."""
    if isinstance(lines[0], TransactionLine):
        return _transaction_steps(lines, initial)
    needs: list[Code] = []
    puts: list[Code] = []
    unequal = cache(Unequal)
    has_appends = False
    put: Code
    for line in lines:
        kind = type(line)
        if kind is GetLine:
            need = line.result
            put = KEEP
        elif kind is SetLine:
            need = ANY
            put = line.value
        elif kind is CompareAndSetLine:
            if line.result == 0:
                need = unequal(line.expected)
                put = KEEP
            else:
                need = line.expected
                put = KEEP if line.value == line.expected else line.value
        elif kind is DeleteLine:
            if line.result == 0:
                need = None
                put = KEEP
            else:
                need = ANY if line.responded is None else unequal(None)
                put = None
        elif kind is AppendLine:
            need = line
            put = COMPUTED
            has_appends = True
        else:
            need, put = (None, HELD) if kind is AcquireLine else (HELD, None)
        needs.append(need)
        puts.append(put)
    has_unequal = unequal.cache_info().currsize > 0
    if has_appends:
        return _text_steps(KeySteps(needs, puts, initial, "text", has_unequal))
    # A value that no operation needs or compares with becomes `UNSEEN`.
    seen = {KEEP, *needs}
    if has_unequal:
        seen.update([each.state for each in seen if type(each) is Unequal])
    puts = [each if each in seen else UNSEEN for each in puts]
    return KeySteps(needs, puts, initial, "register", has_unequal)


def state_after(need: Code, put: Code, state: Code) -> Code:
    """The state after a step; `REFUSED` if ``state`` is not what it needs."""
    if need == state or need is ANY:
        return state if put is KEEP else put
    kind = type(need)
    if kind is int or kind is str:
        return REFUSED
    if kind is Unequal:
        return REFUSED if need.state == state else state if put is KEEP else put
    return need.after(state) if kind is Suffix or kind is Transaction else REFUSED


# --- appends -------------------------------------------------------------------------------------


class Suffix:
    """Appends a text.

    A value matters only while it is a prefix of one that some operation has observed. Its state is
    the number of the first such value in sorted order, and its length.
    """

    __slots__ = ("_observed", "_text")

    def __init__(self, text: str, observed: Sequence[str]) -> None:
        self._text = text
        self._observed = observed

    def after(self, state: Code) -> Code:
        """The state after the append."""
        if state is UNSEEN:
            return UNSEEN
        if state is None:
            return _prefix(self._text, self._observed)
        number, length = state
        value = self._observed[number]
        if value.startswith(self._text, length):
            return number, length + len(self._text)
        return _prefix(value[:length] + self._text, self._observed, number + 1)


def _prefix(text: str, observed: Sequence[str], first: int = 0) -> Code:
    number = bisect_left(observed, text, first)
    is_seen = number < len(observed) and observed[number].startswith(text)
    return (number, len(text)) if is_seen else UNSEEN


def _text_steps(steps: KeySteps) -> KeySteps:
    compared = (each.state if type(each) is Unequal else each for each in steps.needs)
    observed = sorted({each for each in compared if type(each) is str})
    states = {text: (number, len(text)) for number, text in enumerate(observed)}

    def coded(each: Code) -> Code:
        kind = type(each)
        if kind is str:
            return states.get(each) or _prefix(each, observed)
        if kind is AppendLine:
            return suffix(each.value)
        return unequal(coded(each.state)) if kind is Unequal else each

    suffix = cache(lambda text: Suffix(text, observed))
    unequal = cache(Unequal)
    needs = list(map(coded, steps.needs))
    puts = list(map(coded, steps.puts))
    return steps._replace(needs=needs, puts=puts, start=coded(steps.start))


# --- transactions --------------------------------------------------------------------------------


class Transaction:
    """Reads and writes some registers at once. A state has a field of bits for each register."""

    __slots__ = ("expected", "last_reader", "read", "values", "written")

    def __init__(self, read: int, expected: int, written: int, values: int) -> None:
        self.read = read
        self.expected = expected
        self.written = written
        self.values = values
        self.last_reader = -1
        """The number of the last operation that reads one of the values that this one writes."""

    def after(self, state: int) -> Code:
        """The state after the transaction, or `REFUSED`."""
        if state & self.read != self.expected:
            return REFUSED
        return state & ~self.written | self.values

    def conflicts_with(self, read: int, written: int) -> bool:
        """Whether its order matters, relative to transactions with these fields."""
        return bool(self.written & (read | written) or self.read & written)


class _Fields:
    """The place of each register in a state, and the code of each value that is read there."""

    def __init__(self, lines: Sequence[TransactionLine]) -> None:
        self.last_readers: dict[tuple[object, object], int] = {}
        values: dict[object, dict[object, None]] = {}
        for number, line in enumerate(lines):
            for kind, register, value in line.value:
                read = values.setdefault(register, {})
                if kind == "r" and line.responded is not None:
                    read[value] = None
                    self.last_readers[register, value] = number
        self.masks: dict[object, int] = {}
        self.codes: dict[tuple[object, object], int] = {}
        """The values that are never read have the code 0."""
        shift = 0
        for name, read in values.items():
            width = len(read).bit_length()
            self.masks[name] = ((1 << width) - 1) << shift
            self.codes |= {(name, each): code << shift for code, each in enumerate(read, 1)}
            shift += width


def _transaction_steps(lines: Sequence[Any], initial: StoredValue) -> KeySteps:
    fields = _Fields(lines)
    transaction = cache(Transaction)
    needs = []
    for line in lines:
        read = expected = written = values = 0
        is_possible = True
        last_reader = -1
        for kind, register, value in line.value:
            mask = fields.masks[register]
            code = fields.codes.get((register, value), 0)
            if kind == "w":
                written = written | mask
                values = values & ~mask | code
                last_reader = max(last_reader, fields.last_readers.get((register, value), -1))
            elif line.responded is None:
                continue
            elif mask & (written | read):  # it must read what it has written or read before
                is_possible &= code == mask & (values if mask & written else expected)
            else:
                read = read | mask
                expected = expected | code
        # No state matches -1, so a transaction that contradicts itself is always refused.
        need = transaction(read, expected if is_possible else -1, written, values)
        need.last_reader = max(need.last_reader, last_reader)
        needs.append(need)
    start = sum(fields.codes.get((register, initial), 0) for register in fields.masks)
    puts = [COMPUTED if each.written else KEEP for each in needs]
    return KeySteps(needs, puts, start, "transactions")


def is_read(line: AnyOperationLine) -> bool:
    """Whether an operation changes nothing, whatever its outcome."""
    if isinstance(line, TransactionLine):
        return all(kind == "r" for kind, _, _ in line.value)
    return isinstance(line, GetLine | MembersLine)
