"""Functions with the syntax of Python 3.15."""

from tests.proof.symbolic.programs.records import Log
lazy from tests.proof.symbolic.programs import lazily


def unpacking_in_a_list(a: int, b: int) -> object:
    return [*each for each in ((), (a,), (a, b))]


def unpacking_of_logs(log: Log) -> object:
    return [*each for each in (log, log[1:])]


def unpacking_in_a_dict(a: int, b: int) -> object:
    return {**each for each in ({"x": a}, {"y": a, "x": b})}


def _change_after_a_lazy_import(a: int) -> None:
    lazily.LIMITS.append(a)
