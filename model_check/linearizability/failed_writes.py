"""Finds the writes that Jepsen has recorded as failed, although a read may have seen their values.

An operation that ends in ``:fail`` must have had no effect, so the check leaves it out. A read of
its value is then a wrong answer. If a history is not linearizable, these writes help to say why.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from model_check.linearizability.files import LoadedHistory
from model_check.linearizability.jepsen.edn_values import as_text, content
from model_check.linearizability.jepsen.events import JepsenEvent
from model_check.linearizability.jepsen.operations import function_of, is_pair, is_transaction


class FailedWrite(NamedTuple):
    """A value that a failed operation would have stored."""

    invocation: JepsenEvent
    key: object
    """None if the history has no keys."""
    value: object
    expected: tuple[object, ...] = ()
    """The value that a compare-and-set expects; empty for any other operation."""


def failed_writes(history: LoadedHistory, time: float) -> Iterator[FailedWrite]:
    """Yield the failed writes that were invoked before the answer at this ``time``."""
    answer = next((call.ok for call in history.calls if call.responded == time), None)
    for event in history.failures:
        f = event.f
        key = event.key
        value = event.value
        if answer and event.source is answer.source and event.line > answer.line:
            continue
        if history.is_independent and is_pair(value):
            key, value = value
        if is_transaction(value):
            steps = (step for step in value if function_of(step[0]) == "write")
            yield from (FailedWrite(event, key, _stored(step[2])) for step in steps)
        elif function_of(f) == "cas" and is_pair(value):
            yield FailedWrite(event, key, _stored(value[1]), (_stored(value[0]),))
        elif function_of(f) == "append":
            # The checker has the item of a text as it is, and that of a list with a blank.
            yield FailedWrite(event, key, str(content(_stored(value))))
            yield FailedWrite(event, key, f"{as_text(value)} ")
        elif function_of(f) == "write":
            yield FailedWrite(event, key, _stored(value))


def _stored(value: Any) -> object:
    return as_text(value) if isinstance(value, tuple | dict) else value
