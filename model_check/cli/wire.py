"""``raft-ref wire``: judge an unchanged Raft by its recorded messages."""

from __future__ import annotations

import sqlite3
from functools import partial
from pathlib import Path

import click

from model_check.adequacy import OF_RECORDING
from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import files_argument, html_option, json_option
from model_check.cli.options.untested import untested_option
from model_check.cli.output import live_status, readable, write_json
from model_check.cli.short_answers import show_lines
from model_check.cli.verbose import verbose_option
from model_check.kernel.deadline import enforced
from model_check.output.files.failures import saving
from model_check.recorded.wire.answer import wire_answer
from model_check.recorded.wire.corrections import FieldCorrections, read_corrections
from model_check.recorded.wire.files import check_wire_file
from model_check.recorded.wire.report import WireVerdict, wire_report
from model_check.recorded.wire.text import wire_lines

fields_option = click.option(
    "--fields",
    "fields_path",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="A TOML file that corrects how methods, fields and indexes are read.",
)


def corrections_in(path: Path | None) -> FieldCorrections:
    """Return the corrections in the file of ``--fields``; none without a file."""
    if path is None:
        return FieldCorrections()
    with readable(path):
        return read_corrections(path)


@click.command("wire")
@files_argument
@fields_option
@untested_option(OF_RECORDING)
@max_seconds_option
@verbose_option
@json_option
@html_option("each finding with the messages that prove it")
def wire_command(
    *,
    paths: tuple[Path, ...],
    fields_path: Path | None,
    allow_untested: frozenset[str],
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Judge an unchanged Raft by its recorded messages.

    Each FILE is one run of a cluster, as its network saw it; see spec/formats/wire_format.md.
    - is standard input. Fields are recognised by their names; --verbose shows how. A finding
    names the rule, and shows the messages that prove it.

    Exit codes: 0 conforms, 1 violates, 2 usage or malformed input, 4 inconclusive.
    """
    corrections, deadline = corrections_in(fields_path), deadline_of(max_seconds)
    wires: list[WireVerdict] = []
    try:
        with live_status("judging") as update, enforced(deadline):
            for number, path in enumerate(paths, start=1):
                update(f"judging run {number:,} of {len(paths):,}")
                with readable(path):
                    wires.append(check_wire_file(path, corrections))
    except sqlite3.OperationalError as error:
        raise click.ClickException(f"cannot write a temporary file: {error}; set TMPDIR") from None
    except KeyboardInterrupt as interrupt:
        if not wires:
            raise
        reasons = [f"stopped by {deadline.interrupted(interrupt)}"]
        left = map(str, paths[len(wires) :])
        wires += [WireVerdict(file=each, verdict="inconclusive", reasons=reasons) for each in left]
    report = wire_report(wires, allow_untested)
    has_stdout = write_json(report, json_path)
    if html_path is not None:
        from model_check.web.pages.wires import write_wires  # it takes long to import

        with saving(html_path):
            write_wires(report, html_path)
    is_error = len(wires) == 1 and report.verdict == "malformed"
    if has_stdout or is_error:
        fields = str(fields_path) if fields_path else None
        answer = partial(wire_answer, report, fields, deadline.ended)
        show_lines(answer, wire_lines(report), is_error=is_error)
    return EXIT_CODES[report.verdict]
