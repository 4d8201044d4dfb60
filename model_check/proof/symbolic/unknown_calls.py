"""The functions of Python's library that take values whose content is not followed."""

import binascii
import hashlib
import math
import zlib
from collections.abc import Callable
from datetime import timedelta
from typing import Any

from model_check.proof.symbolic.domains import (
    ANYTHING,
    ASCII_TEXT,
    COUNTS,
    HASH,
    NUMBERS,
    SCALARS,
    Domain,
    domain_of_constant,
)
from model_check.proof.symbolic.errors import real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.operands import arguments_of, domain, reject, result_of
from model_check.proof.symbolic.stand_ins import Unknown
from model_check.proof.symbolic.unknown_arithmetic import finite_or_not, require_float_range
from model_check.proof.symbolic.unknown_methods import call_method
from model_check.proof.symbolic.unknown_times import period, period_like

DIGESTS = (hashlib.md5, hashlib.sha1, hashlib.sha256, hashlib.sha512)
_SIGNATURES: dict[Any, tuple[type, Domain]] = {
    **dict.fromkeys(DIGESTS, (bytes, Domain(frozenset({HASH})))),
    **dict.fromkeys((zlib.crc32, zlib.adler32, binascii.crc32), (bytes, COUNTS)),
    **dict.fromkeys((bin, hex), (int, ASCII_TEXT)),
}
"""The functions that accept each value of one class, with the domains of their results."""
_OF_INFINITY = (math.isfinite, math.isinf, math.isnan)


def unknown_like(result: object) -> Unknown:
    """An unknown in place of a real object of the library, such as a date or a match."""
    if type(result) is timedelta:
        return period_like(result)
    is_scalar_result = type(result) in SCALARS
    return Unknown.of(domain_of_constant(result).widened() if is_scalar_result else ANYTHING)


def of_unknowns(function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function without effects, of whose arguments one has unknowns."""
    owner = getattr(function, "__self__", None)
    if type(owner) in (str, bytes):
        return call_method(owner, function.__name__, *arguments, **keywords)
    if function is timedelta and not arguments:
        return period(keywords)
    if len(arguments) == 1 and not keywords and function in _OF_INFINITY:
        (value,) = arguments_of(arguments)
        if domain(value).kind not in NUMBERS:
            reject(function, (value,))
        if type(value) is not Unknown:
            return real_call(function, value)
        require_float_range(value)
        return function(finite_or_not(value))
    if len(arguments) == 1 and not keywords and function in _SIGNATURES:
        given = arguments_of(arguments)
        kind, values = _SIGNATURES[function]
        if domain(given[0]).kind is not kind:
            reject(function, given)
        is_new = function in DIGESTS  # a digest can change
        return Unknown.of(values) if is_new else result_of(function.__name__, given, values)
    return RUN.refuse(
        f"`{function.__name__}` of a value that varies",
        "Give it only constants, or write what it does in plain Python.",
    )
