"""``raft-ref trace``: check a recorded trace of running servers.

A *trace* is the log that a real Raft's servers write of their own steps. The command reads it,
checks each step against Raft's rules (`model_check.trace`), and gives the answer. A *profile* is a
set of allowed deviations from those rules, and each format has a default one.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import get_args

import click

from model_check.adequacy import OF_RECORDING
from model_check.cli.answers import give_answer
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import answer_html_option, files_argument, json_option
from model_check.cli.options.profile import profile_option
from model_check.cli.options.untested import untested_option
from model_check.cli.options.usage import given
from model_check.cli.output import readable
from model_check.cli.status_line import live_bar
from model_check.cli.verbose import verbose_option
from model_check.output.answer import Answer
from model_check.support.deadline import enforced
from model_check.trace.answer import trace_answer
from model_check.trace.check import check_trace
from model_check.trace.files import TraceFormat, read_trace
from model_check.trace.report import malformed_report, trace_report
from model_check.trace.steps import TraceError
from spec.monitor.profiles import Profile

incomplete_option = click.option(
    "--incomplete",
    is_flag=True,
    help="Any line of the trace may be missing, and steps may come apart, whatever it claims. "
    "Traces of etcd are otherwise taken to be complete.",
)


@click.command("trace")
@files_argument
@click.option(
    "--format",
    "trace_format",
    type=click.Choice(get_args(TraceFormat)),
    default="raft-ref",
    help="Format of the files. raft-ref: see spec/formats/trace_format.md. etcd: as written by "
    "etcd's Raft library, built with the tag with_tla.",
)
@profile_option("paper, or etcd for that format, with the built-in deviations that a step needs")
@incomplete_option
@untested_option(OF_RECORDING)
@max_seconds_option
@verbose_option
@json_option
@answer_html_option
def trace_command(
    *,
    paths: tuple[Path, ...],
    trace_format: TraceFormat,
    profile: Profile | None,
    incomplete: bool,
    allow_untested: frozenset[str],
    max_seconds: float | None,
    json_path: Path | None,
    html_path: Path | None,
) -> int:
    """Check a recorded trace: does Raft allow what the servers did?

    FILE is a trace; - is standard input. If each server wrote a trace of its own, give them all, or
    their directory. Files may be compressed or rotated, and have a logger's lines.

    Every step is checked against the rules, up to the first violation. A trace may leave things
    out: it passes if any behavior that obeys the rules explains it, and it shows a commit and
    then a change of the leader.

    Exit codes: 0 it passes, 1 it violates a rule or property, 2 usage error or malformed trace,
    4 inconclusive.
    """
    deadline = deadline_of(max_seconds)
    try:
        with (
            readable(),
            reporting_full_disk(),
            live_bar("reading") as update,
            enforced(deadline),
            deadline.phase("reading the trace"),
        ):
            trace = read_trace(paths, trace_format, update)
    except TraceError as error:
        answer = Answer(verdict="malformed", headline=str(error))
        report = malformed_report(paths, trace_format, str(error))
        return give_answer(answer, report, json_path=json_path, html_path=html_path)
    steps = len(trace.steps)
    with (
        reporting_full_disk(),
        live_bar(f"checking {steps:,} steps") as update,
        enforced(deadline),
    ):
        verdict = check_trace(
            trace,
            trace_format,
            profile=profile,
            is_incomplete=incomplete,
            allow_untested=allow_untested,
            deadline=deadline,
            on_progress=lambda done: update(done, steps),
        )
    command = ["raft-ref", "trace", *map(str, paths), *given("incomplete")]
    command += ["--format", trace_format] if given("trace_format") else []
    command += ["--profile", profile.name] if profile else []
    answer = trace_answer(verdict, command if all(map(Path.is_file, paths)) else ())
    return give_answer(
        answer, trace_report(verdict, paths, trace_format), json_path=json_path, html_path=html_path
    )


@contextmanager
def reporting_full_disk() -> Iterator[None]:
    """Report a failure of the temporary files that hold a trace as a `click.ClickException`."""
    try:
        yield
    except sqlite3.OperationalError as error:
        raise click.ClickException(
            f"cannot keep the trace in temporary files: {error}; set TMPDIR to a directory with "
            "more space"
        ) from None
