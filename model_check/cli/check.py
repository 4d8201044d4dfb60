"""``raft-ref check``: explore a core of Raft, by default the reference core.

A *core* is a Raft that is a pure Python step function, and a *mutant* is the reference core with a
planted bug. An *exploration* is an exhaustive search within bounds.

`check_command` runs the *plan*, a fixed list of searches. Options that describe an exploration, or
the bounds of a catalogued mutant, add that exploration in front, where it can only fail the check.
Only ``--max-term`` narrows the check to the exploration, so no pass rests on a default of one term.
"""

from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path

import click

from model_check.adequacy import OF_SEARCH
from model_check.cli.answers import give_answer
from model_check.cli.check_replay import export_run
from model_check.cli.check_rules import doubt_about_rules
from model_check.cli.command import LongCommand
from model_check.cli.github import github_option
from model_check.cli.options.budget import BudgetOptions, deadline_of
from model_check.cli.options.checkpoints import CheckpointOptions
from model_check.cli.options.common import (
    html_option,
    json_option,
    refuse_to_share_stdout,
    show_option,
)
from model_check.cli.options.groups import (
    group_field,
    names_in,
    option_field,
    parameter_field,
    pass_options,
)
from model_check.cli.options.profile import PAPER_OR_HARMLESS, profile_option
from model_check.cli.options.search import BeamOptions, completed_means
from model_check.cli.options.settings import completed_setup, require_explorable, settings_field
from model_check.cli.options.untested import untested_option
from model_check.cli.options.usage import as_usage_error, given, refuse
from model_check.cli.output_files import OutputFile, save
from model_check.cli.plan import PLAN_OPTIONS, PlanOptions, plan_progress
from model_check.cli.status_line import STARTING, live_progress
from model_check.cli.verbose import verbose_option
from model_check.core_check.answer import check_answer, core_name
from model_check.core_check.graph import FORMATS, graph_file
from model_check.core_check.report import report
from model_check.explain.runs import Rendering
from model_check.kernel.explore import AsymmetryError, Budget, UnsoundReductionError
from model_check.kernel.means import Means
from model_check.kernel.option import options_of
from model_check.kernel.state_graph import GRAPH_LIMIT, GraphTooLarge
from model_check.output.files.kinds import GRAPH, SAVED_RUN
from model_check.output.rows import count
from model_check.plan.answer.core import core_plan_answer
from model_check.plan.checking import check_by_plan
from model_check.plan.core import CoreSubject
from model_check.plan.features import ALL_FEATURES, features_in
from model_check.plan.report import core_plan_report
from model_check.plan.watchdog import watchdog
from model_check.raft.additions import usual_size
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, Setup, check
from model_check.raft.fallbacks import check_with_fallbacks, core_fallbacks
from model_check.raft.mutant_run import means_of
from model_check.raft.mutants.catalogue import ALL_MUTANTS, breaking
from model_check.raft.own_core import CALLED, never_called
from model_check.raft.vacuity import exploration_adequacy
from model_check.stepped.schedules.writer import core_schedule_text
from model_check.support.deadline import enforced
from raft_ref.features import NEEDS
from spec.monitor.profiles import PAPER, Profile
from spec.rules import RULES_BY_ID

_EXPLORATION_PARAMETERS = (
    *(name for name in options_of(Bounds) if name != "servers"),
    *(name for name in options_of(Means) if name not in ("workers", "engine", "address")),
    *("search", "width", "max_states", "max_memory", "spill", "graph_path"),
    *names_in(CheckpointOptions),
)
"""The parameters that describe an exploration, and mean nothing to the plan's own searches."""
_PLAN_PARAMETERS = (*PLAN_OPTIONS, "features", "excluded")


def _apply_mutant_defaults(context: click.Context, _option: object, name: str | None) -> str | None:
    """Set the defaults of the bounds and the search to values that expose a catalogued mutant."""
    if name is not None and name in ALL_MUTANTS:
        mutant = ALL_MUTANTS[name]
        means = means_of(ALL_MUTANTS[name])
        bounds = {bound: getattr(mutant.bounds, bound) for bound in options_of(Bounds)}
        lists = {bound: value for bound, value in bounds.items() if isinstance(value, tuple)}
        context.default_map = {
            **bounds,
            **{bound: ",".join(map(str, value)) or None for bound, value in lists.items()},
            "properties": mutant.violable,
            "eager": means.eager,
            "workers": means.workers,
            "search": "bfs" if means.beam is None else "beam",
            **({} if means.beam is None else asdict(means.beam)),
            **(context.default_map or {}),  # the defaults of --resume win
        }
    return name


