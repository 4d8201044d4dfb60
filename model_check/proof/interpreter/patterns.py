"""Interprets the patterns of Python's ``match`` statement on symbolic values.

`statements` calls `matches` for each ``case``, and gets the formula under which it matches. For
example, ``case Entry(term=0)`` gives "the value is an Entry, and its term is 0".
"""

import ast
from collections.abc import Callable, Iterable, Sequence
from functools import partial

from model_check.proof.interpreter.comparison import as_tuple, identical
from model_check.proof.interpreter.expressions import compared, evaluate, short_circuit, unpacked
from model_check.proof.interpreter.objects import class_of, formula, is_instance, member_of
from model_check.proof.interpreter.scopes import NameScope
from model_check.proof.interpreter.terms import FALSE, TRUE, Sym
from model_check.proof.interpreter.values import (
    OutsideSubset,
    SymConstant,
    SymObject,
    SymSequence,
    SymValue,
    lifted,
)


def matches(scope: NameScope, pattern: ast.pattern, value: SymValue) -> Sym:
    """Whether a value matches a pattern. Names are bound only if all of it does."""
    machine = scope.machine
    nodes = (each for each in ast.walk(pattern) if isinstance(each, ast.MatchAs | ast.MatchStar))
    names = {each.name for each in nodes if each.name}
    if not names:
        return _PatternMatch(scope, scope).test(pattern, value)
    captures = scope.inner(names, {})
    holds = _PatternMatch(scope, captures).test(pattern, value)

    def bind() -> None:
        for name in sorted(names):
            scope.assign(name, captures.lookup(name))

    machine.fork([(holds, bind), (~holds, lambda: None)])
    captures.close()
    return holds


class _PatternMatch:
    def __init__(self, scope: NameScope, captures: NameScope) -> None:
        self._scope = scope
        self._captures = captures
        self._machine = scope.machine

    def test(self, pattern: ast.pattern, value: SymValue) -> Sym:
        contents = self._machine.contents
        match pattern:
            case ast.MatchAs() | ast.MatchStar():
                if pattern.name:
                    self._captures.assign(pattern.name, value)
                inner = getattr(pattern, "pattern", None)
                return TRUE if inner is None else self.test(inner, value)
            case ast.MatchOr():
                tests = [partial(self.test, each, value) for each in pattern.patterns]
                return short_circuit(self._scope, pattern, tests, until=TRUE)
            case ast.MatchValue():
                return compared(self._scope, ast.Eq, value, evaluate(self._scope, pattern.value))
            case ast.MatchSingleton():
                return formula(contents([lifted(pattern.value), value], identical))
            case ast.MatchSequence():
                return formula(contents([value], partial(self._sequence, pattern)))
            case ast.MatchClass():
                return formula(contents([value], partial(self._instance, pattern)))
            case _:
                raise OutsideSubset(f"the pattern {ast.unparse(pattern)}")

    def _all(
        self,
        whole: ast.pattern,
        first: Sym,
        pairs: Iterable[tuple[ast.pattern, Callable[[], SymValue]]],
    ) -> Sym:
        def test(pattern: ast.pattern, value: Callable[[], SymValue]) -> Sym:
            return self.test(pattern, value())

        others = (partial(test, *each) for each in pairs)
        return short_circuit(self._scope, whole, [lambda: first, *others])

    def _sequence(self, pattern: ast.MatchSequence, value: SymValue) -> Sym:
        if not isinstance(value := as_tuple(value), SymSequence):
            if issubclass(kind := class_of(value), Sequence) and kind is not str:
                raise OutsideSubset(f"a sequence pattern for a {kind.__name__}")
            return FALSE
        stars = [isinstance(each, ast.MatchStar) for each in pattern.patterns]
        fits, parts = unpacked(self._scope, value, stars)
        return self._all(pattern, fits, zip(pattern.patterns, parts, strict=True))

    def _instance(self, pattern: ast.MatchClass, value: SymValue) -> Sym:
        kind = evaluate(self._scope, pattern.cls)
        if not (isinstance(kind, SymConstant) and isinstance(kind.thing, type)):
            raise OutsideSubset("a class pattern without a class")
        if (fits := is_instance(value, kind)) is FALSE or not (
            pattern.patterns or pattern.kwd_attrs
        ):
            return fits
        if kind.thing in (int, bool, str) and len(pattern.patterns) == 1 and not pattern.kwd_attrs:
            return self.test(pattern.patterns[0], value)
        names = [*getattr(kind.thing, "__match_args__", ())[: len(pattern.patterns)]]
        names += pattern.kwd_attrs
        patterns = pattern.patterns + pattern.kwd_patterns
        # Python takes a missing attribute for a mismatch, and reads all before it tests any.
        is_known = isinstance(value, SymObject) and value.fields.keys() >= set(names)
        if not (isinstance(value, SymObject) and is_known and len(set(names)) == len(patterns)):
            raise OutsideSubset("a class pattern with anything but the fields of a dataclass")
        parts = (partial(member_of, self._machine, value, name) for name in names)
        return self._all(pattern, TRUE, zip(patterns, parts, strict=True))
