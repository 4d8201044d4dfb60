"""The inputs of the functions in `programs`, as unknowns and as plain values.

Import this after `rewrite_imports`, since it imports the classes of the records.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import datetime
from functools import reduce
from itertools import product
from operator import or_
from typing import Any, NamedTuple

from model_check.proof.interpreter.terms import TRUE, Sym, term_of
from model_check.proof.symbolic.descriptions import (
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Rows,
    Subset,
    code_of,
    with_codes,
    with_terms,
)
from model_check.proof.symbolic.domains import domain_of_constant
from model_check.proof.symbolic.formulas import POSITION, always, at, unknown, within
from model_check.proof.symbolic.heap import copy_described
from model_check.proof.symbolic.objects import contents, indexed_dict
from model_check.proof.symbolic.opaques import opaque, opaque_of, widened
from tests.proof.symbolic.programs.records import Draft, Record, Role

SERVERS = (1, 2, 3)


class Input(NamedTuple):
    """One parameter."""

    description: Description
    samples: Sequence[Any]
    domain: Sym = TRUE
    """What holds of its unknowns."""
    is_small: Sym = TRUE
    """Whether plain Python can loop over it."""


def _integer(name: str) -> Input:
    term = unknown(name)()
    samples = (-4, -2, -1, 0, 1, 2, 3, 4, 7)
    return Input(Integer(term), samples, is_small=(term >= -300) & (term <= 300))


def _one_of(name: str, *values: object) -> Input:
    one_of = OneOf(unknown(name)(), with_codes(map(Constant, values)))
    return Input(one_of, values, one_of.domain)


def _text() -> Input:
    one_of = OneOf(unknown("text")(), (), may_be_text=True)
    return Input(one_of, ("", "x", "y", "12", "leader"), one_of.domain)


def _records(name: str, kind: type) -> Input:
    length = unknown(f"{name} length")()
    term = Integer(unknown(f"{name} term", 1)(POSITION))
    command = OneOf(unknown(f"{name} command", 1)(POSITION), (), may_be_text=True)
    rows = Rows(length, (Compound(kind, ("term", "command"), (term, command)),))
    terms = ("", "1", "2", "12", "11", "31", "123", "212", "330", "1122", "3102", "11223")
    samples = [[kind(int(it), "xyx"[place % 3]) for place, it in enumerate(each)] for each in terms]
    domain = (length >= 0) & always(within(POSITION, length).implies(command.domain))
    return Input(Compound(list, (), (rows,)), samples, domain, is_small=length <= 8)


def _indexed() -> Input:
    """A log in a dict, from the index 1."""
    log = _records("indexed", Record)
    parts = Constant(1), log.description, Constant(0), Constant(0)
    description = Compound(indexed_dict(), ("first", "rows", "gap", "gap_end"), parts)
    samples = [dict(enumerate(each, 1)) for each in log.samples]
    return log._replace(description=description, samples=samples)


def _subset(name: str, kind: type) -> Input:
    has = tuple(unknown(f"{name} has {each}", is_bool=True)() for each in SERVERS)
    members = [
        [server for server, is_in in zip(SERVERS, flags, strict=True) if is_in]
        for flags in product((False, True), repeat=len(SERVERS))
    ]
    if kind is not dict:
        samples = [kind(each[::-1]) for each in members]
        return Input(Subset(kind, SERVERS, has), samples)
    values = tuple(Integer(unknown(f"{name} of {each}")()) for each in SERVERS)
    samples = [{server: server * len(each) % 4 for server in each} for each in members]
    return Input(Subset(dict, SERVERS, has, values), samples)


def _scalar(*samples: object) -> Input:
    """Any value of the least domain that has these."""
    return Input(opaque(reduce(or_, map(domain_of_constant, samples)).widened()), samples)


def _container(*samples: object) -> Input:
    return Input(widened(opaque_of(copy_described(samples[-1]))), samples)


INPUTS = {
    "a": _integer("a"),
    "b": _integer("b"),
    "text": _text(),
    "flag": _one_of("flag", False, True),
    "vote": _one_of("vote", None, 1, 2),
    "role": _one_of("role", *Role),
    "log": _records("log", Record),
    "drafts": _records("drafts", Draft),
    "indexed": _indexed(),
    "votes": _subset("votes", set),
    "voters": _subset("voters", list),
    "acks": _subset("acks", dict),
    "now": _scalar(0.0, 0.25, -3.0, 1e9),
    "amount": _scalar(0.0, -0.0, 0.5, -1.5, 2.0, 1e308, math.inf, -math.inf, math.nan),
    "deadline": _scalar(None, 0, 3, 0.0, 2.5),
    "date": _scalar(datetime(2027, 1, 10), datetime(1999, 12, 31, 23, 59, 59)),
    "line": _scalar("", "a", "1", "a b", "ab,1,b", " 1 ", "\xe9", "\xb2", "\u20ac", "\ud800"),
    "any_text": _scalar("", "\ud800", "101", "\u0663", "1" * 5000, "\xdf", "nan", "a\x1cb"),
    "ascii_text": _scalar("", "1", "a 1\n", "1,1", "abcdefgh"),
    "any_bytes": _scalar(b"", b"7", b"\xff", b"\xc3\xa9"),
    "any_float": _scalar(0.0, 5e-324, 1.7e308, math.inf, -math.inf, math.nan),
    "any_integer": _scalar(0, -1, 2**63, -(10**400)),
    "large": _scalar(0, -1, 2**21, 2**64, -(2.0**64), 5e-324, -0.0),
    "table": _container({}, {"1": ""}, {"a": "b", "": "1"}),
    "tally": _container(defaultdict(int), defaultdict(int, a=0), defaultdict(int, a=2, b=1)),
    "history": _container([], [0.5], [0.0, 2.0, -1.5]),
}


def bindings(description: Description, value: Any) -> Iterator[tuple[Sym, int]]:
    """The values that terms must have if a description is to fit a plain value. Parts whose
    structure differs, and lists with several `Rows`, give none."""
    match description:
        case Integer(term) if type(value) is int:
            yield term, value
        case OneOf(code, options):
            codes = {option: number for number, option in options}
            yield code, codes.get(Constant(value), code_of(Constant(value)))
        case Subset(kind, keys, has, parts) if type(value) is kind:
            yield from zip(has, (key in value for key in keys), strict=True)
            for key, part in zip(keys, parts, strict=False):
                yield from bindings(part, value[key]) if key in value else ()
        case Compound(kind, parts=(_, rows, *_)) if kind is indexed_dict():
            yield from bindings(rows, [*value.values()])
        case Compound(parts=(Rows(length, (form,)),)) if isinstance(value, list | tuple):
            yield length, len(value)
            for position, element in enumerate(value):
                yield from bindings(_element(form, position), element)
        case Compound(parts=parts) if not any(isinstance(each, Rows) for each in parts):
            found = contents(value)
            for part, own in zip(parts, found.values if found else (), strict=False):
                yield from bindings(part, own)


def _element(form: Description, position: int) -> Description:
    return with_terms(form, lambda term: at(term, term_of(position)))
