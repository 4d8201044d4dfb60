"""``raft-ref prove core`` and ``raft-ref prove paths``, and the options that ``prove`` shares.

Both interpret the core's Python source symbolically. ``prove core`` has a solver show that every
step obeys the rules. ``prove paths`` checks the interpreter: for each path through the source it
finds a *witness*, a concrete input on which the real code must take that path and give the same
result. Witnesses can be written as test vectors.
"""

from functools import partial
from pathlib import Path
from typing import Literal

import click

from model_check.cli.answers import give_answer
from model_check.cli.github import github_option
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import answer_html_option, jobs_option, json_option
from model_check.cli.options.usage import as_usage_error
from model_check.cli.output_files import OutputFile, save
from model_check.cli.prove_additions import (
    prove_with_additions,
    refuse_for_variant,
    require_provable,
    require_stated_scope,
)
from model_check.cli.prove_variant import prove_variant, refutation, verdict_of
from model_check.cli.status_line import live_status
from model_check.cli.verbose import verbose_option
from model_check.conform.proving.check import ProofOptions
from model_check.conform.proving.outcome import DEFAULT_SIZES
from model_check.output.files.kinds import VECTORS
from model_check.proof.core.answer import core_answer
from model_check.proof.core.path_questions import (
    all_paths,
    questions_for,
    side_questions,
    staged_questions,
)
from model_check.proof.core.paths import CasePaths, large_style, paths_of, small_style
from model_check.proof.core.paths_answer import paths_answer
from model_check.proof.core.prove import in_order, prove_core
from model_check.proof.core.report import ProveCoreReport, core_part, paths_report
from model_check.proof.core.result import CoreProof
from model_check.proof.core.scope import (
    CHANGE_FEATURES,
    PATH_FEATURES,
    PROVED_FEATURES,
    without_changes,
)
from model_check.proof.core.scripts import pytest_text
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.vectors import has_effect, vector_text
from model_check.proof.solvers import SOLVER_NAMES, SolverName, missing
from model_check.proof.variants.additions import added_classes, knows_only_figure_2
from model_check.support.deadline import Deadline
from raft_ref.features import FEATURES
from raft_ref.support.installation import how_to_add

type SolverChoice = Literal["both"] | SolverName

MOST_SERVERS = 9

solver_option = click.option(
    "--solver",
    type=click.Choice([*SOLVER_NAMES, "both"]),
    default="z3",
    help="The solver that must prove each obligation; both: each of the two.",
)
seed_option = click.option(
    "--seed",
    type=click.IntRange(0),
    default=0,
    help="Random seed of the first attempt at each obligation; each further one takes the next.",
)
mutant_option = click.option(
    "--mutant",
    metavar="ID|FILE.py:FUNCTION",
    help="Prove the core with a bug of raft-ref mutants list, or with a function of your own in "
    "place of the core's function of that name. Commas separate several functions.",
)
core_option = click.option(
    "--core",
    metavar="MODULE:FUNCTION",
    help="Prove a core of your own instead: a function with the signature of raft_ref.step. The "
    "module may be in the current directory.",
)
fixed_members_option = click.option(
    "--fixed-members",
    "is_fixed",
    is_flag=True,
    help="Leave out the features by which members change, which take most of the time.",
)


def parse_sizes(_context: object, _option: object, text: str | None) -> tuple[int, ...]:
    """Return the sizes of cluster that ``--servers`` lists, the smallest first."""
    words = [] if text is None else [word.strip() for word in text.split(",")]
    if not {*words} <= {str(size) for size in range(1, MOST_SERVERS + 1)}:
        raise click.BadParameter(
            f"{text!r} is not a list of sizes from 1 to {MOST_SERVERS}, such as 3,4,5"
        )
    return tuple(sorted({*map(int, words)}))


def _chosen_features(
    features: tuple[str, ...], every: tuple[str, ...], *, is_fixed: bool
) -> frozenset[str]:
    """Return the ``features`` of ``--feature``, by default ``every``. Refuse contradictions."""
    if is_fixed and (named := [name for name in features if name in CHANGE_FEATURES]):
        raise click.UsageError(f"--fixed-members turns {named[0]} off: leave it out, or that")
    for name in (each for each in features if not FEATURES[each].is_supported_by(features)):
        needs = FEATURES[name].needs
        raise click.UsageError(f"{name} needs {' or '.join(needs)}: add --feature {needs[0]}")
    chosen = frozenset(features or every)
    return without_changes(chosen) if is_fixed else chosen


