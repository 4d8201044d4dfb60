"""The command line: ``raft-ref``, also reachable as ``python -m model_check``.

``_PLACES`` lists the commands, which are imported only when they are used. `run` runs one, and
turns each error that the user can fix into one line on standard error and an exit code. Any other
exception is a defect of raft-ref, and propagates.
"""

import gc
import os
import signal
import sys
import traceback
from collections.abc import Sequence
from functools import partial
from inspect import isclass
from typing import NoReturn

import click

from model_check.building.errors import AdapterError, TargetError
from model_check.cli.command import Commands, ImportedCommands, PipeClosed
from model_check.cli.earlier_reports import remove_earlier_reports
from model_check.cli.exit_codes import EXIT_CODES, EXIT_INCONCLUSIVE, EXIT_USAGE
from model_check.cli.help import help_all_option, with_help
from model_check.cli.status_line import WithSpeed
from model_check.support.caller import for_caller
from model_check.support.deadline import OutOfTime
from model_check.support.garbage import collect_garbage_rarely
from raft_ref.support.github import annotate_failure
from raft_ref.support.text import abridged

_PLACES = {
    "check": "model_check.cli.check:check_command",
    "check replay": "model_check.cli.check_replay:check_replay_command",
    "check searches": "model_check.cli.plan:searches_command",
    "liveness": "model_check.cli.liveness:liveness_command",
    "liveness known": "model_check.cli.liveness_studies:known_command",
    "liveness dead-ends": "model_check.cli.liveness_studies:dead_ends_command",
    "explore": "model_check.cli.explore:explore_command",
    "conform": "model_check.cli.conform:conform_command",
    "conform play": "model_check.cli.conform_play:conform_play_command",
    "conform explore": "model_check.cli.conform_explore:conform_explore_command",
    "conform liveness": "model_check.cli.liveness:conform_liveness_command",
    "conform replay": "model_check.cli.schedule:conform_replay_command",
    "schedule": "model_check.cli.schedule:schedule_command",
    "adapter": "model_check.cli.adapter:adapter_command",
    "toy": "model_check.cli.toy:toy_command",
    "trace": "model_check.cli.trace:trace_command",
    "wire": "model_check.cli.wire:wire_command",
    "record": "model_check.cli.record:record_command",
    "lab": "model_check.cli.lab:lab_command",
    "maelstrom": "model_check.cli.maelstrom:maelstrom_command",
    "linearizable": "model_check.cli.linearizable:linearizable_command",
    "mutants": "model_check.cli.mutants:mutants_command",
    "mutants detection": "model_check.cli.plan:detection_command",
    "mutants liveness": "model_check.cli.liveness_studies:liveness_mutants_command",
    "rules": "model_check.cli.rules:rules_command",
    "rules membership": "model_check.cli.membership:membership_command",
    "prove": "model_check.cli.prove:prove_command",
    "vectors": "model_check.cli.vectors:vectors_command",
    "cluster": "model_check.cli.cluster.commands:cluster_command",
    "bench": "model_check.cli.bench:bench_command",
}
"""Where each command is defined. Its summary and its examples are in ``help.toml``."""


def _completed(command: click.Command) -> click.Command:
    """Return ``command`` with both help texts, and with a guard on the files that it writes."""
    # Imported here, since it needs the modules that commands share, and --version does not.
    from model_check.cli.output_files import guarded

    return guarded(with_help(command))


@click.group(
    name="raft-ref",
    cls=Commands,
    commands=ImportedCommands(_PLACES, _completed),
    context_settings={"help_option_names": ["-h", "--help"], "show_default": True},
    no_args_is_help=False,
    invoke_without_command=True,
)
@click.version_option(package_name="raft-ref", message="%(prog)s %(version)s")
@help_all_option
@click.pass_context
def cli(context: click.Context) -> None:
    """The Raft you check your Raft against.

    Begin with raft-ref check, which explores the reference implementation, or with raft-ref
    conform, which checks an implementation of yours.

    Exit codes: 0 passed or proved, 1 violated or failed, 2 usage error or malformed input, 3 an
    adapter failed, 4 inconclusive, 70 internal error: a defect of raft-ref, and no verdict.
    """
    if context.invoked_subcommand is None:
        click.echo(context.get_help())


