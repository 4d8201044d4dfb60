"""The sentences for a history that is linearizable only if the store did not start as assumed.

A history records the clients' operations, but not what the store held before them. Say that its
only operation is a read that returns 0. That is a wrong answer if the store started empty, as is
usually assumed, but a right answer if every key started at 0. `initial_values` searches for such
other starts, and leaves them in `JudgedHistory.explained_by`.

The output of ``raft-ref linearizable`` calls this module to tell the user. For that history:

- `initial_explanation`: "--initial 0 explains every answer"
- `initial_advice`: "give --initial 0 if the store began so, or --initial nil if it was empty"

The option ``--initial`` gives all keys the same value. If the keys need different values, the
explanation lists them instead: "other initial values explain every answer: 1 for 'x', 2 for 'y'".
"""

import shlex

from model_check.linearizability.initial_values import SOME_VALUE, InitialValue
from model_check.linearizability.judging import JudgedHistory
from model_check.linearizability.values import initial_option
from raft_ref.support.text import listed, printable, shortened

_MOST_VALUES_LISTED = 3


def initial_explanation(judged: JudgedHistory) -> str:
    """Return the initial values that would make the history linearizable; empty if none would."""
    found = judged.explained_by
    if found is None:
        return ""
    option = _option_for_all_keys(judged)
    if option:
        return f"{option} explains every answer"
    values = listed([_value_text(each) for each in found.values], _MOST_VALUES_LISTED)
    # The search is undecided if its budget ended before it had ordered the operations of each key.
    explains = "explain every answer" if found.is_decided else "may explain the answers"
    return f"other initial values {explains}: {values}"


def initial_advice(judged: JudgedHistory) -> str:
    """Return how the user can state the store's real start, so that the next check is decisive."""
    option = _option_for_all_keys(judged)
    if option:
        remedy = f"give {option} if the store began so"
    else:
        remedy = "begin the history with a write of each value that the store had"
    return f"{remedy}, or --initial nil if it was empty"


def _option_for_all_keys(judged: JudgedHistory) -> str:
    """Return the ``--initial VALUE`` that makes the history linearizable; empty if none does."""
    if judged.explained_by is None or not judged.explained_by.common:
        return ""
    (value,) = judged.explained_by.common
    if value == SOME_VALUE:  # the history shows that there was a value, but not which
        return ""
    text = initial_option(value, judged.history.lines())
    # The user will copy the option, so it is of no use if it has to be cut or escaped for display.
    if not text or text != shortened(printable(text)):
        return ""
    return f"--initial {shlex.quote(text)}"


def _value_text(initial: InitialValue) -> str:
    """Return a text such as "5 for 'x'", or just "5" if the history has no keys."""
    if initial.value is None:
        value = "no value"
    elif initial.value == SOME_VALUE:
        value = "some value"
    else:
        value = shortened(repr(initial.value))
    return value if initial.key is None else f"{value} for {shortened(repr(initial.key))}"
