"""Finding the hypotheses that each proof needs; to be run after a change to the proof.

``python -m tests.regenerate unsat-cores`` writes `unsat_cores.json` in `spec/proof/` and in
`spec/proof/extended/`. Cores that still suffice are kept. For every other obligation, solvers are
asked for an unsat core, then for a core of that core, until it gets no smaller.

``unsat-cores missing`` keeps the known cores without proving from them again, which saves most of
the time. That is enough after a change that only adds to the proof, such as a new rule.

Among all hypotheses, solvers may get lost. Then write the few that the proof needs into the file,
and run this again.
"""

import json
from collections.abc import Callable, Iterable, Mapping
from itertools import product
from pathlib import Path

import spec.proof
import spec.proof.extended
from model_check.proof.prove import EXTENDED_UNSAT_CORES, UNSAT_CORES
from model_check.proof.solvers import (
    SOLVER_NAMES,
    Attempt,
    SolverName,
    cvc5_output,
    is_proved,
    loaded_z3,
)
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.induction import Obligation
from spec.proof.logic.smtlib import LABEL, script
from spec.proof.obligations import Theory
from tests.regenerate import Files, require_known

SEEDS = range(3)
CHECK_MILLISECONDS, SEARCH_MILLISECONDS = 1_000, 5_000
"""The time limits of a proof from a known core, and of a search for a new one."""


def find_cores(
    obligations: Iterable[Obligation],
    known: Mapping[str, list[str]],
    on_found: Callable[[str, list[str]], None] = lambda name, core: None,
    *,
    recheck: bool = True,
) -> dict[str, list[str]]:
    """By obligation, the hypotheses that a proof needs; ``on_found`` is called for new ones.

    Without ``recheck``, every known core is kept.

    Raises:
        ValueError: no solver proves one of the obligations.
    """
    cores = {}
    for obligation in obligations:
        core = known.get(obligation.name)
        if core is None or (recheck and not _suffices(obligation, core)):
            core = _minimized_core(obligation)
            on_found(obligation.name, core)
        cores[obligation.name] = core
    return dict(sorted(cores.items()))


def _suffices(obligation: Obligation, core: list[str]) -> bool:
    """Whether z3 proves an obligation from a core, with every seed."""
    if not set(core) <= set(obligation.hypotheses):
        return False
    text = script(obligation.only(core), obligation.goal)
    return all(is_proved("z3", text, Attempt(seed, CHECK_MILLISECONDS)) for seed in SEEDS)


def _minimized_core(obligation: Obligation) -> list[str]:
    core = _core(obligation, list(obligation.hypotheses))
    while len(smaller := _core(obligation, core)) < len(core):
        core = smaller
    return core


def _core(obligation: Obligation, names: list[str]) -> list[str]:
    """The first unsat core that a solver finds among these hypotheses."""
    text = script(obligation.only(names), obligation.goal, cores=True)
    for seed, mbqi in product(SEEDS, (False, True)):
        for solver in SOLVER_NAMES:
            core = unsat_core(solver, text, Attempt(seed, SEARCH_MILLISECONDS, mbqi))
            if core is not None:
                return core
    raise ValueError(f"no solver proves {obligation.name}")


def unsat_core(solver: SolverName, script: str, attempt: Attempt) -> list[str] | None:
    """The named hypotheses of a script that a solver needs for a contradiction; None if it finds
    none."""
    if solver == "z3":
        z3 = loaded_z3(script, attempt)
        is_unsat = str(z3.check()) == "unsat"
        names = list(map(str, z3.unsat_core())) if is_unsat else []
    else:
        answer, *names = cvc5_output(script + "(get-unsat-core)", attempt) or ["unknown"]
        is_unsat = answer == "unsat"
    found = sorted(name.strip("()|").removeprefix(LABEL) for name in names if LABEL in name)
    return found if is_unsat else None


def as_json(cores: Mapping[str, list[str]]) -> str:
    """Cores as JSON, with a line for each obligation, so that changes are easy to review."""
    lines = (f"  {json.dumps(name)}: {json.dumps(core)}" for name, core in cores.items())
    return "{\n" + ",\n".join(lines) + "\n}\n"


def files(*names: str) -> Files:
    """The cores of both proofs. New cores are also printed."""
    require_known(names, ["missing"])
    for package, theory, known in (
        (spec.proof, Theory(), UNSAT_CORES),
        (spec.proof.extended, ExtendedTheory(), EXTENDED_UNSAT_CORES),
    ):
        cores = find_cores(
            theory.obligations(),
            known,
            lambda name, core: print(name, *core, flush=True),
            recheck="missing" not in names,
        )
        yield Path(str(package.__file__)).with_name("unsat_cores.json"), as_json(cores)
