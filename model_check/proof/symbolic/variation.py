"""Searches for real values of all that the symbolic run does not follow, such as times and texts.

The symbolic run lets each question about such a value go either way. To replay a path, real values
must give its answers. They are drawn from what code usually compares them with: its own constants,
the numbers of the example, and the values that real runs have had in the same place.
"""

import ast
import copy
import datetime
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from functools import cache, partial
from pathlib import Path
from typing import Any

from model_check.proof.interpreter.terms import Sym, term_of
from model_check.proof.symbolic.concrete import Choices
from model_check.proof.symbolic.descriptions import Address, Opaque, text_of_code
from model_check.proof.symbolic.domains import CONTAINERS
from model_check.proof.symbolic.environment import OwnRandom, draws_in
from model_check.proof.symbolic.example import LONGEST_RANGE, Example
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.opaques import has_classes
from model_check.proof.symbolic.paths import Place

_FACTORS = (0.001, 0.5, 0.99, 1, 1.01, 2, 1_000)
_SEPARATORS = ("", "", " ", " ", "=", ":")
_ODD_WORDS = ("\ud800", "\xb2")
"""UTF-8 lacks the first. The second is a digit, but no number."""
_MOST_SEEN = 12
_MOST_WORDS = 100
_LONGEST_TEXT = 40


@cache
def _constants_in(file: str) -> dict[int | None, list[Any]]:
    """The constants of a file, by the line of their statement; None for those outside functions."""
    found: dict[int | None, list[Any]] = defaultdict(list)

    def visit(node: ast.AST, line: int | None, is_in_function: bool) -> None:
        if isinstance(node, ast.stmt):
            line = node.lineno if is_in_function else None
        if isinstance(node, ast.Constant):
            found[line].append(node.value)
        elif not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
            for child in ast.iter_child_nodes(node):
                visit(child, line, is_in_function or isinstance(node, ast.FunctionDef))

    visit(ast.parse(Path(file).read_bytes()), None, False)
    return found


def constants_at(places: Iterable[Place]) -> list[Any]:
    """The constants of some statements, and those that their modules define."""
    lines: dict[tuple[str, int | None], None] = {}
    for file, line in places:
        lines[file, line] = lines[file, None] = None
    return [each for file, line in lines for each in _constants_in(file).get(line, ())]


class SeenValues:
    """Some of the values that real runs have had where the content is not followed."""

    def __init__(self) -> None:
        self._values: dict[Address, dict[object, Any]] = defaultdict(dict)

    def add(self, address: Address, value: Any) -> None:
        """Keep a copy of a value, unless one like it is kept."""
        kept = self._values[address]
        key = type(value), len(value) if isinstance(value, dict | list | set | str) else None
        if key not in kept and len(kept) < _MOST_SEEN:
            kept[key] = copy.deepcopy(value)

    def like(self, value: Opaque, address: Address) -> list[Any]:
        """The values of the right class: those at this address, or else all."""
        for places in ([self._values[address]], self._values.values()):
            found = (each for kept in places for each in kept.values())
            if fitting := [each for each in found if has_classes(value, each)]:
                return fitting
        return []


