"""``raft-ref conform``, its replay and ``adapter test``, for a Raft that owns its threads.

Such a Raft is not fed single events, but runs freely in a simulated cluster. The three commands
turn to this module once they know that. It refuses the options that only a stepped Raft has, and
calls `model_check.conform.threads.ThreadedCheck`.
"""

import re
from dataclasses import replace
from pathlib import Path

import click

from model_check.building.errors import UnknownBase
from model_check.building.target import Target
from model_check.cli.answers import give_answer
from model_check.cli.options.building import build_session
from model_check.cli.options.project import chosen, project_use
from model_check.cli.options.usage import given, refuse
from model_check.cli.output import readable
from model_check.cli.output_files import usable
from model_check.cli.progress import ShownProgress
from model_check.cli.sinks import Sinks
from model_check.cli.verbose import be_verbose
from model_check.conform.adapter_test.report import SelfTestReport
from model_check.conform.answer import answer_of
from model_check.conform.answer.threads.scope import warning_rows
from model_check.conform.answer.threads.self_test import self_test_answer
from model_check.conform.options import CheckOptions
from model_check.conform.threads import ThreadedCheck
from model_check.stepped.protocol.cluster import Adapter
from model_check.world.examples.keeping import names_file
from model_check.world.examples.saved import REMEDY, read_saved
from model_check.world.runs import BadSchedule
from raft_ref.support.errors import InputError

_APPLICABLE = frozenset(
    {
        *("path", "library_name", "source", "baseline_path", "update_baseline", "depth", "seed"),
        *("max_seconds", "workers", "stop_at_first", "verbose", "json_path", "junit_path"),
        *("github", "schedule_path", "coverage_path", "against", "adapter_options", "html_path"),
        *("allow_untested", "engine", "address"),
    }
)
"""The parameters that apply to such a Raft. All others are refused."""
_OF_PROJECTS = frozenset({"servers", "profile", "fail_on"})
"""The further parameters that apply if the user has written the adapter."""
_LARGEST_SEED = (1 << 63) - 1


def prepare_threaded_check(target: Target, seed: int, recordings: Path | None) -> None:
    """Refuse the options that cannot work, and create the directory for the ``recordings``."""
    _require_applicable(target)
    if file := project_use().file:
        click.echo(f"using {file}", err=True)
    if seed > _LARGEST_SEED:
        raise click.UsageError(f"--seed must be at most {_LARGEST_SEED}")
    if recordings is not None and not (target.has_own_adapter and names_file(recordings)):
        with usable(recordings):
            recordings.mkdir(parents=True, exist_ok=True)


def replay_threads(target: Target, name: str, options: CheckOptions, sinks: Sinks) -> int:
    """Show the run in the file ``name``, that of a known bug, or that of a seed, and return the
    exit code."""
    bugs = {bug.name: bug for bug in target.known_bugs}
    is_seed = re.fullmatch("[0-9]{1,19}", name) and int(name) <= _LARGEST_SEED
    is_file = target.has_own_adapter and (Path(name).is_file() or not (is_seed or name in bugs))
    if not (is_seed or is_file) and name not in bugs:
        raise click.UsageError(
            f"{target.name} owns its threads, so it takes no schedule: give the seed of a run, "
            f"or one of the known bugs {', '.join(bugs)}"
        )
    _require_applicable(target)
    options = replace(options, seed=int(name) if is_seed else 0)
    check = ThreadedCheck(target, options, build_session(), ShownProgress())
    if is_file:
        refuse(given("baseline_path"), "does not apply to the replay of a run with threads")
        with readable(Path(name)):
            saved = read_saved(Path(name))
            try:
                outcome = check.replay_file(saved)
            except BadSchedule as error:
                raise InputError(str(error), REMEDY, file=name) from None
            except UnknownBase:
                cause = f"the run is an upgrade from {saved.base}, which is not here"
                remedy = 'fetch that commit, or set "base" to a revision or directory with its code'
                raise InputError(cause, remedy, file=name) from None
        return sinks.write(outcome)
    if is_seed:
        refuse(given("baseline_path"), "does not apply to the replay of a seed")
        be_verbose()  # a user who names a seed wants to see its whole run
        return sinks.write(check.replay_seed())
    refuse(given("baseline_path", "adapter_options"), f"does not apply to a replay of {name}")
    return sinks.write(check.replay_bug(bugs[name]))


def self_test_threads(
    target: Target, settings: Adapter, json_path: Path | None, html_path: Path | None
) -> int:
    """Test a user's adapter by runs without faults, and return the exit code."""
    _require_applicable(target)
    options = CheckOptions(settings=settings, keeps_servers=bool(chosen("servers")))
    outcome = ThreadedCheck(target, options, build_session(), ShownProgress()).self_test()
    answer = self_test_answer(outcome, answer_of(outcome))
    is_passed = answer.status == "passed"
    report = SelfTestReport(
        verdict="passed" if is_passed else "inconclusive",
        passed=(),
        failure=None,
        shortfalls=[] if is_passed else [answer.headline],
        warnings=[": ".join(row) for row in warning_rows(outcome)],
        events=outcome.work.result.reached,
        kinds={},
        visibility=None,
    )
    return give_answer(answer, report, json_path=json_path, html_path=html_path)


def _require_applicable(target: Target) -> None:
    reason = f"does not apply to {target.name}, which runs on its own threads and is not stepped"
    applicable = _APPLICABLE | _OF_PROJECTS if target.has_own_adapter else _APPLICABLE
    names = (param.name or "" for param in click.get_current_context().command.params)
    refuse(chosen(*(name for name in names if name not in applicable)), reason)
