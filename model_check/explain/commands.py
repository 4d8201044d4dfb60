"""Builds the command lines that an answer prints to replay a finding, or to open it in a browser.

The finding's run is saved as a *schedule*, a file with its steps. The commands add what that file
lacks: the *adapter*, the program that drives the user's Raft, and each option of the check that
differs from its default.
"""

from collections.abc import Iterator

from model_check.building.target import target_of
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import STEP_TIMEOUT
from model_check.stepped.setup import JUDGED_AS_RULES, AdapterSetup
from spec.properties import RUN_PROPERTIES, WITHOUT_REDIRECTS


def describe_command(adapter: Adapter) -> str:
    """Return the adapter's command line, or the options that name its shipped library, and the
    project file if the check used one."""
    description = target_of(adapter).description
    return f"{description}, with {adapter.project_file}" if adapter.project_file else description


def explore_command(setup: AdapterSetup, file: str) -> Iterator[str]:
    """Yield the words of the command that steps through the schedule ``file`` in the browser."""
    yield from ("raft-ref", "explore", "--replay", file)
    yield from profile_arguments(setup)
    # Without an adapter, this command takes the reference core, not the project file.
    yield from setup.adapter.arguments or ("--", *setup.adapter.command)


def replay_command(setup: AdapterSetup, file: str) -> Iterator[str]:
    """Yield the words of the command that replays the schedule ``file`` with the same checks."""
    space = setup.space
    adapter = setup.adapter
    yield from ("raft-ref", "conform", "replay", file)
    for name in chosen_properties(setup):
        yield from ("--property", name)
    if not space.rules:
        yield "--no-rules"
    yield from profile_arguments(setup)
    yield from adapter_arguments(adapter)


def adapter_arguments(adapter: Adapter) -> Iterator[str]:
    """Yield the last words of a replay's command: the step timeout, and the adapter."""
    if adapter.step_timeout != STEP_TIMEOUT:
        yield from ("--step-timeout", f"{adapter.step_timeout:g}")
    yield from adapter.arguments


def profile_arguments(setup: AdapterSetup) -> tuple[str, ...]:
    """Return ``--profile NAME``, which chooses the allowed deviations from Raft's rules; nothing if
    that profile is the default for the adapter."""
    default = target_of(setup.adapter).implied_profile
    return () if setup.profile.name == default else ("--profile", setup.profile.name)


def chosen_properties(setup: AdapterSetup) -> tuple[str, ...]:
    """Return the properties that the user chose with ``--property``; none if the default set is
    used.

    Properties that the profile itself replaces or adds do not count as a choice.
    """
    names = setup.space.properties
    replaced = setup.profile.replaced_properties if setup.space.rules else ()
    # Rebuild the default set. It omits the properties that are checked as rules on single steps.
    default = set(WITHOUT_REDIRECTS).difference(JUDGED_AS_RULES, replaced)
    default.update(checked.name for checked in RUN_PROPERTIES)
    return () if set(names) - setup.profile.needed_properties == default else names
