"""The options and the reporting that ``raft-ref conform`` shares with its subcommands."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import TypeVar

import click

from model_check.cli.determinism import saved_nondeterminism, show_nondeterminism
from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.options.adapter import AdapterOptions, refuse_bad_options
from model_check.cli.options.groups import (
    group_field,
    option_field,
    parameter_field,
)
from model_check.cli.options.library import first_profile, limiting_profile
from model_check.cli.options.profile import PAPER_OR_HARMLESS, profile_option
from model_check.cli.options.settings import (
    NETWORK,
    completed_setup,
    settings_field,
)
from model_check.cli.saving import prepare_saving, run_files, save_findings
from model_check.cli.sinks import Sinks
from model_check.present.json.conform import (
    failure_report,
)
from model_check.present.json.report import Report
from model_check.present.text.annotations import annotate
from model_check.present.text.verdict_text import (
    VerdictText,
    show_failure,
    text_of_failure,
)
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.confirming.determinism import (
    NotDeterministic,
    diagnosed,
)
from model_check.stepped.confirming.fallbacks import with_fallbacks
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.setup import ForeignSetup
from spec.monitor.fallbacks import fallbacks_for
from spec.monitor.profiles import Profile

_Result = TypeVar("_Result", Conformance, Campaign)


_WITH_RULES = Setup(bounds=Bounds(), rules=True)


@dataclass(frozen=True, kw_only=True)
class JudgeOptions:
    """An adapter, what to check of it, and where the verdict goes."""

    space: Setup = settings_field(_WITH_RULES, "properties", "rules")
    profile: Profile | None = parameter_field(profile_option(PAPER_OR_HARMLESS))
    adapter: AdapterOptions = group_field(AdapterOptions)
    sinks: Sinks = group_field(Sinks)

    @property
    def limit(self) -> Profile | None:
        """The profile that decides which deviations may be enabled automatically."""
        return limiting_profile(self.profile, self.adapter.library)

    def setup_within(self, bounds: Bounds, mutant: str | None = None) -> ForeignSetup:
        """The implementation that the options name, and what to check of it."""
        space = completed_setup(self.space, bounds, mutant=mutant)
        adapter = self.adapter.with_servers(bounds.servers)
        profile = first_profile(self.profile, self.adapter.library, adapter.options)
        return ForeignSetup(adapter=adapter, space=space, profile=profile)


@dataclass(frozen=True, kw_only=True)
class CounterexampleOptions(JudgeOptions):
    """The options of the commands that look for a counterexample themselves."""

    space: Setup = settings_field(_WITH_RULES, "properties", "rules", *NETWORK)
    bounds: Bounds = settings_field(Bounds(), "servers", "voters")
    schedule_path: str | None = option_field(
        "--save-schedule",
        metavar="FILE|DIR/",
        help="Write the first counterexample to this file, for raft-ref conform replay: as "
        "text, or with the exact payloads if the name ends in .json. A directory gets a file for "
        "each finding.",
    )
    github: bool = option_field(
        "--github",
        is_flag=True,
        help="Also print counterexamples, and any other failure, as GitHub annotations.",
    )

    def prepared_setup(self) -> ForeignSetup:
        """The setup to check. It first checks that the results can be written."""
        self.sinks.require_usable()
        prepare_saving(self.schedule_path)
        return self.setup_within(self.bounds)


def tolerantly(
    judge: Callable[[ForeignSetup], _Result], options: CounterexampleOptions
) -> Callable[[ForeignSetup], _Result]:
    """Return a check that repeats ``judge`` with the built-in harmless deviations from the paper
    that its findings call for."""
    return lambda setup: with_fallbacks(
        judge, setup, fallbacks_for(options.limit), lambda result: result
    )


def check_and_report(
    options: CounterexampleOptions,
    setup: ForeignSetup,
    judge: Callable[[ForeignSetup], _Result],
    report_of: Callable[[_Result], Report],
    text_of: Callable[[_Result], VerdictText],
) -> int:
    """Judge the implementation, write the results, and return the exit code."""
    sinks = options.sinks
    try:
        result = judge(setup)
    except AdapterFailed as failed:
        return adapter_failed(failed, setup, sinks, github=options.github)
    text = text_of(result)
    text = replace(text, saved_runs=run_files(text.findings, options.schedule_path))
    sinks.show(partial(report_of, result), text)
    show_nondeterminism(result.nondeterminism)
    if options.github:
        annotate(text, err=sinks.reserves_stdout)
    unconfirmed = () if result.unconfirmed is None else (result.unconfirmed,)
    save_findings(text.setup, result.findings or unconfirmed, options.schedule_path)
    return EXIT_CODES[result.verdict]


def show_late_failure(failed: AdapterFailed | None, setup: ForeignSetup) -> None:
    """Print the fault of an adapter in a check whose confirmed findings keep the verdict."""
    if isinstance(failed, NotDeterministic) and failed.inputs:
        show_nondeterminism(failed)
    elif failed is not None:
        show_failure(text_of_failure(setup, failed), err=True)


def adapter_failed(
    failed: AdapterFailed, setup: ForeignSetup, sinks: Sinks, *, github: bool = False
) -> int:
    """Report the fault of an adapter, and return the exit code.

    Raises:
        click.ClickException: if an ``--option`` is at fault instead.
    """
    refuse_bad_options(setup.adapter, failed)
    failed = diagnosed(failed)
    text = text_of_failure(setup, failed)
    text = replace(text, rows=(*text.rows, *saved_nondeterminism(failed)))
    command = click.get_current_context().command.name
    sinks.write(partial(failure_report, command or "", failed), text)
    show_failure(text, err=sinks.reserves_stdout)
    if github:
        annotate(text, err=sinks.reserves_stdout)
    return EXIT_CODES["adapter-failed"]
