"""Writes the HTML pages about Raft's rules, their proof, and the catalogue of planted bugs.

A *mutant* is raft-ref's own Raft with one such bug, and its page shows the run that the model
checker has found against it. `write_mutants` shows the results of searches that have just run, and
`write_rules` the rules.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from jinja2 import Environment

from model_check.explain.bounds import describe_bounds
from model_check.explain.statements import STATEMENTS, describe_exercised
from model_check.liveness.step_bugs import STEP_BUGS
from model_check.output.answer import Answer
from model_check.pages.diagram import diagram
from model_check.pages.environment import environment, write_page
from model_check.pages.proof import proof_drawing
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.monitored import core_steps
from model_check.raft.mutant_run import MutantRun, MutantVerdict
from model_check.raft.mutants.catalogue import breaking
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.runs.replays import FIXED_RUNS
from model_check.rules.necessity import NECESSITY
from model_check.rules.tables import describe_need
from spec.monitor.run import rule_violations
from spec.proof.guards import WITHOUT_GUARD
from spec.properties import ALL_PROPERTIES


@dataclass(frozen=True, slots=True)
class MutantPage:
    """The result that the page of a mutant shows."""

    mutant: Mutant
    verdict: MutantVerdict
    run: RaftReplay | None
    is_shortest: bool
    is_auxiliary: bool
    """Whether it violates auxiliary properties, and no others."""
    states: int | None = None
    """The size of the search, if there has just been one."""


def found_page(run: MutantRun) -> MutantPage:
    """Return the page's data for a search that has just run."""
    found = run.result.exploration
    counterexample = run.result.counterexample
    is_shortest = counterexample is not None and found.is_shortest
    return MutantPage(
        run.mutant, run.verdict, counterexample, is_shortest, bool(run.tripped), found.states
    )


def write_mutants(runs: Sequence[MutantRun], answer: Answer, directory: Path) -> None:
    """Write a page for each of ``runs``, and an index with the ``answer``, into ``directory``.

    The pages are self-contained, without network or scripts.

    Raises: OSError: if a file cannot be written.
    """
    write_mutant_pages(gallery_templates(directory), [*map(found_page, runs)], directory, answer)


def write_rules(directory: Path) -> None:
    """Write a page about all rules, and about the proof that they suffice, into ``directory``.

    It links to the pages of mutants that are there.

    Raises: OSError: if it cannot be written.
    """
    write_page(gallery_templates(directory), "rules", directory / "rules.html")


def gallery_templates(directory: Path, site: str | None = None) -> Environment:
    """The templates of the pages in ``directory``. ``site`` is the path from there to the site."""
    directory.mkdir(parents=True, exist_ok=True)
    pages = environment(site=site)
    pages.globals |= {
        "breaking": breaking,
        "describe_exercised": describe_exercised,
        "describe_need": describe_need,
        "diagram": diagram,
        "has_page": lambda mutant: (directory / f"{mutant}.html").is_file(),
        "necessity": NECESSITY,
        "proof_drawing": proof_drawing,
        "properties": ALL_PROPERTIES,
        "statements": STATEMENTS,
        "step_bugs": STEP_BUGS,  # which have no lasso, and so no page
        "without_guard": WITHOUT_GUARD,
    }
    return pages


def write_mutant_pages(
    pages: Environment, results: Sequence[MutantPage], directory: Path, answer: Answer | None = None
) -> None:
    """Write the page of each result, and their index, with the ``answer`` of a command."""
    write_page(pages, "mutants", directory / "index.html", results=results, answer=answer)
    for number, result in enumerate(results):
        run = result.run
        breach = None
        if run is not None:
            checker = result.mutant.bounds.checker
            breach = next(rule_violations(run.initial, core_steps(run.moments), checker), None)
        write_page(
            pages,
            "mutant",
            directory / f"{result.mutant.id}.html",
            result=result,
            breach=breach,
            fix=FIXED_RUNS.get(result.mutant.id),
            bounds=describe_bounds(Setup(bounds=result.mutant.bounds)),
            previous=results[number - 1] if number else None,
            following=results[number + 1] if number + 1 < len(results) else None,
        )
