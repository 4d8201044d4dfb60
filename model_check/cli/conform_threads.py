"""The arguments of ``raft-ref conform`` and of its replay, for a Raft that owns its threads."""

from __future__ import annotations

import re
from pathlib import Path

import click

from model_check.cli.options.building import build_session
from model_check.cli.options.project import chosen, project_use
from model_check.cli.options.usage import given, refuse
from model_check.cli.output import usable
from model_check.cli.progress import ShownProgress
from model_check.cli.sinks import Sinks
from model_check.conform.options import CheckOptions
from model_check.conform.threads import ThreadedCheck
from model_check.stepped.protocol.cluster import Adapter
from model_check.targets.target import Target

_APPLICABLE = frozenset(
    {
        *("path", "library_name", "source", "baseline_path", "update_baseline", "depth", "seed"),
        *("max_seconds", "workers", "stop_at_first", "verbose", "json_path", "junit_path"),
        *("github", "schedule_path", "coverage_path", "against", "adapter_options"),
    }
)
"""The parameters that apply to such a Raft. All others are refused."""
_LARGEST_SEED = (1 << 63) - 1


def prepare_threaded_check(target: Target, seed: int, recordings: Path | None) -> None:
    """Refuse the options that cannot work, and create the directory for the ``recordings``."""
    _require_applicable(target)
    if file := project_use().file:
        click.echo(f"using {file}", err=True)
    if seed > _LARGEST_SEED:
        raise click.UsageError(f"--seed must be at most {_LARGEST_SEED}")
    if recordings is not None:
        with usable(recordings):
            recordings.mkdir(parents=True, exist_ok=True)


def replay_threads(target: Target, name: str, settings: Adapter, sinks: Sinks) -> int:
    """Show a run of the known bug of this ``name``, or that of a seed, and return the exit code."""
    bugs = {bug.name: bug for bug in target.known_bugs}
    is_seed = re.fullmatch("[0-9]{1,19}", name) and int(name) <= _LARGEST_SEED
    if not is_seed and name not in bugs:
        raise click.UsageError(
            f"{target.name} owns its threads, so it takes no schedule: give the seed of a run, "
            f"or one of the known bugs {', '.join(bugs)}"
        )
    _require_applicable(target)
    sinks.require_usable()
    options = CheckOptions(settings=settings, seed=int(name) if is_seed else 0)
    check = ThreadedCheck(target, options, build_session(), ShownProgress())
    if is_seed:
        refuse(given("baseline_path"), "does not apply to the replay of a seed")
        return sinks.write(check.replay_seed())
    refuse(given("baseline_path", "adapter_options"), f"does not apply to a replay of {name}")
    return sinks.write(check.replay_bug(bugs[name]))


def _require_applicable(target: Target) -> None:
    reason = f"does not apply to {target.name}, which runs on its own threads and is not stepped"
    refuse(given("html_path"), f"{reason}; raft-ref wire FILE --html draws a recording")
    names = (param.name or "" for param in click.get_current_context().command.params)
    refuse(chosen(*(name for name in names if name not in _APPLICABLE)), reason)