def subject_of(mutant: str | None, core: str | None) -> ProofSubject:
    """The code that ``--mutant`` and ``--core`` name.

    Raises:
        click.UsageError: if it cannot be loaded, or is a variant that no proof takes.
    """
    subject = ProofSubject(mutant, core)
    with as_usage_error(), subject.in_force():
        pass  # the context has loaded it
    with as_usage_error():
        require_provable(subject)
    return subject


def solvers_of(choice: SolverChoice) -> tuple[SolverName, ...]:
    """The solvers that ``--solver`` names."""
    return SOLVER_NAMES if choice == "both" else (choice,)


def require_installed(solvers: tuple[SolverName, ...]) -> None:
    """Refuse to go on if some of these solvers are absent.

    Raises:
        click.ClickException: naming them, and how to install them.
    """
    if absent := missing(solvers):
        raise click.ClickException(f"{' and '.join(absent)} not installed: {how_to_add('proof')}")


def core_proof(
    subject: ProofSubject,
    features: frozenset[str],
    solvers: tuple[SolverName, ...],
    jobs: int,
    deadline: Deadline,
    seed: int,
    *,
    is_asynchronous: bool,
    may_narrow: bool = False,
) -> CoreProof:
    """The proof of the core, with its progress shown."""
    with live_status("interpreting the core") as update:
        return prove_core(
            subject,
            features,
            solvers,
            is_asynchronous=is_asynchronous,
            may_narrow=may_narrow,
            jobs=jobs,
            deadline=deadline,
            seed=seed,
            on_progress=lambda done, of: update(f"{done} of {of} cases of the core settled"),
        )


