"""Refuses a field that steps may multiply again and again. `symbolic.growth` gives the reason."""

from collections import defaultdict
from collections.abc import Collection, Iterator

from model_check.proof.adapter.abstraction import SERVER
from model_check.proof.adapter.goals import ANY_POSITION
from model_check.proof.adapter.induction import Induction, Transition
from model_check.proof.adapter.invariants import ROUNDS
from model_check.proof.adapter.shapes import Shape
from model_check.proof.adapter.words import in_words
from model_check.proof.interpreter.terms import SymFunction
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import at
from model_check.proof.symbolic.growth import (
    REMEDY,
    SMALL_LENGTHS,
    WITHOUT_FACTOR,
    Update,
    doubling,
    is_huge,
    is_scaled_up,
    scaled_in_turn,
    summed_in_turn,
)
from model_check.proof.symbolic.paths import Refused


def refuse_doubling(induction: Induction) -> None:
    """Raise `Refused` if an integer of a server or a message may grow faster than a count."""
    updates: dict[Update, list[Transition]] = defaultdict(list)
    for transition in induction.transitions:
        for made in transition.made:
            for name in _numbers(made.shape):
                updates[Update(name, at(made.binding[name], ANY_POSITION))].append(transition)
    for name, term in (*_first_values(induction), *updates):
        if SMALL_LENGTHS in RUN.assumptions and is_scaled_up(term):
            what = f"`{name.name}`, which may be too large for a length or a position"
            raise Refused(what, WITHOUT_FACTOR, None)
        if is_huge(term):
            raise Refused(f"`{name.name}`, which may exceed 2**64", WITHOUT_FACTOR, None)
    # Indexes in messages are often added, such as a first index and a number of entries.
    for update, does_so in doubling(updates, lambda each: each.name.startswith(SERVER)):
        for each in updates[update]:
            assumed = induction.assumed(each.case.node, each.case.shape)
            if induction.prover.is_possible(assumed, (*each.conditions, does_so), ROUNDS):
                name = update.name
                nodes = induction.names.by_rank(each.case.node)
                field = name.name if name.domains else in_words(name(), nodes)
                raise Refused(f"`{field}`, which may be multiplied without limit", REMEDY, None)
    _refuse_chain(updates)


def _refuse_chain(updates: Collection[Update]) -> None:
    if scaled := scaled_in_turn(updates, is_for_lengths=SMALL_LENGTHS in RUN.assumptions):
        what = f"`{scaled.name}`, which is scaled by several factors in turn"
        raise Refused(what, WITHOUT_FACTOR, None)
    if summed := summed_in_turn(updates):
        what = f"`{summed.name}`, which is a running sum of other such sums"
        raise Refused(what, "Store only counts and their totals.", None)


def _first_values(induction: Induction) -> Iterator[Update]:
    for node, paths in induction.starts.items():
        for made in (
            it for path in paths for it in induction.abstraction.of_state(node, path.value)
        ):
            yield from (Update(name, made.binding[name]) for name in _numbers(made.shape))


def _numbers(shape: Shape) -> list[SymFunction]:
    """The integers of a shape, but for the lengths of its lists, which memory limits."""
    lengths = {table.length for table in shape.tables}
    leaves = (each.term for each in shape.leaves if each.options is None)
    scalars = (each for each in leaves if not each.is_bool and each not in lengths)
    columns = (column for table in shape.tables for column in table.numbers)
    return [each.data for each in (*scalars, *columns)]
