"""``raft-ref prove``: the unbounded proof, and ``prove satisfiable``, its sanity check.

`prove_command` proves two parts: that the core's source obeys the rules (`prove_core`), and that
the rules imply the properties. For the second, a *theory* (the invariants and rules that are kept)
yields *obligations*, formulas for a solver to prove. The *extended* theory adds asynchronous disks
and membership changes.

If the second part fails, `model_check.proof.failure` finds out why.
"""

from pathlib import Path

import click
from msgspec.structs import replace

from model_check.cli.answers import give_answer
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import answer_html_option, jobs_option, json_option, only_known
from model_check.cli.options.usage import given, refuse
from model_check.cli.prove_adapter import ProveGroup, adapter_command
from model_check.cli.prove_additions import prove_with_additions, refuse_for_variant
from model_check.cli.prove_core import (
    SolverChoice,
    core_command,
    core_option,
    core_proof,
    mutant_option,
    paths_command,
    require_installed,
    seed_option,
    solver_option,
    solvers_of,
    subject_of,
)
from model_check.cli.prove_progress import progress_command
from model_check.cli.prove_variant import prove_variant, refutation, verdict_of, with_consequence
from model_check.cli.status_line import live_status
from model_check.cli.subcommands import subcommand_follows
from model_check.cli.verbose import verbose_option
from model_check.conform.proving.check import ProofOptions
from model_check.output.answer import Answer
from model_check.proof.answer import proof_answer, satisfiable_answer, theorem_answer
from model_check.proof.core.scope import FIXED_FEATURES, PROVED_FEATURES
from model_check.proof.core.subject import ProofSubject
from model_check.proof.execution import EXECUTION, SERVERS
from model_check.proof.extended_replay import ExtendedReplay, TakenAction
from model_check.proof.extended_run import sample_run
from model_check.proof.failure import prove_or_explain
from model_check.proof.finite_models import is_possible
from model_check.proof.progress.answer import progress_summary
from model_check.proof.progress.prove import prove_progress
from model_check.proof.progress.report import progress_part
from model_check.proof.prove import ProofResult
from model_check.proof.replay import StepResult, replay
from model_check.proof.report import ProveReport, prove_report, satisfiable_report
from model_check.proof.solvers import SolverName
from model_check.proof.variants.additions import added_classes, knows_only_figure_2
from model_check.rules.necessity import OF_SEVERAL_SERVERS
from model_check.support.deadline import Deadline, enforced
from spec.proof.actions import ACTIONS
from spec.proof.extended.guards import ADDED_GUARDS
from spec.proof.extended.invariants import EXTENDED_INVARIANTS
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.guards import DERIVED, GUARDS, WITHOUT_GUARD
from spec.proof.induction import PROPERTY_LAYERS
from spec.proof.invariants import INVARIANTS
from spec.proof.obligations import Theory
from spec.rules import RULES_BY_ID

_INVARIANT_NAMES = sorted(
    {each.name for each in INVARIANTS} | {it.name for it in EXTENDED_INVARIANTS}
)


def _only_assumed(context: object, option: object, names: tuple[str, ...]) -> tuple[str, ...]:
    """Refuse to leave out a rule that is never assumed: "proved" would make it look redundant."""
    only_known("rule", RULES_BY_ID, "see raft-ref rules")(context, option, names)
    for name in names:
        if name in WITHOUT_GUARD:
            raise click.BadParameter(
                f"{name} is never assumed, since {WITHOUT_GUARD[name]}. To see whether it is "
                f"needed, run raft-ref rules necessary --id {name}"
            )
        if name not in GUARDS and name not in ADDED_GUARDS:
            raise click.BadParameter(f"{name} is never assumed, since it serves only liveness")
    return names