def _mutant_for_rule(context: click.Context, option: object, rule: str | None) -> str | None:
    """Return the first harmful mutant that breaks ``rule``, and apply its defaults."""
    if rule is None:
        return None
    if rule not in RULES_BY_ID:
        raise click.BadParameter(f"there is no rule {rule!r}: see raft-ref rules")
    bugs = [each for each in breaking(RULES_BY_ID[rule]) if ALL_MUTANTS[each].kind == "bug"]
    if not bugs or RULES_BY_ID[rule].serves_liveness:
        raise click.BadParameter(
            f"no harmful mutant breaks {rule} first: try raft-ref rules necessary --id {rule}"
        )
    return _apply_mutant_defaults(context, option, bugs[0])


def _graph_path(_context: object, _option: object, path: Path | None) -> Path | None:
    if path is not None and path.suffix not in FORMATS:
        raise click.BadParameter(f"{path} must end in {', '.join(FORMATS)}")
    return path


@dataclass(frozen=True, kw_only=True)
class CheckOptions:
    """The options of ``raft-ref check``."""

    core: str | None = option_field(
        "--core",
        metavar="MODULE:FUNCTION",
        help="Explore a core of your own instead: a function with the signature of raft_ref.step. "
        "The module may be in the current directory.",
    )
    mutant: str | None = option_field(
        "--mutant",
        callback=_apply_mutant_defaults,
        is_eager=True,  # before the options whose defaults it changes
        metavar="ID|FILE.py:FUNCTION",
        help="Check the core with a bug. An ID from raft-ref mutants list has bounds that show "
        "the bug quickly; they are explored first, unless the plan gets an option such as --depth. "
        "Your own FUNCTION replaces the core's function of that name; raft-ref rules names the "
        "function for each rule.",
    )
    without: str | None = option_field(
        "--without",
        callback=_mutant_for_rule,
        is_eager=True,
        metavar="RULE",
        help="Explore the core without a rule: short for --mutant with the first mutant that "
        "breaks it.",
    )
    """The mutant that stands for the rule."""
    space: Setup = settings_field(Setup(bounds=Bounds()))
    profile: Profile | None = parameter_field(profile_option(PAPER_OR_HARMLESS))
    bounds: Bounds = settings_field(Bounds())
    means: Means = settings_field(Means())
    beam: BeamOptions = group_field(BeamOptions)
    budget: BudgetOptions = group_field(BudgetOptions)
    checkpoints: CheckpointOptions = group_field(CheckpointOptions)
    plan: PlanOptions = group_field(PlanOptions)
    features: tuple[str, ...] = option_field(
        "--feature",
        type=click.Choice(sorted(ALL_FEATURES)),
        multiple=True,
        help="The core has this feature, and most guided runs of the plan use it; may be "
        "repeated. The reference core has all without this option, and with a function of yours "
        "all but async_disk.",
    )
    excluded: tuple[str, ...] = option_field(
        "--no-feature",
        type=click.Choice(sorted(ALL_FEATURES)),
        multiple=True,
        help="The plan never turns this feature on; may be repeated.",
    )
    allow_untested: frozenset[str] = parameter_field(untested_option(OF_SEARCH))
    show: Rendering = parameter_field(show_option)
    json_path: Path | None = parameter_field(json_option)
    html_path: Path | None = parameter_field(
        html_option(
            "the verdict, and a diagram of each counterexample with the command that replays it"
        )
    )
    schedule_path: Path | None = option_field(
        "--save-schedule",
        type=OutputFile(SAVED_RUN),
        help="Write the counterexample to this file, for raft-ref schedule.",
    )
    graph_path: Path | None = option_field(
        "--graph",
        type=OutputFile(GRAPH),
        callback=_graph_path,
        help=f"First write the state graph to this file, in the format of its suffix "
        f"({', '.join(FORMATS)}). Only for up to {GRAPH_LIMIT:,} states.",
    )

    def setup(self) -> Setup:
        """The system to explore.

        Raises:
            click.UsageError: if there is no such core or mutant, or both are given.
        """
        mutant = self.without or self.mutant
        setup = completed_setup(self.space, self.bounds, core=self.core, mutant=mutant)
        sizes = setup.additions.stated.sizes
        if not sizes or given("servers") or self.checkpoints.resume:
            return setup
        with as_usage_error():
            return replace(setup, bounds=replace(self.bounds, servers=usual_size(sizes)))


