"""``raft-ref linearizable``: judge a history of operations on a key-value store."""

from __future__ import annotations

from pathlib import Path

import click

from model_check.cli.exit_codes import EXIT_CODES, AnyVerdict
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import files_argument, json_option
from model_check.cli.output import live_status, require_writable, write_json
from model_check.kernel.deadline import enforced
from model_check.linearizability.check import (
    MOST_STATES,
    Linearizable,
    NotLinearizable,
    SearchBudget,
    UndecidedHistory,
    check,
)
from model_check.linearizability.files import read_history
from model_check.linearizability.format import HistoryError
from model_check.linearizability.history import Pending
from model_check.linearizability.models import KeyValueStore
from model_check.present.json.linearizable import history_report, malformed_report
from model_check.present.text.linearizable import history_lines

_VERDICTS: dict[type, AnyVerdict] = {
    Linearizable: "linearizable",
    NotLinearizable: "not-linearizable",
    UndecidedHistory: "undecided",
}


@click.command("linearizable")
@files_argument
@max_seconds_option
@click.option(
    "--max-states",
    type=click.IntRange(1),
    default=MOST_STATES,
    help="Give up on a key after this many configurations, which are kept in memory.",
)
@json_option
def linearizable_command(
    *,
    paths: tuple[Path, ...],
    max_seconds: float | None,
    max_states: int,
    json_path: Path | None,
) -> int:
    """Judge a history: would a store that executes one operation at a time give the same answers?

    FILE has one operation per line, as described in spec/formats/history_format.md. Several files
    make one history; - is standard input.

    Exit codes: 0 linearizable, 1 not linearizable, 2 usage or malformed input, 4 undecided.
    """
    require_writable(json_path)
    deadline = deadline_of(max_seconds)
    try:
        with enforced(deadline), deadline.phase("reading the history"):
            history = read_history(paths)
    except HistoryError as error:
        write_json(malformed_report(paths, str(error)), json_path)
        click.echo(f"malformed: {error}", err=True)
        return EXIT_CODES["malformed"]
    except OSError as error:
        raise click.ClickException(f"cannot read {error.filename}: {error.strerror}") from None
    with live_status("judging") as update, enforced(deadline):
        found = check(
            history,
            KeyValueStore(),
            SearchBudget(max_states, deadline.left),
            lambda done: update(f"{done:,} of {len(history):,} operations judged"),
        )
    if json_path is not None:
        write_json(history_report(found, history, paths), json_path)
    if str(json_path) != "-":
        pending = sum(isinstance(each, Pending) for each in history)
        click.echo("\n".join(history_lines(found, len(history), pending)))
    return EXIT_CODES[_VERDICTS[type(found)]]
