"""The functions of Python's library that take values whose content is not followed."""

import binascii
import hashlib
import math
import zlib
from collections.abc import Callable
from datetime import timedelta
from typing import Any

from model_check.proof.symbolic.domains import ANYTHING, SCALARS, Domain, domain_of_constant
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.operands import (
    arguments_of,
    by_samples,
    domain,
    is_scalar,
    like,
    sampled,
)
from model_check.proof.symbolic.stand_ins import Unknown
from model_check.proof.symbolic.unknown_arithmetic import require_usual_period
from model_check.proof.symbolic.unknown_methods import call_method

DIGESTS = (hashlib.md5, hashlib.sha1, hashlib.sha256, hashlib.sha512)
_BY_SAMPLES = (*DIGESTS, zlib.crc32, zlib.adler32, binascii.crc32, bin, hex)
"""Samples show each exception that these raise, given one argument."""
_OF_INFINITY = (math.isfinite, math.isinf, math.isnan)


def unknown_like(result: object) -> Unknown:
    """An unknown in place of a real object of the library, such as a date or a match."""
    if type(result) is timedelta:
        require_usual_period(result)
    is_scalar_result = type(result) in SCALARS
    return Unknown.of(domain_of_constant(result).widened() if is_scalar_result else ANYTHING)


def of_unknowns(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function without effects, of whose arguments one has unknowns."""
    owner = getattr(function, "__self__", None)
    if type(owner) in (str, bytes):
        return call_method(owner, function.__name__, *arguments, **keywords)
    if function is timedelta and not arguments:
        return _period(keywords)
    if len(arguments) == 1 and not keywords and function in _OF_INFINITY:
        (value,) = arguments_of(arguments)
        answers = {*sampled(function.__name__, function, (value,))}
        if len(answers) == 1:
            return answers.pop()
        is_infinite = value == math.inf or value == -math.inf
        is_nan = not is_infinite and value != value
        return function(math.inf if is_infinite else math.nan if is_nan else 0.0)
    if len(arguments) == 1 and not keywords and function in _BY_SAMPLES:
        return by_samples(function.__name__, function, *arguments)
    return RUN.refuse(
        f"`{function.__name__}` of a value that varies",
        "Give it only constants, or write what it does in plain Python.",
    )


def _period(amounts: dict[str, Any]) -> Any:
    values = arguments_of(amounts.values())
    if not all(map(is_scalar, values)):
        Unknown().refuse()
    require_usual_period(*values)
    usual = tuple(Unknown.of(Domain(domain(each).kinds)) for each in values)

    def make(*own: Any) -> timedelta:
        return timedelta(**dict(zip(amounts, own, strict=True)))

    return like(sampled("timedelta", make, usual))
