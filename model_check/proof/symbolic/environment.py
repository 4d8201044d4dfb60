"""Clocks and random numbers: any value in the symbolic run, and a chosen one in a plain run.

All of `random` rests on two draws: a fraction, and an integer below a bound. The models make the
same integer draws as the real functions do, each as an unknown. So a plain run can be given the
values of an example, and still runs the real `random.randint` or `random.shuffle`.
"""

import datetime
import operator
import os
import random
import secrets
import sys
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial, wraps
from typing import Any, Protocol

from model_check.proof.interpreter.terms import Sym, SymFunction
from model_check.proof.symbolic.domains import ASCII_TEXT, LARGEST_COUNT, Domain
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import unknowns_in
from model_check.proof.symbolic.growth import DRAWN
from model_check.proof.symbolic.heap import is_constant
from model_check.proof.symbolic.operands import is_within
from model_check.proof.symbolic.scalars import any_integer, index_term, number
from model_check.proof.symbolic.stand_ins import Unknown
from model_check.proof.symbolic.unknown_times import clock_reading

_CLOCKS = ("time", "monotonic", "perf_counter", "process_time")
_ASSUMPTION = "Clocks and random numbers may have any value below 2**64."


class Environment(Protocol):
    """The answers of clocks and of chance to a plain run."""

    def seconds(self) -> float:
        """The time."""

    def fraction(self) -> float:
        """A number from 0 up to, but without, 1."""

    def integer(self, bound: int | None) -> int:
        """A number from 0 up to, but without, the bound; without one, a time in nanoseconds."""


class OwnRandom(random.Random):
    """A generator of the prover itself. It keeps the real methods, whatever is `given`."""

    getrandbits = random.Random.getrandbits
    _randbelow = random.Random._randbelow  # type: ignore[attr-defined]
    random = random.Random.random


_environments: list[Environment] = []


@contextmanager
def given(environment: Environment) -> Iterator[None]:
    """Within this, the environment answers in place of the real clocks and random numbers."""
    _environments.append(environment)
    try:
        yield
    finally:
        _environments.pop()


def draws_in(formulas: Iterable[Sym]) -> list[SymFunction]:
    """The unknowns for the integers that a path has drawn, in the order of the draws."""
    found = {it for each in formulas for it in unknowns_in(each) if it.name.endswith(DRAWN)}
    return sorted(found, key=lambda each: (len(each.name), each.name))


# --- in a plain run ------------------------------------------------------------------------------


class Source:
    """Takes the place of a function in C. Like that, it does not become a method in a class."""

    def __init__(self, real: Callable[..., Any], answer: Callable[..., Any]) -> None:
        wraps(real)(self)
        self._real = real
        self._answer = answer

    def __call__(self, *arguments: Any) -> Any:
        """The real result, unless an environment is `given`."""
        result = self._real(*arguments)
        if sys._getframe(1).f_globals.get("__name__") == "logging":  # no path has such a draw
            return result
        if RUN.is_on:
            what = f"a call of `{self._real.__name__}` by a library"
            RUN.refuse(what, "Call it in your own code.")
        return self._answer(_environments[-1], *arguments) if _environments else result


def _as_method(real: Callable[..., Any], answer: Callable[..., Any]) -> Callable[..., Any]:
    @wraps(real)
    def method(self: random.Random, *arguments: Any) -> Any:
        result = real(self, *arguments)
        return answer(_environments[-1], *arguments) if _environments else result

    return method


def replace_sources() -> None:
    """Let `given` reach all code that is imported from now on."""
    for name in _CLOCKS:
        setattr(time, name, Source(getattr(time, name), lambda it: it.seconds()))
        in_nanoseconds = Source(getattr(time, f"{name}_ns"), lambda it: it.integer(None))
        setattr(time, f"{name}_ns", in_nanoseconds)
    answers: dict[str, Callable[..., Any]] = {
        "random": lambda it: it.fraction(),
        "getrandbits": lambda it, bits: it.integer(1 << bits),
    }
    for name, answer in answers.items():
        setattr(random, name, Source(getattr(random, name), answer))
    for kind in (random.SystemRandom, random.Random):
        for name, answer in answers.items():
            setattr(kind, name, _as_method(getattr(kind, name), answer))
        kind._randbelow = _drawing_below(kind._randbelow)  # type: ignore[attr-defined]
    for name in ("__getitem__", "__iter__", "__len__"):
        setattr(os._Environ, name, _not_in_a_step(getattr(os._Environ, name)))


