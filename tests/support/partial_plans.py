"""Lets ``conform`` run a part of its plan, and pass although that part exercises little."""

from dataclasses import replace

from model_check.cli.main import run
from model_check.plan.adapter.declared import DeclaredSubject
from model_check.plan.search import LastingFaultRuns
from model_check.plan.subject import Subject
from model_check.plan.verdict import PlanResult


def use_only(monkeypatch, choose):
    """Replace each plan with the searches that ``choose`` returns for it."""
    plan = Subject.plan
    monkeypatch.setattr(Subject, "plan", lambda subject, depth: (*choose(plan(subject, depth)),))
    monkeypatch.setattr(PlanResult, "_without_effect", lambda _: ())
    monkeypatch.setattr(DeclaredSubject, "report_adequacy", Subject.report_adequacy)
    monkeypatch.setattr("model_check.plan.execution.missed_situations", lambda *_: ())


def exit_codes_of_timed_searches(monkeypatch, *arguments, seeds=5):
    """Return the exit codes on some seeds of the lasting faults of ``quick``, and of a few random
    runs for the timer rules."""

    def timed(plan):
        first = next(search for search in plan if search.name.startswith("random"))
        return replace(first, steps=1000), *(
            search for search in plan if isinstance(search, LastingFaultRuns)
        )

    use_only(monkeypatch, timed)
    conform = "conform", "--depth=quick", "--workers=1"
    return {run([*conform, f"--seed={seed}", *arguments]) for seed in range(seeds)}
