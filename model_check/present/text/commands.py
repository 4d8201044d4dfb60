"""The command lines that a report on an implementation prints."""

from __future__ import annotations

from collections.abc import Iterator

from model_check.libraries.catalogue import arguments_of, choice_of
from model_check.oracle.adapter.process import STEP_TIMEOUT
from model_check.oracle.setup import JUDGED_AS_RULES, ForeignSetup
from spec.monitor.profiles import PAPER
from spec.properties import RUN_PROPERTIES, WITHOUT_REDIRECTS


def explore_command(setup: ForeignSetup, file: str) -> Iterator[str]:
    """The words of the command that opens a schedule in the explorer."""
    yield from ("raft-ref", "explore", "--replay", file)
    yield from profile_arguments(setup)
    yield from arguments_of(setup.adapter)


def replay_command(setup: ForeignSetup, file: str) -> Iterator[str]:
    """The words of the command that replays a schedule, without what the schedule says."""
    space, adapter = setup.space, setup.adapter
    yield from ("raft-ref", "conform", "replay", file)
    for name in chosen_properties(setup):
        yield from ("--property", name)
    if not space.rules:
        yield "--no-rules"
    yield from profile_arguments(setup)
    if adapter.step_timeout != STEP_TIMEOUT:
        yield from ("--step-timeout", f"{adapter.step_timeout:g}")
    yield from arguments_of(adapter)


def profile_arguments(setup: ForeignSetup) -> tuple[str, ...]:
    """``--profile``, unless the profile is the default for the adapter."""
    choice = choice_of(setup.adapter)
    default = PAPER.name if choice is None else choice.library.profile
    return () if setup.profile.name == default else ("--profile", setup.profile.name)


def chosen_properties(setup: ForeignSetup) -> tuple[str, ...]:
    """The properties that are checked, unless they are the default ones."""
    names = setup.space.properties
    replaced = setup.profile.replaced_properties if setup.space.rules else ()
    usual = set(WITHOUT_REDIRECTS).difference(JUDGED_AS_RULES, replaced)
    usual.update(each.name for each in RUN_PROPERTIES)
    return () if set(names) - setup.profile.needed_properties == usual else names
