"""Lets the proof replace calls of two core functions by formulas for their results.

`Log.configuration_index` and `members_as_of` search a log for its last configuration. A step with
membership changes calls them a dozen times, and interpreting each search is too hard for the
solvers. So each function has a *contract*: a formula from `configurations` that equals its result.

`side_cases` proves each contract once, for any log. Until every solver has proved a contract, the
function is interpreted like any other.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from model_check.proof.core.configurations import last_configuration, members_in
from model_check.proof.core.views import ConfigView
from model_check.proof.interpreter.machine import CallSummary
from model_check.proof.interpreter.terms import TRUE, Sym
from model_check.proof.interpreter.values import SymValue
from raft_ref import members, schema
from raft_ref.types import Log, Members


class CoreContract(NamedTuple):
    """The formula for a function of ``(log, index)``, or of ``(config, log, index)``."""

    owner: object
    """The class or module that has the function."""
    takes_config: bool
    shape: schema.Shape
    """The type of the function's result."""
    result: Callable[[ConfigView, SymValue, Sym], SymValue]
    """Builds the formula from the config, the log and the index."""


CONTRACTS = {
    "configuration_index": CoreContract(
        Log, False, schema.Scalar(int), lambda _, log, index: last_configuration(log, index)[0]
    ),
    "members_as_of": CoreContract(members, True, schema.Record(Members), members_in),
}
"""The contract of each function, by the function's name."""


def contract_summaries(
    names: Iterable[str], config: ConfigView, is_log: Callable[[SymValue], Sym]
) -> Iterator[tuple[object, CallSummary]]:
    """Yield each named function with the summary that the interpreter uses in place of its body.

    The function is looked up now, since a mutant may have replaced it. A summary returns None for
    arguments that the contract does not cover, and the call is then interpreted.
    """

    def summary(contract: CoreContract, given: Sequence[SymValue]) -> Callable[[], SymValue] | None:
        if len(given) != (3 if contract.takes_config else 2):
            return None
        if contract.takes_config and given[0] is not config.value:
            return None
        log, index = given[-2:]
        if not isinstance(index, Sym) or index.is_bool or is_log(log) is not TRUE:
            return None
        return partial(contract.result, config, log, index)

    for name in names:
        yield getattr(CONTRACTS[name].owner, name, None), partial(summary, CONTRACTS[name])
