"""Searches for runs of `model_check.raft.runs.kept` again.

``python -m tests.support.write_kept_runs ID...`` does so for these mutants and rules, and leaves
the others as they are. Without an id, it searches for those that are missing or violate nothing.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import cast

from model_check.raft.mutant_run import run_mutant
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs import kept as kept_runs
from model_check.raft.runs import stored as known_runs
from model_check.raft.runs.kept import KeptAction, encode_kept, run_of_mutant, run_without
from model_check.rules.necessity import NECESSITY, find_need
from spec.rules import RULES_BY_ID


def stale() -> Iterator[str]:
    """The mutants and rules that lack a run to their violation."""
    for name in (*MUTANTS, *NECESSITY):
        try:
            run_of_mutant(MUTANTS[name]) if name in MUTANTS else run_without(RULES_BY_ID[name])
        except LookupError:
            yield name


def search(name: str) -> list[KeptAction]:
    run = (
        run_mutant(MUTANTS[name]).result.counterexample
        if name in MUTANTS
        else find_need(RULES_BY_ID[name]).explored[-1].run
    )
    if run is None:
        sys.exit(f"{name} violates nothing")
    return [cast("KeptAction", moment.action) for moment in run.moments]


def keep(name: str, actions: Iterable[KeptAction]) -> None:
    """Write one run into the file that it belongs to, an action a line."""
    path = Path(kept_runs.__file__).with_name(kept_runs.KEPT)
    if name in MUTANTS and MUTANTS[name].kind == "bug" and not MUTANTS[name].is_of_disk:
        path = Path(known_runs.__file__).with_name(known_runs.RUNS)
    runs = json.loads(path.read_text("utf-8")) | {name: [*map(encode_kept, actions)]}
    lines = (
        f"{json.dumps(each)}: [\n" + ",\n".join(map(json.dumps, runs[each])) + "\n]"
        for each in (*MUTANTS, *RULES_BY_ID)
        if each in runs
    )
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")


def main(names: list[str]) -> None:
    if unknown := [name for name in names if name not in MUTANTS and name not in RULES_BY_ID]:
        sys.exit(f"{unknown[0]} is neither a mutant nor a rule")
    for name in names or list(stale()):
        keep(name, search(name))
        print(name)


if __name__ == "__main__":
    main(sys.argv[1:])
