"""``raft-ref prove progress``: the proof that Figure 2's source elects a leader and commits."""

from pathlib import Path

import click

from model_check.cli.answers import give_answer
from model_check.cli.github import github_option
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import answer_html_option, jobs_option, json_option
from model_check.cli.prove_core import (
    SolverChoice,
    core_option,
    core_proof,
    mutant_option,
    require_installed,
    seed_option,
    solver_option,
    solvers_of,
    subject_of,
)
from model_check.cli.prove_variant import refutation, verdict_of
from model_check.cli.verbose import verbose_option
from model_check.proof.core.report import core_part
from model_check.proof.core.result import CoreProof
from model_check.proof.progress.answer import progress_answer
from model_check.proof.progress.prove import ProgressProof, prove_progress
from model_check.proof.progress.report import ProveProgressReport, progress_part
from model_check.proof.variants.additions import added_classes


@click.command("progress")
@mutant_option
@core_option
@solver_option
@jobs_option("How many cases of the proof of safety are proved at once.")
@max_seconds_option
@seed_option
@verbose_option
@github_option
@json_option
@answer_html_option
def progress_command(
    *,
    mutant: str | None,
    core: str | None,
    solver: SolverChoice,
    jobs: int,
    max_seconds: float | None,
    seed: int,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Prove that the source of Figure 2 makes progress, without bounds.

    From any reachable state, suppose that a majority stays up and connected, and that its timers
    stop competing. Then a leader is elected, its followers catch up, and a new command is committed
    and applied. The proof rests on that of safety, which it includes. Needs raft-ref[proof].

    Exit codes: 0 proved; 1 violated: a real run meets the assumptions and gets stuck; 2 usage;
    4 inconclusive: a lemma or safety is not proved, and no such run was found.
    """
    solvers = solvers_of(solver)
    subject = subject_of(mutant, core)
    if additions := added_classes(subject):
        raise click.UsageError(
            f"progress cannot be proved for a variant that adds {', '.join(additions)}. raft-ref "
            "prove proves its safety, and raft-ref check tests its progress"
        )
    if subject.stated:
        raise click.UsageError(
            "progress cannot be proved for a variant that states rules, invariants or servers. "
            "raft-ref prove proves its safety, and raft-ref check tests its progress"
        )
    require_installed(solvers)
    deadline = deadline_of(max_seconds)

    def prove_safety(features: frozenset[str]) -> CoreProof:
        return core_proof(subject, features, solvers, jobs, deadline, seed, is_asynchronous=False)

    if refuted := refutation(subject, (), deadline, seed):
        proof = ProgressProof(subject, solvers, obstacle=refuted.headline)
    else:
        proof = prove_progress(subject, solvers, prove_safety, deadline, seed)
    report = ProveProgressReport(
        verdict=verdict_of(refuted) if refuted else proof.verdict,
        solvers=solvers,
        seed=seed,
        progress=progress_part(proof),
        core=core_part(proof.safety) if proof.safety else None,
    )
    return give_answer(
        refuted or progress_answer(proof, deadline.ended),
        report,
        json_path=json_path,
        html_path=html_path,
    )