class Variation(Choices):
    """One attempt at the values for a replay. It is also the `Environment` of that replay.

    The first attempt has the example's own texts and draws, and the plainest other values.
    """

    def __init__(
        self,
        attempt: int,
        example: Example,
        conditions: Sequence[Sym],
        places: Iterable[Place],
        seen: SeenValues,
    ) -> None:
        self._is_first = attempt == 0
        self._chance = OwnRandom(attempt)
        self._example = example
        self._draws = self._drawn(conditions)
        self._seen = seen
        constants = [] if self._is_first else constants_at(places)
        self._numbers = [1, *(each for each in constants if type(each) in (int, float))]
        self._numbers += self._chance.sample(self._integers() or [0], k=1)
        self._words = [
            "k",
            "1",
            *_ODD_WORDS[: attempt // 20],
            *words_of(constants),
        ]
        words = words_of(constants)
        self._in_turn = words[attempt - 1 :] + words if 0 < attempt <= len(words) else []
        """The first attempts give each text of the example each word of the code, in turn."""
        self._texts: dict[int, str] = {}
        self._time = 1_000.0

    # --- the inputs ------------------------------------------------------------------------------

    def text(self, code: int) -> str:
        """The string with a code. One that the code compares others with stays as it is."""
        if code not in self._texts:
            own = text_of_code(code)
            is_kept = self._is_first or own in RUN.texts or not own
            new = own if is_kept else self._in_turn.pop(0) if self._in_turn else self._some_text()
            self._texts[code] = own if new in self._texts.values() else new
        return self._texts[code]

    def opaque(self, value: Opaque, address: Address) -> Any:
        """A value like those that real runs have had."""
        seen = self._seen.like(value, address)
        own = copy.deepcopy(self._chance.choice(seen)) if seen else super().opaque(value, address)
        if self._is_first:
            return own
        if value.kind is None and value.values.is_typed and self._chance.random() < 0.5:
            own = self._chance.choice(value.values.usual_samples())
        return self._varied(own, [*seen, *_filled(value)])

    def ordered(self, keys: list[Any]) -> list[Any]:
        """The keys in any order."""
        return keys if self._is_first else sorted(keys, key=lambda _: self._chance.random())

    def _varied(self, value: Any, seen: list[Any]) -> Any:
        if self._chance.random() < 0.25:
            return value
        match value:
            case bool():
                return self._chance.random() < 0.5
            case int():
                return int(self.seconds()) * self._chance.choice((1, 1, 1, -1))
            case float():
                return self.seconds()
            case str():
                return self._some_text()
            case bytes():
                return self._some_text().encode()
            case datetime.datetime():
                span = datetime.timedelta(seconds=min(self.seconds() + 60, 1e9))
                return value + span * self._chance.choice((-1, 1))
            case list() | deque() if filled := [each for each in seen if each]:
                elements = [*self._chance.choice(filled)][:1] * self._some_length()
                value.clear()
                value.extend(elements)
                return value
            case dict() | set():
                return self._with_further_keys(value, seen)
            case _:
                return value

    def _with_further_keys(self, container: Any, seen: list[Any]) -> Any:
        """A dict or a set that also has the numbers or the texts of the example as keys."""
        filled = [each for each in seen if type(each) is type(container) and each]
        if not filled:
            return container
        model = self._chance.choice(filled)
        key = next(iter(model))
        numbers = [each + offset for each in self._integers() for offset in (-1, 0, 1)]
        many = range(self._some_length() if self._chance.random() < 0.3 else 0)
        for each in (*numbers, *self._texts.values(), *self._words, *many, *map(str, many)):
            if type(each) is type(key) and isinstance(container, set):
                container.add(each)
            elif type(each) is type(key):
                container[each] = self._varied(copy.deepcopy(model[key]), [])
        return container

    def _some_text(self) -> str:
        words = self._chance.choices(self._words, k=self._chance.choice((1, 1, 2, 3, 3, 4)))
        text = self._chance.choice(_SEPARATORS).join(words)
        return text.ljust(self._some_length(), "x") if self._chance.random() < 0.15 else text

    def _some_length(self) -> int:
        length = self._chance.choice(self._numbers) + self._chance.choice((0, 1))
        return int(length) if 0 <= length <= LONGEST_RANGE else 0

    def _integers(self) -> list[int]:
        tables = sorted(self._example.tables.items(), key=lambda each: each[0].name)
        return [value for _, table in tables for value in table.values()]

    # --- the environment -------------------------------------------------------------------------

    def seconds(self) -> float:
        """A time near one of the code's numbers, or the last time again."""
        if self._is_first:
            self._time += 0.001
        elif self._chance.random() > 0.15:
            size = abs(self._chance.choice([0, *self._numbers])) * self._chance.choice(_FACTORS)
            self._time = float(min(size, 1e300) + self._chance.choice((0, 0, self._time)))
        return self._time

    def fraction(self) -> float:
        """Any fraction, and often an extreme one."""
        return self._chance.choice((0.0, 1 - 2**-53, self._chance.random(), self._chance.random()))

    def integer(self, bound: int | None) -> int:
        """The example's next draw. A later attempt may skip one, as a branch of the path may."""
        if not self._is_first and self._chance.random() < 0.2:
            next(self._draws, None)
        value = max(next(self._draws, 0), 0)
        return value if bound is None else min(value, bound - 1)

    def _drawn(self, conditions: Sequence[Sym]) -> Iterator[int]:
        for draw in draws_in(conditions):
            iterations = sorted(self._example.tables.get(draw, ())) or [(0,) * len(draw.domains)]
            yield from (self._example.value(draw(*map(term_of, each))) for each in iterations)


def _filled(value: Opaque) -> list[Any]:
    """Containers with one element of each class that a description allows."""
    if value.kind not in CONTAINERS or not (value.values.is_typed and value.keys.is_typed):
        return []
    keys, values = value.keys.usual_samples(), value.values.usual_samples()
    make: Any = partial(defaultdict, value.default) if value.kind is defaultdict else value.kind
    if not issubclass(value.kind, dict):
        return [make([each]) for each in values]
    return [make({key: each}) for key in keys for each in values]


def words_of(constants: Iterable[object]) -> list[str]:
    """The empty text, and the short ones among some constants."""
    texts = (each for each in constants if type(each) is str and len(each) <= _LONGEST_TEXT)
    return [*dict.fromkeys(("", *texts))][:_MOST_WORDS]