def _not_in_a_step(real: Callable[..., Any]) -> Callable[..., Any]:
    """A method of `os.environ`, which Python calls for an operator."""

    def method(*arguments: Any) -> Any:
        if RUN.is_on:
            RUN.refuse("a read of `os.environ` by a server", "Read it at import, or use an option.")
        return real(*arguments)

    return method


def _drawing_below(real: Callable[..., int]) -> Callable[..., int]:
    """The real method would draw bits again and again, until they are below the bound."""

    def below(self: random.Random, bound: int) -> int:
        return _environments[-1].integer(bound) if _environments else real(self, bound)

    return below


# --- in the symbolic run -------------------------------------------------------------------------


def _below(bound: Any = None) -> Any:
    """An integer from 0 up to, but without, the bound."""
    RUN.assumptions[_ASSUMPTION] = None
    RUN.path.is_exact = False
    if bound is not None and not is_within(bound, int(LARGEST_COUNT)):
        RUN.refuse("a random integer that may exceed 2**64", "Limit the range, as with `min`.")
    if RUN.chance:
        return RUN.chance.randrange(bound or 1_000)
    term = RUN.fresh(suffix=DRAWN)
    RUN.assume(term >= 0, *([] if bound is None else [term < index_term(bound)]))
    return number(term)


def _in_range(start: Any, stop: Any = None, step: Any = 1) -> Any:
    """`random.randrange`."""
    if type(step) is not int or (stop is None and step != 1):
        RUN.refuse("this step of `random.randrange`", "Give a constant step, and both bounds.")
    low, high = (0, start) if stop is None else (start, stop)
    low, high = number(index_term(low)), number(index_term(high))
    count = step and -((low - high) // step)
    if count <= 0:
        raise deliberate(ValueError("empty range for randrange()"))
    return low + step * _below(count)


def _between(a: Any, b: Any) -> Any:
    """`random.randint`."""
    return _in_range(a, number(index_term(b) + 1))


def _uniform(a: Any, b: Any) -> Any:
    """`random.uniform`."""
    span = real_call(operator.sub, b, a)
    return real_call(operator.add, a, real_call(operator.mul, span, _fraction()))


def _fraction() -> Unknown:
    """`random.random`."""
    RUN.assumptions[_ASSUMPTION] = None
    return Unknown.of(Domain(frozenset({float}), 1.0))


def _distributed(function: Callable[..., float], /, *arguments: Any, **keywords: Any) -> Any:
    """`random.gauss` or `random.expovariate`. A fraction has 53 bits, so the result is less than 40
    times as large as a parameter, or as its inverse."""
    for each in (*arguments, *keywords.values()):
        if type(each) not in (int, float) or not (each == 0 or 2**-32 < abs(each) < 2**32):
            RUN.refuse(f"this parameter of `{function.__name__}`", "Give it ordinary constants.")
    return _like_a_call(function, *arguments, **keywords)


def _bits(count: Any, /) -> Any:
    """`random.getrandbits`."""
    _checked(random.getrandbits, count)
    return _below(1 << count)


def _unknown(kind: type) -> Any:
    RUN.assumptions[_ASSUMPTION] = None
    return any_integer() if kind is int else Unknown(kind)


def _like_a_call(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    """Any value of the class that a function returns."""
    result = _checked(function, *arguments, **keywords)
    if type(result) is datetime.datetime:
        return clock_reading(result)
    return Unknown.of(ASCII_TEXT) if function is secrets.token_hex else _unknown(type(result))


def _checked(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    """Call the real function, which raises what it always does for these arguments."""
    given = *arguments, *keywords.values()
    if not all(is_constant(each) or type(each) is datetime.timezone for each in given):
        RUN.refuse(f"`{function.__name__}` of a value that varies", "Give it constants.")
    with RUN.plainly():
        return real_call(function, *arguments, **keywords)


def environment_models() -> dict[Any, Callable[..., Any]]:
    """By each function of the library that reads a clock or draws a number, its replacement."""
    of_any_value = (
        *(getattr(time, name) for name in _CLOCKS),
        *(datetime.datetime.now, datetime.datetime.utcnow, time.strftime, uuid.uuid4, os.getpid),
        *(os.urandom, secrets.token_bytes, secrets.token_hex),
    )
    return {
        **{each: partial(_like_a_call, each) for each in of_any_value},
        **{getattr(time, f"{name}_ns"): lambda: _below() for name in _CLOCKS},
        **{each: partial(_distributed, each) for each in (random.gauss, random.expovariate)},
        random.random: _fraction,
        random.randrange: _in_range,
        random.randint: _between,
        random.uniform: _uniform,
        random.getrandbits: _bits,
        random.choice: RUN.models.pick,
        random.shuffle: RUN.models.shuffle,
    }