@click.command("check", cls=LongCommand)
@verbose_option
@github_option
@pass_options(CheckOptions)
def check_command(options: CheckOptions, /) -> int:
    """Check the reference core, by a fixed plan of searches or exhaustively within bounds.

    It runs a fixed plan of random runs and small explorations, with all features, properties and
    rules. It says passed only if the whole plan was done. With --max-term, it explores only within
    the bounds instead. Without it, other bounds add an exploration before the plan.

    An exploration tries every order of events and messages within its bounds, and checks every
    step. A counterexample is as short as possible, and is replayed on the core before it is
    shown. With --json it is written to a report, which raft-ref check replay takes.

    Exit codes: 0 all properties hold within the bounds, 1 one is violated, 2 usage error or a
    checkpoint that cannot be used, 4 inconclusive: stopped by a limit or by Ctrl-C, a main
    property was not tested, a feature or the function of --mutant was never used, or a rule that
    your variant replaces is not proved safe.
    """
    if options.without is not None:
        refuse(given("mutant", "core"), "does not go with --without")
    setup = options.setup()
    budget = options.budget.for_engine(options.means.engine)
    refuse_to_share_stdout(options.show, options.json_path)
    with watchdog():
        if _is_bounded(options):
            refuse(given(*_PLAN_PARAMETERS), "is for the plan, but --max-term leaves that out")
            if options.beam.search == "bfs":
                refuse(given("seed"), "needs --search beam, since --max-term leaves out the plan")
            return _conclude(_explore(options, setup, budget), options)
        subject = _subject(options, setup)
        if _explores_first(options, setup):
            refuse(given("junit_path", "fail_on"), "is for the plan alone: leave out the bounds")
            result = _explore(options, setup, budget)
            if result.exploration.verdict != "holds":
                return _conclude(result, options)
            click.echo(
                f"note: no violation in {count(result.exploration.states, 'state')} within the "
                "bounds; the plan follows, unless you give --max-term",
                err=True,
            )
        return _check_by_plan(options, subject)


def _is_bounded(options: CheckOptions) -> bool:
    """Return whether the user has limited the terms, now or in the search that is resumed."""
    return bool(given("max_term")) or options.checkpoints.resumes_whole_check


def _explores_first(options: CheckOptions, setup: Setup) -> bool:
    """Return whether an exploration precedes the plan."""
    if given(*_EXPLORATION_PARAMETERS) or (given("engine") and options.means.engine != "ray"):
        return True
    # A mutant's bounds are only a short way to its bug, and would ignore what the plan was asked.
    return setup.mutant in ALL_MUTANTS and not given(*_PLAN_PARAMETERS, "seed", "servers")


def _explore(options: CheckOptions, setup: Setup, budget: Budget) -> CheckResult:
    means = completed_means(options.means, options.beam, setup.bounds.servers)
    is_bounded = _is_bounded(options)
    checkpoints = options.checkpoints.for_engine(means.engine, is_preliminary=not is_bounded)
    means = replace(means, checkpoints=checkpoints)
    require_explorable(setup.properties if given("properties") else ())
    lacking = set(setup.properties) - set(setup.applicable_properties)
    if lacking and given("properties"):
        raise click.UsageError(
            f"{min(lacking)} is about a feature that is off: add --snapshots or --reads"
        )
    if not setup.rules and is_bounded:
        refuse(given("profile"), "is about the rules: add --rules")
    elif setup.rules and options.profile is not None:
        setup = replace(setup, profile=options.profile.name)
    if options.graph_path is not None:
        _write_graph(setup, options.graph_path, budget)
    CALLED.clear()
    fallbacks = core_fallbacks(setup.named_core, options.profile)
    with live_progress(STARTING) as on_progress, enforced(budget.deadline):
        try:
            return check_with_fallbacks(
                lambda each: check(each, budget, means, on_progress), setup, fallbacks
            )
        except AsymmetryError as error:
            raise click.UsageError(f"--symmetry is not possible: {error}") from None
        except UnsoundReductionError as error:
            raise click.UsageError(f"--eager is not possible: {error}") from None


