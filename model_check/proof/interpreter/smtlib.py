"""Writes the interpreter's terms (`terms`) in SMT-LIB, the input language of z3 and cvc5.

Terms share their subterms, and would grow exponentially as text. So each is defined once, and is
then referred to by its name. The output has no quantifiers: a term that binds a variable is written
as a constant, about which `laws` supplies the facts.
"""

from collections.abc import Iterable
from itertools import count

from model_check.proof.interpreter.terms import BINDERS, Sym, SymFunction


def _numeral(number: int) -> str:
    return str(number) if number >= 0 else f"(- {-number})"


def _sort(is_bool: bool) -> str:
    return "Bool" if is_bool else "Int"


class ScriptWriter:
    """Writes the commands for one solver. Each term is defined once, and named from then on."""

    def __init__(self) -> None:
        self._names: dict[Sym, str] = {}
        self._functions: dict[SymFunction, str] = {}
        self._lines: list[str] = []
        self._flags = count()

    def name(self, term: Sym) -> str:
        """The SMT-LIB text for ``term``. It is valid once the solver has the commands from
        `taken`."""
        if (name := self._names.get(term)) is None:
            assert not term.free, "a variable is outside its binder"
            name = self._names[term] = self._defined(term)
        return name

    def flag(self, formula: Sym) -> str:
        """A new constant that implies ``formula``, for use as an assumption."""
        name = f"f{next(self._flags)}"
        text = self.name(formula)
        self._lines += [f"(declare-fun {name} () Bool)", f"(assert (=> {name} {text}))"]
        return name

    def assert_all(self, facts: Iterable[Sym]) -> None:
        """Add the commands that assert ``facts``."""
        for fact in facts:
            name = self.name(fact)
            self._lines.append(f"(assert {name})")

    def taken(self) -> str:
        """The commands that were added since the last call."""
        text = "\n".join(self._lines)
        self._lines = []
        return text + "\n"

    def _defined(self, term: Sym) -> str:
        if term.op == "number":
            return _numeral(term.data)
        if term.op == "truth":
            return "true" if term.data else "false"
        text = None if term.op in BINDERS else self._text(term)
        if text is not None and (term.op == "not" or not term.args):
            return text
        name = f"t{len(self._names)}"
        sort = _sort(term.is_bool)
        if text is None:
            self._lines.append(f"(declare-fun {name} () {sort})")
        else:
            self._lines.append(f"(define-fun {name} () {sort} {text})")
        return name

    def _text(self, term: Sym) -> str:
        args = [self.name(each) for each in term.args]
        match term.op:
            case "apply":
                name = self._function(term.data)
                return f"({name} {' '.join(args)})" if args else name
            case "sum":
                factors = zip(args, term.data[1:], strict=True)
                parts = [it if by == 1 else f"(* {_numeral(by)} {it})" for it, by in factors]
                return f"(+ {' '.join(parts)} {_numeral(term.data[0])})"
            case "div":
                return f"(div {args[0]} {term.data})"
            case "le":
                return f"(<= {args[0]} 0)"
            case "eq":
                return f"(= {args[0]} 0)"
            case _:
                return f"({term.op} {' '.join(args)})"

    def _function(self, function: SymFunction) -> str:
        if function not in self._functions:
            name = self._functions[function] = f"|{len(self._functions)} {function.name}|"
            sorts = " ".join(["Int"] * len(function.domains))
            self._lines.append(f"(declare-fun {name} ({sorts}) {_sort(function.is_bool)})")
        return self._functions[function]
