"""The options that ``raft-ref conform`` shares with its subcommands.

All of them drive a user's Raft through an *adapter* program. `JudgeOptions` suffices to play a
saved run, and `CounterexampleOptions` adds what a search needs. A *profile* is a set of allowed
deviations from the paper's rules. Each field becomes one or several options; see
`model_check.cli.options.groups`.
"""

from dataclasses import dataclass, replace

from model_check.adequacy import OF_ADAPTER, OF_SERVICE
from model_check.cli.options.adapter import AdapterOptions
from model_check.cli.options.groups import group_field, option_field, parameter_field
from model_check.cli.options.profile import PAPER_OR_HARMLESS, profile_option
from model_check.cli.options.settings import NETWORK, completed_setup, settings_field
from model_check.cli.options.untested import untested_option
from model_check.cli.saving import SavedRuns, prepare_saving
from model_check.cli.sinks import Sinks
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.setup import AdapterSetup
from spec.monitor.profiles import Profile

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
        return self.profile or self.adapter.target.limiting_profile

    def setup_within(self, bounds: Bounds) -> AdapterSetup:
        """The implementation that the options name, and what to check of it."""
        space = completed_setup(self.space, bounds)
        adapter = self.adapter.with_servers(bounds.servers)
        profile = self.profile or self.adapter.target.first_profile(adapter.options)
        return AdapterSetup(adapter=adapter, space=space, profile=profile)


@dataclass(frozen=True, kw_only=True)
class CounterexampleOptions(JudgeOptions):
    """The options of the commands that look for a counterexample themselves."""

    space: Setup = settings_field(_WITH_RULES, "properties", "rules", *NETWORK)
    bounds: Bounds = settings_field(Bounds(), "servers", "voters")
    schedule_path: str | None = option_field(
        "--save-schedule",
        type=SavedRuns(),
        metavar="FILE|DIR/",
        help="Write the first counterexample to this file, for raft-ref conform replay: as "
        "text, or with the exact payloads if the name ends in .json. A directory gets a file for "
        "each finding. With goroutines, any name that does not end in .json is a directory.",
    )
    allow_untested: frozenset[str] = parameter_field(untested_option([*OF_SERVICE, *OF_ADAPTER]))

    def prepare_outputs(self) -> None:
        """Check before the work that its results can be written."""
        self.sinks.require_usable()
        prepare_saving(self.schedule_path)

    def prepared_setup(self) -> AdapterSetup:
        """Return the setup to check, after `prepare_outputs`."""
        self.prepare_outputs()
        return replace(self.setup_within(self.bounds), allow_untested=self.allow_untested)
