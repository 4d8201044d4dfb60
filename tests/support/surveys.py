"""Searches for several bugs at once, and the causes that they report."""

from dataclasses import replace

from model_check.plan.consequences import with_consequences
from model_check.plan.core import CoreSubject
from model_check.plan.execution import run_plan
from model_check.raft import own_core
from model_check.raft.mutants import MUTANTS
from model_check.support.deadline import Deadline
from tests.support.plans import search_named


def guided(kind, steps, name="random-1"):
    return replace(search_named(kind, name), steps=steps)


def with_bugs(monkeypatch, *bugs):
    """A core that has all these bugs of the catalogue."""
    changes = tuple(each for bug in bugs for each in MUTANTS[bug].substitutions)
    mutant = replace(MUTANTS[bugs[0]], id="+".join(bugs), substitutions=changes)
    for module in (own_core.__name__, CoreSubject.__module__):
        monkeypatch.setattr(f"{module}.ALL_MUTANTS", {**own_core.ALL_MUTANTS, mutant.id: mutant})
    return CoreSubject(mutant=mutant.id)


def causes_of(subject, *searches):
    result = with_consequences(run_plan(subject, searches, Deadline()), Deadline())
    assert result.unfinished_searches == ()
    return result.consequences


def assert_apart(consequences, bugs):
    """Each bug has a cause of its own, and there is no other."""
    own = [
        [place for place, it in enumerate(consequences) if MUTANTS[bug].breaks in it.rules]
        for bug in bugs
    ]
    assert sorted(own) == [[place] for place in range(len(consequences))]
