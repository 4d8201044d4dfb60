"""``raft-ref conform``: check an implementation of Raft behind an adapter.

An *adapter* is the program through which the checker drives a user's Raft, the *target*.

`conform_command` turns its options into `CheckOptions`, lets `model_check.conform.check` run the
*plan* (the fixed list of searches), and writes the outcome.
"""

import os
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from secrets import token_hex
from tempfile import gettempdir

import click

from model_check.building.target import Target
from model_check.cli.against import AgainstOptions
from model_check.cli.answers import write_junit
from model_check.cli.command import LongCommand
from model_check.cli.conform_play import PlayOptions
from model_check.cli.github import github_option
from model_check.cli.options.budget import deadline_of
from model_check.cli.options.building import build_session
from model_check.cli.options.groups import group_field, option_field, pass_options
from model_check.cli.options.project import chosen
from model_check.cli.options.settings import completed_setup
from model_check.cli.output_files import OutputFile
from model_check.cli.plan import PlanOptions
from model_check.cli.progress import ShownProgress
from model_check.cli.status_line import explain_slowness
from model_check.cli.verbose import verbose_option
from model_check.conform.check import check
from model_check.conform.first_sight import FirstSightings
from model_check.conform.options import CheckOptions
from model_check.explain.commands import replay_command
from model_check.output.answer import Answer
from model_check.output.files.kinds import COVERAGE
from model_check.plan.search import PlayedSchedules
from model_check.support.deadline import interrupts_confined
from model_check.support.user_cache import pruned_folder
from raft_ref.entry import FINDINGS_DIRECTORY
from raft_ref.support.checksums import remove_unless_changed

_STOPPED_EARLY = Answer(verdict="inconclusive", headline="stopped before the first search")


@dataclass(frozen=True, kw_only=True)
class _ConformOptions(PlayOptions):
    plan: PlanOptions = group_field(PlanOptions)
    base: AgainstOptions = group_field(AgainstOptions)
    coverage_path: Path | None = option_field(
        "--coverage",
        type=OutputFile(COVERAGE),
        help="Write the lines of the Raft that the check has run to this file: a cover profile for "
        "Go, JaCoCo's XML for a --library in Java, and otherwise LCOV.",
    )

    @property
    def recordings(self) -> Path | None:
        """The directory of ``--save-schedule``, as a Raft with threads understands that option."""
        return None if self.schedule_path is None else Path(self.schedule_path)


@click.command(
    "conform",
    cls=LongCommand,
    epilog="--servers N keeps every search at N servers. --schedules, --vectors, --walks and "
    "--voters add runs to the plan; raft-ref conform play plays only those.",
)
@verbose_option
@github_option
@pass_options(_ConformOptions)
def conform_command(options: _ConformOptions, /) -> int:
    """Check an implementation of Raft: search for runs that break a property or a rule.

    COMMAND starts an adapter, a program that drives the servers of the implementation; raft-ref
    adapter new writes one. --library builds the adapter for a known library. A library that owns
    its threads cannot be stepped: --library then checks random runs on those threads. Without
    either, the table [conform] of raft-ref.toml builds and starts the adapter, and sets defaults.

    The adapter is tested first. Then follows a fixed plan: scripted runs that expose mutants,
    random runs, and small exhaustive searches. The worst finding is shown with a run to it and its
    consequence, such as a lost commit; --verbose shows the runs of all. The verdict is passed
    only if the whole plan was done, and every declared feature and event had an effect.

    Exit codes: 0 the implementation has passed, 1 it violates a property or a rule, or failed on a
    step, 2 usage error, 3 the adapter failed, 4 inconclusive.
    """
    target = options.adapter.target
    if target.has_threads:
        from model_check.cli.conform_threads import prepare_threaded_check  # few checks need it

        prepare_threaded_check(target, options.play.seed, options.recordings)
    return _conform(target, options)


def _conform(target: Target, options: _ConformOptions) -> int:
    """Check ``target``, write all outputs, and return the exit code."""
    junit_path = options.plan.junit_path
    with options.base.chosen() as against:
        how = _check_options(target, options, against)
        options.prepare_outputs()
        sightings = _first_sightings(options.recordings)
        how = replace(how, sightings=sightings)
        try:
            outcome = check(target, how, build_session(), ShownProgress())
        except KeyboardInterrupt:  # also at the deadline
            if junit_path is not None:
                write_junit(_STOPPED_EARLY, junit_path)
            explain_slowness()
            raise
    if outcome.status == "inconclusive":
        explain_slowness()
    with interrupts_confined():
        exit_code = options.sinks.write(
            outcome, schedule_path=options.schedule_path, junit_path=junit_path
        )
        remove_unless_changed(sightings.directory)
    return exit_code


def _first_sightings(saved_runs: Path | None) -> FirstSightings:
    """Return sightings whose files are in or beside ``saved_runs``, or else in the cache. A test
    shows this command's output only after its end, and has its own directory for findings."""
    place = Path(gettempdir())
    of_test = os.environ.get(FINDINGS_DIRECTORY)
    with suppress(OSError):
        place = pruned_folder("findings")
    if saved_runs:
        place = saved_runs if saved_runs.is_dir() else saved_runs.parent
    directory = Path(of_test or place, f"first-seen-{token_hex(4)}")
    return FirstSightings(directory, replay_command, is_quiet=of_test is not None)


def _added_searches(options: _ConformOptions) -> tuple[PlayedSchedules, ...]:
    """Return the search that the options of ``conform play`` describe, if one is given."""
    if not chosen("schedules", "vectors", "walks", "voters"):
        return ()
    selection = options.selection()
    search = PlayedSchedules(
        "chosen-runs",
        "what the options name",
        options.bounds,
        depth="quick",
        is_resized=True,
        kinds=selection.kinds,
        walks=selection.walks,
        vectors=selection.vectors,
    )
    return (search,)


def _check_options(target: Target, options: _ConformOptions, against: str | None) -> CheckOptions:
    """Return the options that the check itself needs, and refuse those that cannot work."""
    baseline = options.baseline.given(target)
    if options.coverage_path is not None:
        target.require_meter()
    options.adapter.require_given()
    return CheckOptions(
        settings=options.adapter.unbuilt(options.bounds.servers),
        keeps_servers=bool(chosen("servers")),
        space=completed_setup(options.space, replace(options.bounds, voters=None)),
        added=_added_searches(options),
        profile=options.profile,
        allow_untested=options.allow_untested,
        plan=options.plan.settings(options.play),
        seed=options.play.seed,
        baseline=baseline,
        against=against,
        coverage_path=options.coverage_path,
        recordings=options.recordings,
        deadline=partial(deadline_of, options.max_seconds),
    )
