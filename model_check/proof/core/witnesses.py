"""Finds small concrete inputs of a case that satisfy given formulas, for test vectors.

Unlike the candidates of `models`, these inputs are sure to satisfy the formulas. A *flag* is a
solver's name for a formula, and a *wish* is a flag that should hold if it can.
"""

import re
from collections.abc import Iterable, Iterator, Sequence

from model_check.proof.core.calls import InterpretedCall
from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.concrete import ConcreteValues
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.smtlib import ScriptWriter
from model_check.proof.interpreter.terms import ZERO, Sym, SymFunction, conjunction
from model_check.proof.interpreter.unrolling import Unrolling
from model_check.proof.interpreter.values import (
    TEXT_LENGTH,
    SequencePart,
    SymText,
    SymValue,
    children,
)
from model_check.proof.solvers import Attempt, SolverSession

SERVERS_OF_A_WITNESS = range(1, 5)
ELEMENTS_OF_A_WITNESS = 3
"""The maximum number of elements in a witness: its log, its message's entries, and waiting
reads."""
_VALUE = re.compile(r"(\(- \d+\)|\d+|true|false)\)(?=\n|\)$)")


class WitnessSearchGivenUp(Exception):
    """The solver has reached its limit."""


class WitnessSearch:
    """Finds inputs that satisfy ``assumed``, with numbers from 0 to ``largest``."""

    def __init__(
        self,
        call: InterpretedCall,
        assumed: Sym,
        largest: int,
        added: int = 1,
        milliseconds: int = 60_000,
    ) -> None:
        """The call makes no tuple longer by more than the ``added`` elements. For
        ``milliseconds``, see `Attempt`."""
        self._call = call
        self._writer = ScriptWriter()
        self._session = SolverSession("z3", Attempt(0, milliseconds), for_models=True)
        keys = ELEMENTS_OF_A_WITNESS + added
        self._unrolling = Unrolling(call.inputs, SERVERS_OF_A_WITNESS, ELEMENTS_OF_A_WITNESS, keys)
        self._unknowns = self._unrolling.unknowns()
        texts = set(_texts_in(call.inputs))
        self._texts = [it for (own, _), it in self._unknowns.items() if own in texts]
        self._numbers = [it for it in self._unknowns.values() if not it.is_bool]
        self._flags: dict[Sym, str] = {}
        # The unsat cores so far: sets of flags that contradict each other.
        self._cores: list[frozenset[str]] = []
        are_small = [
            sum(call.lengths, ZERO) <= ELEMENTS_OF_A_WITNESS,
            *(each >= 1 for each in call.ids),
        ]
        self._writer.assert_all(map(self._unrolling.of, (assumed, *are_small)))
        self._writer.assert_all((each >= 0) & (each <= largest) for each in self._numbers)
        self._writer.assert_all(
            it <= ELEMENTS_OF_A_WITNESS for it in self._unrolling.inner_lengths()
        )
        self._writer.assert_all((it >= 0) & (it <= 9) for it in map(TEXT_LENGTH, self._texts))
        for each in self._unknowns.values():
            self._writer.name(each)

    def flag(self, formula: Sym) -> str:
        """Return a flag for a formula on the inputs. `truths` accepts only such flags."""
        return self._flag(self._unrolling.of(formula))

    def _flag(self, unrolled: Sym) -> str:
        if unrolled not in self._flags:
            self._flags[unrolled] = name = f"w{len(self._flags)}"
            text = self._writer.name(unrolled)
            self._session.ask(f"{self._writer.taken()}(declare-const {name} Bool)")
            self._session.ask(f"(assert (= {name} {text}))")
        return self._flags[unrolled]

    def require_any(self, flags: Iterable[str]) -> None:
        """From now on, find only inputs for which one of these holds."""
        self._session.ask(f"(assert (or false {' '.join(flags)}))")

    def distinct_commands(self) -> list[str]:
        """The wishes that commands have one letter each, and differ."""
        are_short = conjunction(TEXT_LENGTH(each).equals(1) for each in self._texts)
        are_distinct = conjunction(it.equals(number) for number, it in enumerate(self._texts))
        return [self._flag(are_distinct), self._flag(are_short)]

    def small_numbers(self) -> list[str]:
        """The wishes that all numbers are small."""
        numbers = [each for each in self._numbers if each not in self._texts]
        usual = [each for each in numbers if "max_entries_per_append" not in each.data.name]
        bounds = ((numbers, 64), (usual, 9), (usual, 5))
        return [self._flag(conjunction(it <= most for it in own)) for own, most in bounds]

    def solve(self, needed: Sequence[str], wishes: Iterable[str] = ()) -> bool:
        """Return whether some inputs satisfy all ``needed`` flags, and as many ``wishes`` as they
        can. If wishes contradict each other, the last of them is given up.

        Raises:
            WitnessSearchGivenUp: see there.
        """
        must = frozenset(needed)
        kept = dict.fromkeys(each for each in wishes if each not in must)
        # Paths share most of their conditions, so what contradicted a wish once mostly does again.
        cores = iter(self._cores if kept else ())
        assumed = {*must, *kept}
        while True:
            core = next((each for each in cores if each <= assumed), None) or self._core(
                needed, kept
            )
            if core is None:
                return True
            if (blamed := next((it for it in reversed(kept) if it in core), None)) is None:
                return False
            del kept[blamed]
            assumed.remove(blamed)

    def _core(self, needed: Iterable[str], wishes: Iterable[str]) -> frozenset[str] | None:
        """Flags that contradict each other; None if there is a model."""
        flags = " ".join((*needed, *wishes))
        answer = self._session.ask(f"{self._writer.taken()}(check-sat-assuming ({flags}))")
        if answer not in ("sat", "unsat"):
            raise WitnessSearchGivenUp
        if answer == "sat":
            return None
        core = frozenset(re.findall(r"\(not \w+\)|\w+", self._session.ask("(get-unsat-core)")[1:]))
        self._cores += [core] if core else []
        return core

    def _values(self, names: Sequence[str]) -> list[int]:
        found = (
            _VALUE.findall(self._session.ask(f"(get-value ({' '.join(names)}))")) if names else []
        )
        assert len(found) == len(names)
        truths = {"true": "1", "false": "0"}
        return [int(truths.get(each, each).strip("()").replace(" ", "")) for each in found]

    def truths(self, flags: Sequence[str]) -> list[bool]:
        """Whether each flag holds in the last model."""
        return [bool(each) for each in self._values(flags)]

    def inputs(self) -> tuple[object, ...] | None:
        """The inputs of the last model; None if the core's constructors refuse them."""
        asked = [*self._unknowns.values(), *map(TEXT_LENGTH, self._texts)]
        value = dict(zip(asked, self._values([*map(self._writer.name, asked)]), strict=True))
        sizes = {value[each]: value[TEXT_LENGTH(each)] for each in self._texts}
        texts = {it: chr(code) * sizes[it] for code, it in enumerate(sizes, start=ord("a"))}

        # `read` is in a cycle, and workers collect none. So it must not keep the solver's memory.
        unrolling = self._unrolling
        unknowns = self._unknowns

        def read(function: SymFunction, arguments: tuple[int, ...]) -> int:
            positions = unrolling.positions(function, arguments, valuation)
            return value[unknowns[function, positions]]

        valuation = Valuation(read, SERVERS_OF_A_WITNESS)
        try:
            return tuple(map(ConcreteValues(valuation, texts.get).of, self._call.inputs))
        except ValueError:
            return None


def has_ghost(formula: Sym) -> bool:
    """Whether it reads a *ghost variable*: one that only the proof keeps, such as the votes that
    have arrived, and that is no input of the code."""
    return any(it.op == "apply" and it.data.is_ghost for it in subterms([formula], lambda _: True))


def opposite(flag: str) -> str:
    """The negation of ``flag``."""
    return flag.removeprefix("(not ").removesuffix(")") if flag[0] == "(" else f"(not {flag})"


def _texts_in(values: Iterable[SymValue | SequencePart]) -> Iterator[SymFunction]:
    for each in values:
        if isinstance(each, SymText) and each.number.op == "apply":
            yield each.number.data
        yield from _texts_in(children(each))
