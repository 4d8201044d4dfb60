"""SMT solvers: z3 and cvc5, given scripts in SMT-LIB.

They are an optional dependency (``raft-ref[proof]``), imported here alone. Only the answer
``unsat`` counts as a proof. Any other answer means *unknown*: with quantifiers over integers, a
solver that finds no proof has not shown that there is none."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from hashlib import sha256
from importlib.util import find_spec
from itertools import count, takewhile
from typing import Any, Literal

type SolverName = Literal["cvc5", "z3"]
SOLVER_NAMES: tuple[SolverName, ...] = ("z3", "cvc5")

UNITS_PER_MILLISECOND: dict[SolverName, int] = {"z3": 2_000, "cvc5": 250}
"""The resource units that each solver counts in about a millisecond of processor time."""
PATIENCE = 30
"""A call is stopped by the clock only after this many times its nominal duration: solvers have
loops in which they count nothing."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """The options of one call of a solver."""

    seed: int
    milliseconds: int
    """The limit on its work, as a nominal duration. It is enforced in the solver's resource units,
    so a busy machine gives the same answer."""
    mbqi: bool = True
    """For z3: whether to instantiate quantifiers by models, too, and not only by patterns
    (model-based quantifier instantiation)."""


def missing(solvers: tuple[SolverName, ...]) -> list[SolverName]:
    """The solvers that are not installed."""
    return [solver for solver in solvers if find_spec(solver) is None]


def is_proved(solver: SolverName, script: str, attempt: Attempt) -> bool:
    """Whether a solver finds that the assertions of a script contradict each other."""
    if solver == "z3":
        return str(loaded_z3(script, attempt).check()) == "unsat"
    return cvc5_output(script, attempt)[-1:] == ["unsat"]


class Z3Model:
    """A model of a script whose constants ``Sort_1``, ``Sort_2``, ... name all values of each
    uninterpreted sort. Such a value is given by its number."""

    def __init__(self, solver: Any) -> None:
        self._solver = solver
        self._kept = list[Any]()
        self._adopt()

    def _adopt(self) -> None:
        self._model = self._solver.model()
        self._symbols = {each.name(): each for each in self._model.decls()}

    def prefer(self, names: Sequence[str]) -> None:
        """Change the model so that these Boolean constants are true, as far as z3 finds that
        possible. Earlier names take precedence."""
        wanted = [self._symbols[name]() for name in names]
        if str(self._solver.check(*self._kept, *wanted)) == "sat":
            self._kept += wanted
            self._adopt()
        elif half := len(names) // 2:
            self.prefer(names[:half])
            self.prefer(names[half:])

    def value(self, name: str, *arguments: int) -> int | None:
        """The value of a constant or a function; None if the model leaves it open."""
        if (symbol := self._symbols.get(name)) is None:
            return None
        sorts = (symbol.domain(place).name() for place in range(len(arguments)))
        pairs = zip(sorts, arguments, strict=True)
        given = (it if sort == "Int" else self._symbols[f"{sort}_{it}"]() for sort, it in pairs)
        found = self._model.eval(symbol(*given), model_completion=True)
        sort = symbol.range().name()
        if sort in ("Bool", "Int"):
            return str(found) == "True" if sort == "Bool" else int(found.as_long())
        named = takewhile(self._symbols.__contains__, (f"{sort}_{each}" for each in count(1)))
        values = (self._model[self._symbols[each]] for each in named)
        return next((number for number, each in enumerate(values, 1) if each.eq(found)), None)


def model(script: str, milliseconds: int) -> Z3Model | None:
    """A model of a script; None if z3 finds none."""
    solver = loaded_z3(script, Attempt(seed=0, milliseconds=milliseconds))
    return Z3Model(solver) if str(solver.check()) == "sat" else None


def loaded_z3(script: str, attempt: Attempt) -> Any:
    """A solver of z3 that has read a script."""
    import z3  # type: ignore[import-untyped]  # it has no types

    solver = z3.Solver(ctx=z3.Context())  # a context of its own makes results reproducible
    solver.set("rlimit", attempt.milliseconds * UNITS_PER_MILLISECOND["z3"])
    solver.set("timeout", attempt.milliseconds * PATIENCE)
    solver.set("random_seed", attempt.seed)
    solver.set("smt.mbqi", attempt.mbqi)
    solver.from_string(script)
    return solver


class SolverSession:
    """A solver for integers and functions without quantifiers. It is given commands in SMT-LIB, and
    remembers them."""

    def __init__(
        self,
        solver: SolverName,
        attempt: Attempt,
        *,
        for_models: bool = False,
        is_incremental: bool = False,
    ) -> None:
        self._ask = _z3_commands() if solver == "z3" else _cvc5_commands()
        self._check = "(check-sat-using smt)" if solver == "z3" else "(check-sat)"
        limit = attempt.milliseconds * UNITS_PER_MILLISECOND[solver]
        patience = attempt.milliseconds * PATIENCE
        seed = attempt.seed
        options: dict[str, object] = {"rlimit-per": limit, "tlimit-per": patience, "seed": seed}
        if solver == "z3":  # its older solver for arithmetic is the faster one here
            options = {"rlimit": limit, "timeout": patience, "random-seed": seed}
            options["smt.arith.solver"] = 2
        else:
            options["incremental"] = str(is_incremental).lower()
        if for_models:
            options |= {"produce-models": "true", "produce-unsat-cores": "true"}
        self.ask("".join(f"(set-option :{name} {value})" for name, value in options.items()))
        self.ask("" if solver == "z3" else "(set-logic QF_UFLIA)")

    def check(self, commands: str) -> str:
        """``sat``, ``unsat`` or ``unknown``, after some more commands."""
        return self.ask(commands + self._check).split()[0]

    def ask(self, commands: str) -> str:
        """The output for some commands.

        Raises:
            RuntimeError: if the solver refuses one. It would go on without it.
        """
        output = self._ask(commands).strip()
        if "(error" in output:
            raise RuntimeError(f"the solver refuses a command: {output[:200]}")
        return output


class IncrementalZ3:
    """A z3 that keeps its terms, while assertions come and go. It is for many small questions, so
    it uses the C interface, without a Python object for each term."""

    def __init__(self, attempt: Attempt) -> None:
        import z3

        self._z3 = z3
        self._solver = z3.SimpleSolver(ctx=z3.Context())
        self._solver.set("rlimit", attempt.milliseconds * UNITS_PER_MILLISECOND["z3"])
        # A timer and a handler of Ctrl-C would each cost system calls for every question.
        self._solver.set("ctrl_c", False)
        self._solver.set("random_seed", attempt.seed)
        self._solver.set("arith.solver", 2)  # the older one is the faster here
        z3.set_param("model.compact", False)  # that takes longer than finding the model
        self._context = self._solver.ctx.ref()
        self._parser = z3.ParserContext(self._solver.ctx)
        self._truths = {z3.BoolVal(bool(it), self._solver.ctx).ast.value: it for it in (0, 1)}
        """By address, the two truth values, which live as long as their context."""
        self._model: Any = None
        self._parsed: list[Any] = []
        """It keeps the terms alive."""
        self.push, self.pop = self._solver.push, self._solver.pop

    def terms(self, commands: str, names: Sequence[str]) -> list[Any]:
        """The terms with these texts, after some declarations and definitions."""
        equations = "".join([f"(assert (= {name} {name}))" for name in names])
        parsed = self._parser.from_string(commands + equations)
        self._parsed.append(parsed)
        z3, context = self._z3, self._context
        found = (z3.Z3_ast_vector_get(context, parsed.vector, it) for it in range(len(names)))
        return [z3.Z3_get_app_arg(context, each, 0) for each in found]

    def add(self, formulas: Sequence[Any]) -> None:
        """Assert some of `terms`."""
        z3 = self._z3
        together = z3.Z3_mk_and(self._context, len(formulas), (z3.Ast * len(formulas))(*formulas))
        z3.Z3_solver_assert(self._context, self._solver.solver, together)

    def check(self, assumptions: Sequence[Any] = ()) -> str:
        """``sat``, ``unsat`` or ``unknown``, with some of `terms` assumed for this question."""
        z3 = self._z3
        given = (z3.Ast * len(assumptions))(*assumptions)
        solver = self._solver.solver
        self._model = None
        answer = z3.Z3_solver_check_assumptions(self._context, solver, len(given), given)
        return {1: "sat", -1: "unsat"}.get(answer, "unknown")

    def core(self) -> list[str]:
        """The quoted names of the constants among the assumptions that ``unsat`` has needed."""
        core = self._solver.unsat_core()
        names: list[str] = core.sexpr().split("|")[1::2]
        assert len(names) == len(core)
        return names

    def values(self, terms: Sequence[Any]) -> list[int]:
        """The values of some of `terms` after ``sat``; 1 and 0 for true and false."""
        z3, context = self._z3, self._context
        if self._model is None:
            self._model = self._solver.model()
        model = self._model
        result = (z3.Ast * 1)()
        found = []
        for term in terms:
            z3.Z3_model_eval(context, model.model, term, True, result)
            truth = self._truths.get(result[0].value)
            found.append(
                int(z3.Z3_get_numeral_string(context, result[0])) if truth is None else truth
            )
        return found


_ANSWERS: dict[tuple[SolverName, Attempt, bytes], str] = {}
"""The answers of `is_unsatisfiable`, by solver, options and SHA-256 of the commands."""


def is_unsatisfiable(solver: SolverName, commands: str, attempt: Attempt) -> bool:
    """Whether a new `SolverSession` answers ``unsat`` after these commands.

    Proofs of similar cores share most queries word for word, and a failed query comes again when
    its goal is asked alone. So a process remembers each answer. It asks again after ``unknown``,
    which the clock or an interrupt may have caused.
    """
    key = solver, attempt, sha256(commands.encode()).digest()
    if _ANSWERS.get(key, "unknown") == "unknown":
        _ANSWERS[key] = SolverSession(solver, attempt).check(commands)
    return _ANSWERS[key] == "unsat"


def _z3_commands() -> Callable[[str], str]:
    import z3

    context = z3.Context()
    return lambda commands: str(z3.Z3_eval_smtlib2_string(context.ref(), commands))


def _cvc5_commands() -> Callable[[str], str]:
    import cvc5  # type: ignore[import-untyped]  # it has no types

    solver = cvc5.Solver(cvc5.TermManager())
    parser = cvc5.InputParser(solver)
    symbols = parser.getSymbolManager()

    def ask(commands: str) -> str:
        parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, commands, "query")
        outputs = []
        while not (command := parser.nextCommand()).isNull():
            outputs.append(str(command.invoke(solver, symbols)))
        return "".join(outputs)

    return ask


def cvc5_output(script: str, attempt: Attempt) -> list[str]:
    """All words that cvc5 answers."""
    import cvc5

    solver = cvc5.Solver(cvc5.TermManager())
    solver.setOption("rlimit-per", str(attempt.milliseconds * UNITS_PER_MILLISECOND["cvc5"]))
    solver.setOption("tlimit-per", str(attempt.milliseconds * PATIENCE))
    solver.setOption("seed", str(attempt.seed))
    solver.setOption("enum-inst", "true")  # instantiate with terms of the sort, small ones first
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, script, "obligation")
    symbols = parser.getSymbolManager()
    words: list[str] = []
    while not (command := parser.nextCommand()).isNull():
        words += str(command.invoke(solver, symbols)).split()
    return words