def run(arguments: Sequence[str] | None = None, started: float | None = None) -> int:
    """Run a command line, by default that of the process, and return the exit code.

    A usage error is one line on standard error, never a traceback. Time limits count from
    ``started``, in seconds of `time.monotonic`; by default, from the beginning of the command.
    """
    words = sys.argv[1:] if arguments is None else arguments
    complain = partial(_complain, words)
    try:
        remove_earlier_reports(words)
        code: int = (
            cli.main(arguments, prog_name="raft-ref", standalone_mode=False, obj=started) or 0
        )
        sys.stdout.flush()
        return code
    except click.UsageError as error:
        name = error.ctx.command_path if error.ctx else "raft-ref"
        complain(f"{name}: {error.format_message()} (see {name} --help)")
    except click.ClickException as error:
        complain(f"raft-ref: {error.format_message()}")
    except TargetError as error:
        complain(f"raft-ref: {error}", notes=getattr(error, "__notes__", ()))
        if isinstance(error, AdapterError):
            return EXIT_CODES["adapter-failed"]
    except (click.Abort, KeyboardInterrupt) as interrupt:  # before there were any results
        reason = interrupt.__cause__ if isinstance(interrupt, click.Abort) else interrupt
        is_late = isinstance(reason, OutOfTime)
        stopped = WithSpeed(f"inconclusive: stopped by {reason}")
        words = f"{stopped}; raise {for_caller('budget')}" if is_late else "interrupted"
        complain(f"raft-ref: {words}", "inconclusive")
        return EXIT_INCONCLUSIVE
    except MemoryError:
        complain("raft-ref: inconclusive: out of memory; allow more (ulimit -v)", "inconclusive")
        return EXIT_INCONCLUSIVE
    except BrokenPipeError, PipeClosed:
        _silence_stdout()
        return EXIT_INCONCLUSIVE
    except Exception as error:
        if (problem := _missing_from_core(error) or _problem(error)) is None:
            raise
        complain(f"raft-ref: {problem}")
    return EXIT_USAGE


def _missing_from_core(error: Exception) -> str | None:
    """Return a message if an import failed because a name in the core was changed or removed."""
    frame = traceback.extract_tb(error.__traceback__)[-1]
    if isinstance(error, AttributeError):
        home = error.obj.__module__ if isclass(error.obj) else getattr(error.obj, "__name__", None)
    else:
        home = error.name if isinstance(error, ImportError) else None
    if frame.name != "<module>" or not str(home).startswith("raft_ref."):
        return None
    return (
        f"{frame.filename}:{frame.lineno}: {error}. The rules and the catalogue name functions of "
        "the core: if you have renamed or removed one, keep its name, or change it there, too"
    )


def _problem(error: Exception) -> str | None:
    """Return the message for an error that the user can fix; None for a defect of raft-ref."""
    # Imported here, since that takes longer than some commands run.
    from model_check.kernel.checkpoints import CheckpointError
    from model_check.kernel.contracts import ContractError
    from model_check.support.worker_processes import ClusterUnavailable, RayMissing
    from raft_ref.support.errors import InputError
    from raft_ref.support.installation import how_to_add
    from raft_ref.support.systems import UnsupportedSystem
    from spec.monitor.profiles import ProfileError

    match error:
        case ContractError():  # such as a modified core that reads the clock
            return f"cannot be explored: {error}"
        case RayMissing():
            return f"{error}: {how_to_add('ray')}"
        case CheckpointError() | ClusterUnavailable() | UnsupportedSystem():
            return str(error)
        case InputError() | ProfileError():
            return str(error)
        case OSError():  # such as a full disk under standard output
            _silence_stdout()
            return f"cannot go on: {error}"
        case _:
            return None


def _silence_stdout() -> None:
    """Discard further output, or flushing it at exit would fail again."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def _complain(
    arguments: Sequence[str], problem: str, verdict: str = "error", notes: Sequence[str] = ()
) -> None:
    line = "\n".join([abridged(" ".join(problem.split()), 2000), *notes])
    click.echo(line, err=True)
    annotate_failure(arguments, verdict, line)


def main(started: float | None = None) -> NoReturn:
    """Entry point of the console script; for ``started`` see `run`."""
    # SIGTERM ends a command as Ctrl-C does: with the results found so far.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    collect_garbage_rarely()
    code = run(started=started)
    # At exit, the interpreter collects garbage several times. After a solver or compiler this takes
    # most of a second, to free memory that the system takes back anyway.
    gc.freeze()
    sys.exit(code)
