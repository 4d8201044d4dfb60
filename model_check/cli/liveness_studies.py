"""Three further commands on liveness.

``liveness known`` checks that the known failures and their cures have their expected results.
``mutants liveness`` checks that each bug which costs only liveness is caught. ``liveness
dead-ends`` searches for a state from which no commit is possible any more.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import click

from model_check.cli.answers import give_answer
from model_check.cli.liveness import mutant_option
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import answer_html_option, id_option, json_option, with_ids
from model_check.cli.options.groups import option_field, parameter_field, pass_options
from model_check.cli.options.settings import NETWORK, completed_setup, settings_field
from model_check.cli.options.values import CountOption
from model_check.cli.spreading import Spreading
from model_check.cli.status_line import live_status
from model_check.kernel.explore import Budget
from model_check.kernel.graphs.graph import MAX_EDGES
from model_check.liveness.dead_ends import find_dead_ends
from model_check.liveness.known import KNOWN_CASES
from model_check.liveness.mutants import (
    LIVENESS_BUGS,
    LivenessBug,
    LivenessBugRun,
    run_liveness_bug,
)
from model_check.liveness.report import (
    LivenessBugsReport,
    bug_part,
    dead_ends_report,
    known_report,
    step_bug_part,
)
from model_check.liveness.servers import ELECTION_FEATURES
from model_check.liveness.step_bugs import STEP_BUGS, StepBug, run_step_bug
from model_check.liveness.study_answers import (
    dead_ends_answer,
    known_answer,
    liveness_mutants_answer,
)
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.support.deadline import Deadline, enforced


@click.command("liveness known")
@id_option
@max_seconds_option
@pass_options(Spreading)
@json_option
@answer_html_option
def known_command(
    spreading: Spreading,
    /,
    *,
    ids: tuple[str, ...],
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Reproduce the known failures of liveness, and their cures. With --id, show the lassos.

    Exit codes: 0 every result is the known one; 1 one differs; 2 usage; 4 inconclusive.
    """
    chosen = with_ids(ids, KNOWN_CASES, "case", "liveness known")
    deadline = deadline_of(max_seconds)
    cells = list(
        spreading.search_each(chosen, "{.id}", lambda case, budget, _: case.check(budget), deadline)
    )
    found = list(zip(chosen, cells, strict=False))
    answer = known_answer(found, deadline.ended, shows_runs=bool(ids))
    return give_answer(
        answer, known_report(found, deadline.ended), json_path=json_path, html_path=html_path
    )


@click.command("mutants liveness")
@id_option
@max_seconds_option
@pass_options(Spreading)
@json_option
@answer_html_option
def liveness_mutants_command(
    spreading: Spreading,
    /,
    *,
    ids: tuple[str, ...],
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Check the mutants that keep safety and cost liveness. With --id, show the runs.

    A mutant is killed by a fair cycle where the unchanged core has none, or else by a single step
    that breaks a rule or a progress property.

    Exit codes: 0 each is killed; 1 one survived; 2 usage; 4 inconclusive.
    """
    known: dict[str, LivenessBug | StepBug] = {**LIVENESS_BUGS, **STEP_BUGS}
    chosen = with_ids(ids, known, "mutant", "mutants liveness")
    deadline = deadline_of(max_seconds)
    runs = run_liveness_bugs(
        [each for each in chosen if isinstance(each, LivenessBug)], spreading, deadline
    )
    step_bugs = [each for each in chosen if isinstance(each, StepBug)]
    by_step = [
        *spreading.search_each(
            step_bugs, "{.id}", lambda bug, budget, _: run_step_bug(bug, budget), deadline
        )
    ]
    report = LivenessBugsReport(
        stopped_by=deadline.ended,
        mutants=[*map(bug_part, runs)],
        by_step=[*map(step_bug_part, by_step)],
    )
    answer = liveness_mutants_answer(runs, by_step, deadline.ended, shows_runs=bool(ids))
    return give_answer(answer, report, json_path=json_path, html_path=html_path)


def run_liveness_bugs(
    bugs: Sequence[LivenessBug], spreading: Spreading, deadline: Deadline
) -> list[LivenessBugRun]:
    """Check each mutant in turn, until the deadline."""
    return [
        *spreading.search_each(
            bugs, "{.id}", lambda bug, budget, _: run_liveness_bug(bug, budget), deadline
        )
    ]


@dataclass(frozen=True, kw_only=True)
class _DeadEndOptions:
    mutant: str | None = parameter_field(mutant_option)
    bounds: Bounds = settings_field(
        Bounds(servers=2, max_term=2, max_log=2, values=1),
        *("servers", "max_term", "max_log", "values", "restarts", *ELECTION_FEATURES),
        *("membership", "effective", "voters", "configurations"),
    )
    setup: Setup = settings_field(Setup(bounds=Bounds()), *NETWORK)
    max_edges: int = option_field(
        "--max-edges",
        type=CountOption(1),
        default=MAX_EDGES,
        help="Stop when this many edges are stored.",
    )


@click.command("liveness dead-ends")
@pass_options(_DeadEndOptions)
@max_seconds_option
@json_option
@answer_html_option
def dead_ends_command(
    options: _DeadEndOptions,
    /,
    *,
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Is a commit always still possible? Assumes no timing and no fairness.

    Explores as raft-ref check does, stores the edges, and searches backwards from the commits. Only
    states whose terms and logs are all below the bounds are judged.

    Exit codes: 0 it holds; 1 there is a dead end; 2 usage; 4 inconclusive.
    """
    setup = completed_setup(options.setup, options.bounds, mutant=options.mutant)
    deadline = deadline_of(max_seconds)
    with live_status("exploring"), enforced(deadline):
        found = find_dead_ends(setup, Budget(deadline=deadline), options.max_edges)
    return give_answer(
        dead_ends_answer(found), dead_ends_report(found), json_path=json_path, html_path=html_path
    )