def _conclude(result: CheckResult, options: CheckOptions) -> int:
    """Write all outputs for an exploration that ends the check, and return the exit code."""
    _downgrade_if_untested(result, options.allow_untested)
    if result.exploration.verdict == "holds":
        deadline = deadline_of(options.budget.max_seconds)
        if doubt := doubt_about_rules(result.setup, deadline):
            result.exploration.verdict = "inconclusive"
            result.exploration.notes.append(doubt)
    code = give_answer(
        check_answer(result),
        partial(report, result),
        json_path=options.json_path,
        html_path=options.html_path,
        to_stderr=options.show != "table",
    )
    if result.counterexample is not None:
        export_run(result.setup, result.counterexample, options.show)
    _save(result, options.schedule_path)
    return code


def _downgrade_if_untested(result: CheckResult, allowed: frozenset[str]) -> None:
    """Turn "holds" into "inconclusive" if the core never called the function of ``--mutant``, or a
    main property had no chance to fail."""
    name = result.setup.mutant
    found = result.exploration
    if name in (None, *ALL_MUTANTS, *CALLED):
        reason = exploration_adequacy(result.setup, found.reached, allowed=allowed).reason
    else:
        reason = never_called(name or "")
    if found.verdict == "holds" and reason:
        found.verdict = "inconclusive"
        found.notes.append(reason)


def _save(result: CheckResult, path: Path | None) -> None:
    """Write the counterexample as a schedule, if there is one."""
    if path is not None and result.counterexample is not None:
        save(path, SAVED_RUN, core_schedule_text(result.setup, result.counterexample))


def _subject(options: CheckOptions, setup: Setup) -> CoreSubject:
    """Return the core as the plan checks it, narrowed only by what the command line names."""
    declared = frozenset(options.features)
    excluded = frozenset(options.excluded)
    profile = options.profile or PAPER
    if both := declared & excluded:
        raise click.UsageError(f"--feature and --no-feature both name {min(both)}: choose one")
    if setup.mutant not in ALL_MUTANTS:  # a catalogued mutant brings its own features
        declared |= features_in(setup.bounds) - excluded
    unchecked = {*setup.property_names} - {*setup.properties} if given("properties") else set()
    if given("properties", "rules") and not setup.rules:
        unchecked |= RULES_BY_ID.keys()
    seed = options.beam.seed if given("seed") else 0  # not the default of a --mutant
    space = replace(setup, ignored=frozenset(unchecked))
    subject = CoreSubject(setup.core, setup.mutant, profile, declared, excluded, seed, space)
    subject.allow_untested = options.allow_untested
    if given("servers"):
        subject.limit_to((setup.bounds.servers,))
    profile.require(declared)
    if unusable := declared - subject.features:
        name = min(unusable)
        needed = " or ".join(NEEDS.get(name, ("a kind of membership change",)))
        raise click.UsageError(
            f"--feature {name} needs {needed}: add that, and check --no-feature and --profile"
        )
    return subject


def _check_by_plan(options: CheckOptions, subject: CoreSubject) -> int:
    deadline = deadline_of(options.budget.max_seconds)
    settings = options.plan.settings(options.means)
    result = check_by_plan(subject, settings, deadline, plan_progress(), limit=options.profile)
    if result.outcome == "passed":
        result = replace(result, doubt=doubt_about_rules(subject.space, deadline))
    code = give_answer(
        core_plan_answer(result, core_name(subject.core, subject.mutant)),
        partial(core_plan_report, result),
        json_path=options.json_path,
        html_path=options.html_path,
        junit_path=options.plan.junit_path,
        to_stderr=options.show != "table",
    )
    if result.findings:
        worst = result.findings[0].counterexample
        assert worst.counterexample is not None
        export_run(worst.setup, worst.counterexample, options.show)
        _save(worst, options.schedule_path)
    return code


def _write_graph(setup: Setup, path: Path, budget: Budget) -> None:
    """Write the state graph, or fail if it is too large."""
    budget, deadline = budget.begun()
    with enforced(deadline), deadline.phase("writing the state graph"):
        try:
            text, is_complete = graph_file(setup.system(), path.suffix, deadline)
        except GraphTooLarge as error:
            raise click.ClickException(f"{path} not written: {error} to write it") from None
    is_saved = save(path, GRAPH, text)
    if is_saved and not is_complete:
        click.echo(f"note: the graph in {path} ends at the depth of the first violation", err=True)
