"""The contracts that a system must keep for its exploration to be correct, and their checks.

An engine calls each function of a system once for the same arguments, stores the result, and
identifies equal values. That is only sound under the contracts below. A system that breaks one is
refused with a `ContractError`, unless stated otherwise.

*Nodes*

- There is at least one. A node may send to itself, and a message may restart its receiver.
- `Node.events` and `Node.outcomes` are finite. This cannot be checked: an exploration of a node for
  which it is false may not end.
- A step that raises an exception, sends in another node's name or sends to a node that does not
  exist is not a broken contract but a finding: it violates `TOTALITY`. Exceptions outside of steps
  are not caught.

*Pure functions*

- Every method of `Node`, `Network` and `Monitor` returns the same result for the same arguments,
  and has no side effects.
- To check this, a complete exploration ends by repeating up to `REPEATED_CALLS` of the steps and
  lists of events, in another order. To repeat them all would double the calls of a node that may be
  slow. An exploration that was stopped early skips the check, since its verdict claims nothing.
- Not checked: the functions that properties apply to a memory, or to two views. They are given
  nothing else to depend on.

*Values*

- States, events, outputs, messages, facts and memories are hashable and never change. It is checked
  that they have a hash, and that a step leaves the hashes of its arguments unchanged.
- Equal values are interchangeable. This is not checked: only one of them is kept.
- Different messages have different `repr`s, which order them in sets. The reference engine
  refuses others; the compiled one does not need this.

*Claims of a node that allow reductions*

- `Node.renamings` and `Node.rename` are verified wherever they are used. If they are wrong, the
  compiled engine explores without symmetry and says so, or raises an `AsymmetryError` if symmetry
  was requested.
- `Node.is_dead_message` and `Node.equivalence` are verified wherever messages are dropped. If one
  is wrong, the search begins again, keeps the messages of that type, and says so.
- `Node.simulates` is believed. To verify it, one would have to compare everything that can happen
  in two states, which is the work that the claim saves. Two states that simulate each other are not
  used for a reduction; a longer cycle, whose states do not all simulate each other, is reported as
  a `UnsoundReductionError`.

*The network*

- It never inspects a message, since engines pass it numbers instead. This cannot be checked.
- `Network.keeps_delivered` and `Network.keeps_order` are true to its behaviour. This is checked by
  what remains after a delivery, and by sending in reverse order.
- If `Network.breaks_on_restart` is false, `Network.restart` is never called.

*The monitor*

- `Monitor.is_limited` is true of every fact by which a memory can come to satisfy
  `Monitor.exceeds_limit`.
- Ranks are from 0 to 2**20 - 1.
- `Monitor.check_pair` may depend on the order of its arguments: it is called in both.
"""

from collections.abc import Hashable, Iterable, Sequence

from model_check.kernel.node import ExternalFailure, Node, Outcome
from spec.property_forms import NodeNumber

REPEATED_CALLS = 256
"""The number of calls that an exploration repeats at most. It is enough to notice a node with
hidden state, and too small to slow down the exploration of a slow one."""


class ContractError(ValueError):
    """A system breaks a contract. The message says which part of it, and how.

    The exploration is then meaningless: it says nothing about the properties.
    """


def attempt[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    node: Node[S, E, O, M], number: NodeNumber, before: S, event: E
) -> tuple[Outcome[S, O, M], ...]:
    """The outcomes of an event, checked against the contracts.

    If computing them raises an exception, the only outcome is a step that changes nothing and has
    the exception as its `Outcome.failure`.

    Raises:
        ContractError: if a value is not hashable, or was changed in place.
        ExternalFailure: if the step could not be computed.
    """
    # Parts, not a string: to format a state in every step would take longer than the step.
    where = "node", number, "in", before, "on", event
    hash_before = require_hashable((before, event), *where)
    try:
        outcomes = tuple(node.outcomes(number, before, event))
        for outcome in outcomes:
            for message in outcome.messages:
                _check_addresses(node, number, message)
    except ExternalFailure, ContractError:
        raise
    except Exception as error:  # any exception is a finding about the node
        return (Outcome(before, failure=f"{type(error).__name__}: {error}"),)
    require_hashable(outcomes, "the outcome of", *where)
    if hash((before, event)) != hash_before:
        raise ContractError(f"{_joined(where)}: the step changes its arguments in place")
    if not all(isinstance(outcome.messages, tuple) for outcome in outcomes):
        raise ContractError(f"{_joined(where)}: the messages of an outcome must be a tuple")
    return outcomes


def _check_addresses[S: Hashable, E: Hashable, O: Hashable, M: Hashable](
    node: Node[S, E, O, M], number: NodeNumber, message: M
) -> None:
    """Refuse a message in another node's name, or to a node that does not exist."""
    if node.sender(message) != number:
        raise ValueError(f"node {number} sent a message as node {node.sender(message)}: {message}")
    receiver, _ = node.arrival(message)
    if not 1 <= receiver <= node.count:
        raise ValueError(f"node {number} sent a message to node {receiver}, which does not exist")


def _joined(words: Iterable[object]) -> str:
    return " ".join(map(str, words))


def require_hashable(value: object, *where: object) -> int:
    """The hash of ``value``; ``where`` are the words that describe it in an error message.

    Raises:
        ContractError: if it has none.
    """
    try:
        return hash(value)
    except TypeError as error:
        raise ContractError(
            f"{_joined(where)}: {error}. States, events, outputs, messages, facts and memories "
            "must be hashable, and never change"
        ) from None


def sample[T](items: Sequence[T], most: int) -> list[T]:
    """``most`` of ``items``, evenly spaced, or all if there are no more; the last one first.

    The order is reversed so that a function that depends on how often it was called does not return
    the same results again.
    """
    if len(items) <= most:
        return list(reversed(items))
    gap = (len(items) - 1) / (most - 1)
    return [items[round(number * gap)] for number in reversed(range(most))]


def impure_step(node: NodeNumber, state: object, event: object) -> ContractError:
    """The error for a step that gave another result when it was repeated."""
    return ContractError(
        f"node {node} in {state} does something else on {event} when the step is repeated: a step "
        "must depend on the node's number, its state and the event alone, not on clocks, chance "
        "or hidden state"
    )


def impure_system(state: object) -> ContractError:
    """The error for a global state that had other successors when they were computed again."""
    return ContractError(
        f"in {state} something else is possible when the successors are computed again: a system "
        "must consist of pure functions"
    )