@click.group(
    "prove",
    cls=ProveGroup,
    invoke_without_command=True,
    subcommand_metavar="[COMMAND | -- ADAPTER...]",
)
@click.option(
    "--property",
    "properties",
    type=click.Choice(list(PROPERTY_LAYERS)),
    multiple=True,
    help="Prove only this property, and what it rests on; may be given several times. By default, "
    "all properties.",
)
@solver_option
@jobs_option("How many solvers run at once.")
@max_seconds_option
@seed_option
@click.option(
    "--without",
    "rules",
    multiple=True,
    callback=_only_assumed,
    metavar="RULE",
    help="Do not assume that servers obey this rule; may be given several times. By default, only "
    "the properties of several servers are then proved. The proof ends at the first step "
    "that breaks an invariant, and shows it.",
)
@click.option(
    "--without-invariant",
    "invariants",
    multiple=True,
    callback=only_known("invariant", _INVARIANT_NAMES, ", ".join(_INVARIANT_NAMES)),
    metavar="NAME",
    help="Leave out this invariant; may be given several times. The proof ends at the first step "
    "that breaks another invariant, and shows it.",
)
@click.option(
    "--extended/--no-extended",
    default=None,
    help="Whether to prove the core and the rules also for asynchronous disks and membership "
    "changes. By default yes, unless all that is left out belongs to the proof without these.",
)
@click.option(
    "--rules-only",
    is_flag=True,
    help="Prove only the rules, and not that the core obeys them. So do --property, --without and "
    "--without-invariant, unless --mutant or --core is given.",
)
@mutant_option
@core_option
@verbose_option
@json_option
@answer_html_option
@click.pass_context
def prove_command(
    context: click.Context,
    *,
    properties: tuple[str, ...],
    solver: SolverChoice,
    jobs: int,
    max_seconds: float | None,
    seed: int,
    rules: tuple[str, ...],
    invariants: tuple[str, ...],
    extended: bool | None,
    rules_only: bool,
    mutant: str | None,
    core: str | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Prove that your Raft in Python, or the core, keeps Raft's properties.

    With -- python adapter.py, or in a project with a Python adapter, this is raft-ref prove
    adapter, which proves your Raft and has options of its own. In such a project, --rules-only
    still proves the rules, and --extended the core with them.

    Otherwise it proves the core's source, for any number of servers and terms, and any log length.
    First, every step of the core obeys the rules (raft-ref prove core). Second, invariants hold
    initially, every step that obeys the rules preserves them, and they imply the properties. Both
    parts hold for asynchronous disks, too, and for changes of members that take effect on append
    or on apply. A row gives the result of raft-ref prove progress, which does not affect the exit
    code. Needs raft-ref[proof].

    Exit codes: 0 proved: every obligation is; 1 violated: a run of the core breaks a rule; 2 usage;
    4 inconclusive: some obligation was not proved, which does not mean that it is wrong.
    """
    if subcommand_follows(context):
        return 0
    solvers = solvers_of(solver)
    require_installed(solvers)
    if rules_only and (mutant or core):
        raise click.UsageError("--rules-only proves no code: leave it out, or --mutant and --core")
    subject = subject_of(mutant, core)
    additions = added_classes(subject)
    if subject.stated and not additions:
        refuse(
            given("properties", "rules", "invariants", "extended"), "is not for a variant's rules"
        )
    chosen = properties or usual_properties(rules)
    theory = _theory(rules, invariants)
    is_plain = not extended and knows_only_figure_2(subject)
    extended = False if is_plain and not (rules or invariants) else extended
    extended_theory = _extended_theory(rules, invariants, is_wanted=extended)
    deadline = deadline_of(max_seconds)
    if additions:
        beyond = {"--property": properties, "--without": rules, "--without-invariant": invariants}
        refuse_for_variant(
            additions, {**beyond, "--extended": extended, f"--solver {solver}": solver != "z3"}
        )
        options = ProofOptions(workers=jobs, seed=seed)
        return prove_with_additions(subject, additions, options, deadline, json_path, html_path)
    if result := _of_variant(subject, chosen, solvers, jobs, deadline, seed):
        return give_answer(*result, json_path=json_path, html_path=html_path)
    of_core = None
    if mutant or core or not (rules_only or properties or rules or invariants):
        features = frozenset(PROVED_FEATURES if extended_theory else FIXED_FEATURES)
        features = frozenset() if is_plain else features
        scope = {"is_asynchronous": bool(extended_theory), "may_narrow": not extended}
        of_core = core_proof(subject, features, solvers, jobs, deadline, seed, **scope)
    proof = ProofResult((), 0, 0)
    failure = None
    if of_core is None or (of_core.verdict != "violated" and deadline.ended is None):
        with live_status("examining the obligations") as update:
            proof, failure = prove_or_explain(
                (theory, extended_theory) if extended_theory else (theory,),
                chosen,
                solvers,
                jobs,
                deadline,
                seed,
                on_progress=lambda done, of: update(f"{done} of {of} obligations settled"),
            )
    refuted = failure.obligation.name if failure and failure.example else None
    report = prove_report(proof, chosen, theory, solvers, seed, extended_theory, of_core, refuted)
    answer = proof_answer(proof, chosen, theory, extended_theory, failure, deadline.ended)
    if of_core is not None:
        safety = of_core
        summary = ""
        # It comes last, so that it takes nothing of the budget for safety.
        if safety.verdict != "violated" and deadline.ended is None:
            progress = prove_progress(subject, solvers, lambda _: safety, deadline, seed)
            report = replace(report, progress=progress_part(progress))
            summary = progress_summary(progress)
        answer = theorem_answer(safety, proof, answer, summary)
        answer = with_consequence(answer, safety, deadline)
    return give_answer(answer, report, json_path=json_path, html_path=html_path)


def _of_variant(
    subject: ProofSubject,
    properties: tuple[str, ...],
    solvers: tuple[SolverName, ...],
    jobs: int,
    deadline: Deadline,
    seed: int,
) -> tuple[Answer, ProveReport] | None:
    """The result for a variant that a small search refutes, or that states rules or sizes."""
    if refuted := refutation(subject, subject.stated.sizes, deadline, seed):
        untried = prove_report(ProofResult((), 0, 0), properties, Theory(), solvers, seed)
        return refuted, replace(untried, verdict=verdict_of(refuted))
    if not subject.stated:
        return None
    core = core_proof(subject, frozenset(), solvers, jobs, deadline, seed, is_asynchronous=False)
    return prove_variant(core, jobs, deadline, seed)


prove_command.add_command(adapter_command)
prove_command.add_command(core_command)
prove_command.add_command(progress_command)
prove_command.add_command(paths_command)


@prove_command.command("satisfiable")
@max_seconds_option
@json_option
@answer_html_option
def satisfiable_command(
    *, max_seconds: float | None, json_path: Path | None, html_path: Path | None
) -> int:
    """Show that the hypotheses of the proof do not contradict each other.

    Is each action possible in a small world in which all invariants hold? Does everything hold
    along a run with a commit in a second term, a snapshot and a read? And along a run of the core
    with asynchronous disks and membership changes, which takes every action of the extended proof?

    Exit codes: 0 it does; 2 usage; 4 inconclusive: something was not found to be possible.
    """
    require_installed(("z3",))
    deadline = deadline_of(max_seconds)
    actions: dict[str, bool] = {}
    run: list[StepResult] = []
    extended_runs: dict[str, list[TakenAction]] = {}
    with deadline.interruptible(), live_status("evaluating the hypotheses"), enforced(deadline):
        for action in ACTIONS:
            deadline.check()
            actions[action.name] = is_possible(action)
        for when in ("append", "apply"):
            extended_runs[when] = []
            steps = sample_run(on_apply=when == "apply")
            for _ in ExtendedReplay(steps, SERVERS, taken=extended_runs[when]).run():
                deadline.check()
        for step in replay(EXECUTION):
            run.append(step)
            deadline.check()
    extended = [action for taken in extended_runs.values() for action in taken]
    report = satisfiable_report(actions, run, deadline.ended, extended)
    return give_answer(
        satisfiable_answer(report, run, extended_runs),
        report,
        json_path=json_path,
        html_path=html_path,
    )


def usual_properties(rules: tuple[str, ...]) -> tuple[str, ...]:
    """Return the properties to prove without ``--property``: all, unless ``rules`` are left out.
    Then only the properties of several servers, and `CommitStability` if its rule is left out."""
    if not rules:
        return tuple(PROPERTY_LAYERS)
    follows = ("CommitStability",) if DERIVED in rules else ()
    return (*OF_SEVERAL_SERVERS, *follows)


def _theory(rules: tuple[str, ...], invariants: tuple[str, ...]) -> Theory:
    kept = tuple(each for each in INVARIANTS if each.name not in invariants)
    return Theory(kept, frozenset(rules))


def _extended_theory(
    rules: tuple[str, ...], invariants: tuple[str, ...], *, is_wanted: bool | None
) -> ExtendedTheory | None:
    """The proof with asynchronous disks and membership changes, if it is to be carried out.

    Raises:
        click.UsageError: if ``--no-extended`` is given with a rule or invariant of that proof.
    """
    basic = {*GUARDS, *(each.name for each in INVARIANTS)}
    extended_only = [name for name in (*rules, *invariants) if name not in basic]
    if extended_only and is_wanted is False:
        raise click.UsageError(
            f"only the extended proof has {extended_only[0]}: leave out --no-extended"
        )
    if not (extended_only or is_wanted or (is_wanted is None and not rules and not invariants)):
        return None
    kept = tuple(each for each in EXTENDED_INVARIANTS if each.name not in invariants)
    return ExtendedTheory(kept, frozenset(rules))
