"""Contracts: two functions of the core that search a log have the results of `configurations`.

A step with membership changes calls them a dozen times, and solvers could hardly show each time
that they agree with the rules. So that is proved once, for any log. A contract is only used once
every solver has proved it; otherwise its function is interpreted like any other.
"""

from __future__ import annotations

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
    """The result of a function whose last arguments are a log and an index."""

    owner: object
    takes_config: bool
    shape: schema.Shape
    result: Callable[[ConfigView, SymValue, Sym], SymValue]


CONTRACTS = {
    "configuration_index": CoreContract(
        Log, False, schema.Scalar(int), lambda _, log, index: last_configuration(log, index)[0]
    ),
    "members_as_of": CoreContract(members, True, schema.Record(Members), members_in),
}
"""By the name of the function."""


def contract_summaries(
    names: Iterable[str], config: ConfigView, is_log: Callable[[SymValue], Sym]
) -> Iterator[tuple[object, CallSummary]]:
    """Some of these functions as they are in force now, each with what stands for it."""

    def summary(own: CoreContract, given: Sequence[SymValue]) -> Callable[[], SymValue] | None:
        if len(given) != 2 + own.takes_config or (
            own.takes_config and given[0] is not config.value
        ):
            return None
        log, index = given[-2:]
        if not isinstance(index, Sym) or index.is_bool or is_log(log) is not TRUE:
            return None
        return partial(own.result, config, log, index)

    for name in names:
        yield getattr(CONTRACTS[name].owner, name, None), partial(summary, CONTRACTS[name])
