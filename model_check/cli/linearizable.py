"""``raft-ref linearizable``: judge what the clients of a service observed."""

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from model_check.adequacy import OF_HISTORY
from model_check.cli.answers import give_answer
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import html_option, json_option, note_hidden
from model_check.cli.options.untested import untested_option
from model_check.cli.output import readable
from model_check.cli.status_line import live_status
from model_check.cli.verbose import verbose_option
from model_check.histories.answer import linearizable_answer
from model_check.linearizability.check import MOST_STATES, SearchBudget
from model_check.linearizability.files import find_runs, read_history
from model_check.linearizability.history_file import HistoryFile
from model_check.linearizability.judging import (
    HistoryOutcome,
    UnreadHistory,
    judge_history,
    require_one_run,
    with_adequacy,
)
from model_check.linearizability.values import initial_readings
from model_check.support.deadline import Deadline, enforced
from model_check.support.garbage import without_garbage_collection
from raft_ref.support.errors import InputError

if TYPE_CHECKING:
    from model_check.output.report import Report


def _initial(_context: object, _option: object, text: str | None) -> str | None:
    if text is not None and not initial_readings(text):
        raise click.BadParameter("give a number, a text or nil")
    return text


@click.command("linearizable")
@click.argument(
    "paths",
    metavar="FILE...",
    nargs=-1,
    required=True,
    type=click.Path(exists=True, allow_dash=True, path_type=Path),
)
@click.option(
    "--merge/--no-merge",
    default=None,
    help="Take all files as one run, or each as its own. By default, the files in the format of "
    "raft-ref are one run, and each of Jepsen's is another.",
)
@click.option(
    "--independent/--no-independent",
    default=None,
    help="Whether Jepsen's values are [key value]. By default, the operations show it.",
)
@click.option(
    "--initial",
    metavar="VALUE",
    callback=_initial,
    help="The value of every key at first, such as 0. By default, none; a history that only "
    "other values explain is then inconclusive.",
)
@untested_option(OF_HISTORY)
@max_seconds_option
@click.option(
    "--max-states",
    type=click.IntRange(1),
    default=MOST_STATES,
    help="Give up on a key after this many configurations, which are kept in memory.",
)
@verbose_option
@json_option
@html_option("the verdict, and the timeline around an operation that cannot be placed")
def linearizable_command(
    *,
    paths: tuple[Path, ...],
    merge: bool | None,
    independent: bool | None,
    initial: str | None,
    allow_untested: frozenset[str],
    max_seconds: float | None,
    max_states: int,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Judge a history: would a store that executes one operation at a time give the same answers?

    FILE is a history as Jepsen, Maelstrom, Knossos or Porcupine write it, a directory of their
    store, or a file with one operation per line; see spec/formats/history_format.md. - is standard
    input. The operations determine the model: a register, compare-and-set, a key-value store with
    append, a counter, a set, a mutex, or transactions over registers.

    Exit codes: 0 linearizable, 1 not linearizable, 2 usage or malformed input, 4
    inconclusive.
    """
    deadline = deadline_of(max_seconds)
    readings = () if initial is None else initial_readings(initial)

    def judged(files: Sequence[HistoryFile], runs_left: int) -> HistoryOutcome:
        """Judge one run. It gets an equal share of the time left for ``runs_left`` runs."""
        try:
            with deadline.phase("reading the history"):
                history = read_history(files, independent)
            budget = SearchBudget(max_states, deadline.left and deadline.left / runs_left)
            found = judge_history(history, budget, readings, update, is_start_known=bool(readings))
            if merge is None:
                require_one_run(found, budget)
        except InputError as error:
            return UnreadHistory([str(each.path) for each in files], str(error))
        except MemoryError:  # answered below, when the memory is free again
            pass
        else:
            return with_adequacy(found, allow_untested)
        reason = "the memory did not suffice; give it more, or lower --max-states"
        return UnreadHistory([str(each.path) for each in files], reason, "inconclusive")

    outcomes: list[HistoryOutcome] = []
    runs: list[list[HistoryFile]] = []
    try:
        with (
            readable(),
            live_status("reading") as update,
            enforced(deadline),
            without_garbage_collection(),
        ):
            note_hidden(paths)
            runs = find_runs(paths, merge)
            outcomes += (judged(each, len(runs) - number) for number, each in enumerate(runs))
    except InputError as error:
        outcomes = [UnreadHistory([str(each) for each in paths], str(error))]
    except KeyboardInterrupt as interrupt:
        if not outcomes:
            raise
        outcomes += _not_judged(runs[len(outcomes) :], deadline, interrupt)
    flags = {"merge": merge, "independent": independent}
    options = [f"--{'' if on else 'no-'}{name}" for name, on in flags.items() if on is not None]
    options += [] if initial is None else [f"--initial={initial}"]
    answer = linearizable_answer(outcomes, options)
    with without_garbage_collection():  # the report has an object for each operation
        report = partial(_report, outcomes)
        return give_answer(answer, report, json_path=json_path, html_path=html_path)


def _not_judged(
    runs: Sequence[Sequence[HistoryFile]], deadline: Deadline, interrupt: KeyboardInterrupt
) -> list[UnreadHistory]:
    stopped_by = deadline.interrupted(interrupt)
    reason = f"stopped by {stopped_by}"
    return [
        UnreadHistory([str(each.path) for each in run], reason, "inconclusive", stopped_by)
        for run in runs
    ]


def _report(outcomes: Sequence[HistoryOutcome]) -> Report:
    # It takes longer to import than a small history takes to judge.
    from model_check.histories.report import outcomes_report

    return outcomes_report(outcomes)