@click.command("core")
@mutant_option
@core_option
@click.option(
    "--feature",
    "features",
    type=click.Choice(PROVED_FEATURES),
    multiple=True,
    help="Prove it with this feature on or off, and with all that are not named off; may be given "
    "several times. By default, all of these.",
)
@click.option(
    "--figure-2",
    "is_plain",
    is_flag=True,
    help="Prove it with all features off. That is the default for a --core that names none.",
)
@fixed_members_option
@click.option(
    "--disk",
    type=click.Choice(["sync", "async"]),
    help="async: prove it also with the asynchronous disk of raft_ref.disk. That is the default "
    "without --figure-2 and --feature, and for a mutant of the disk.",
)
@click.option(
    "--servers",
    "sizes",
    metavar="N,...",
    callback=parse_sizes,
    help="For a variant with fields, messages or timers of its own: the sizes of cluster to prove; "
    f"by default {','.join(map(str, DEFAULT_SIZES))}. Any other core is proved for all sizes.",
)
@click.option(
    "--show",
    type=click.Choice(["text", "pytest"]),
    default="text",
    help="How to show a violation; pytest: as a test that fails until it is repaired.",
)
@solver_option
@jobs_option("How many cases are proved at once.")
@max_seconds_option
@seed_option
@verbose_option
@github_option
@json_option
@answer_html_option
def core_command(
    *,
    mutant: str | None,
    core: str | None,
    features: tuple[str, ...],
    is_plain: bool,
    is_fixed: bool,
    disk: str | None,
    sizes: tuple[int, ...],
    show: str,
    solver: SolverChoice,
    jobs: int,
    max_seconds: float | None,
    seed: int,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Prove that the source of the core obeys the rules of safety, without bounds.

    The Python source is interpreted for any number of servers, any state and any event. If a goal
    fails, a new server is led to the state that the solver has found, by the real step and under
    the real monitor. A variant's own rules must also imply Figure 3. Needs raft-ref[proof].

    Exit codes: 0 proved; 1 violated: a run breaks a rule, or raises an exception; 2 usage;
    4 inconclusive: neither, or the source has a construct that the prover cannot read.
    """
    if is_plain and features:
        raise click.UsageError("--figure-2 turns all features off: leave it out, or --feature")
    subject = subject_of(mutant, core)
    require_stated_scope(subject, sizes, {"--feature": features, "--disk async": disk == "async"})
    is_plain |= bool(subject.stated) and not features  # as in raft-ref prove
    chosen = _chosen_features(features, () if is_plain else PROVED_FEATURES, is_fixed=is_fixed)
    solvers = solvers_of(solver)
    require_installed(solvers)
    deadline = deadline_of(max_seconds)
    if additions := added_classes(subject):
        beyond = {"--feature": features, "--disk async": disk == "async"}
        beyond |= {"--show pytest": show == "pytest", f"--solver {solver}": solver != "z3"}
        refuse_for_variant(additions, beyond)
        options = ProofOptions(sizes=sizes, workers=jobs, seed=seed)
        return prove_with_additions(subject, additions, options, deadline, json_path, html_path)
    if not features and knows_only_figure_2(subject):
        chosen, is_plain = frozenset(), True
    is_async = disk == "async" if disk else subject.is_of_disk or not (is_plain or features)
    if refuted := refutation(subject, subject.stated.sizes, deadline, seed):
        untried = core_part(CoreProof(subject, chosen, solvers, obstacle=refuted.headline))
        report = ProveCoreReport(
            verdict=verdict_of(refuted), solvers=solvers, seed=seed, core=untried
        )
        return give_answer(refuted, report, json_path=json_path, html_path=html_path)
    proof = core_proof(subject, chosen, solvers, jobs, deadline, seed, is_asynchronous=is_async)
    answer, verdict = core_answer(proof), proof.verdict
    # That code obeys a rule of its own says nothing, until that rule is proved safe.
    if verdict == "proved" and subject.stated.has_formulas:
        answer, whole = prove_variant(proof, jobs, deadline, seed)
        verdict = whole.verdict
    report = ProveCoreReport(verdict=verdict, solvers=solvers, seed=seed, core=core_part(proof))
    is_for_pytest = show == "pytest" and str(json_path) != "-"
    if is_for_pytest and proof.breach is not None:
        click.echo(pytest_text(proof, proof.breach))
    return give_answer(
        answer, report, json_path=json_path, html_path=html_path, to_stderr=is_for_pytest
    )


@click.command("paths")
@click.option(
    "--out",
    "path",
    type=OutputFile(VECTORS),
    help="Write two test vectors for each path into this file: one with small numbers, and one "
    "with large ones on the boundaries of its comparisons.",
)
@click.option(
    "--feature",
    "features",
    type=click.Choice(PATH_FEATURES),
    multiple=True,
    help="Include the paths with this feature on; may be given several times, and each multiplies "
    "their number. By default, those of Figure 2.",
)
@click.option(
    "--all-features",
    "is_of_all",
    is_flag=True,
    help="List the paths of Figure 2, and those with each of those features by itself. With all "
    "features together, list paths until each way at each branch, and each statement, has one.",
)
@fixed_members_option
@click.option(
    "--disk",
    type=click.Choice(["sync", "async"]),
    help="async: include the paths of raft_ref.disk, which give no test vectors. That is the "
    "default with --all-features.",
)
@jobs_option("How many cases are searched at once.")
@max_seconds_option
@json_option
@answer_html_option
def paths_command(
    *,
    path: Path | None,
    features: tuple[str, ...],
    is_of_all: bool,
    is_fixed: bool,
    disk: str | None,
    jobs: int,
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Find a witness for every path through the source of the core, and write test vectors.

    A witness is a configuration, a state and an event with which the real step takes the path, and
    gives the result that the prover's interpreter gives. So no path is proved from a contradiction.
    Witnesses have few servers and entries; the verdict says if larger inputs may take other paths.

    Exit codes: 0 every path has one; 1 Python and the interpreter disagree; 2 usage;
    4 inconclusive: some path may have none.
    """
    if is_of_all and features:
        raise click.UsageError("--all-features includes each feature: leave it out, or --feature")
    chosen = _chosen_features(features, PATH_FEATURES if is_of_all else (), is_fixed=is_fixed)
    require_installed(("z3",))
    cases = [
        *(questions_for(chosen) if is_of_all else all_paths(chosen)),
        *side_questions(chosen, is_asynchronous=disk == "async" if disk else is_of_all),
        *(each for each in staged_questions(chosen) if path and has_effect(each.case)),
    ]
    deadline = deadline_of(max_seconds)
    styles = (small_style, large_style) if path else ()
    found: list[CasePaths] = []
    with (
        deadline.interruptible(),
        live_status("interpreting the core") as update,
        deadline.phase("listing paths"),
    ):
        answers = in_order(partial(paths_of, styles=styles), cases, jobs, deadline)
        for number, each in enumerate(answers, start=1):
            found += [each] if each else []
            update(f"{number} of {len(cases)} cases")
    report = paths_report(found, chosen, deadline.ended)
    if path is not None and deadline.ended is None:
        save(path, VECTORS, vector_text(found))
    return give_answer(paths_answer(report), report, json_path=json_path, html_path=html_path)
