"""``raft-ref vectors``: the answers of the core, as test vectors for other test suites."""

import time
from dataclasses import dataclass
from pathlib import Path

import click
import msgspec

from model_check.cli.answers import give_answer
from model_check.cli.options.common import answer_html_option, json_option
from model_check.cli.options.groups import option_field, pass_options
from model_check.cli.options.settings import settings_field
from model_check.cli.output_files import OutputDirectory
from model_check.cli.status_line import STARTING, live_progress, prepare_explorer
from model_check.cli.subcommands import subcommand_follows
from model_check.output.files.failures import saving
from model_check.output.files.kinds import VECTORS, VECTORS_README, VECTORS_SCHEMA
from model_check.output.files.writer import write
from model_check.raft.bounds import Bounds
from model_check.stepped.vectors.answer import vectors_answer
from model_check.stepped.vectors.format import (
    MOST_SERVERS,
    README,
    SCHEMA,
    STEP_FILE,
    TRACE_FILE,
    BoundsPart,
)
from model_check.stepped.vectors.paths import read_path_file
from model_check.stepped.vectors.reading import NoSuite, read_suite
from model_check.stepped.vectors.report import VectorsReport, path_file_report, vectors_report

_KINDS = {
    STEP_FILE: VECTORS,
    TRACE_FILE: VECTORS,
    SCHEMA: VECTORS_SCHEMA,
    README: VECTORS_README,
}
"""The files of a suite."""


@dataclass(frozen=True, kw_only=True)
class _SuiteOptions:
    directory: Path | None = option_field(
        "--out",
        type=OutputDirectory(_KINDS),
        help="Write the suite into this directory.",
    )
    bounds: Bounds = settings_field(
        Bounds(max_term=2, values=1, restarts=True), *BoundsPart.__struct_fields__
    )


@click.group("vectors", invoke_without_command=True, subcommand_metavar="[COMMAND]")
@pass_options(_SuiteOptions)
@json_option
@click.pass_context
def vectors_command(
    context: click.Context, options: _SuiteOptions, /, *, json_path: Path | None
) -> int:
    """Write a suite of test vectors: the answer of the core in each local step within bounds.

    For test suites of other implementations of Raft, in any language. The page
    spec/formats/vectors.md describes the files and how to test with them; the suite has a copy of
    it as README.md.

    Exit codes: 0 written; 2 usage.
    """
    if subcommand_follows(context):
        return 0
    directory = options.directory
    bounds = options.bounds
    if directory is None:
        raise click.UsageError("give --out DIR to write a suite, or check DIR to check one")
    if bounds.servers > MOST_SERVERS:
        raise click.UsageError(f"--servers: a suite has at most {MOST_SERVERS} servers")
    # Imported here, since it takes a second.
    from model_check.stepped.vectors.suite import make_suite

    started = time.monotonic()
    prepare_explorer()
    with live_progress(STARTING) as on_progress:
        suite = make_suite(bounds, on_progress)
    texts = suite.texts
    with saving(directory):
        directory.mkdir(parents=True, exist_ok=True)
        for name, text in texts.items():
            write(directory / name, _KINDS[name], text)
    report = vectors_report(directory, suite.files, texts, None, time.monotonic() - started)
    return _give(report, json_path)


@vectors_command.command("check")
@click.argument("directory", metavar="DIR", type=click.Path(path_type=Path))
@json_option
@answer_html_option
def check_command(*, directory: Path, json_path: Path | None, html_path: Path | None) -> int:
    """Check the suite in DIR, within its own bounds.

    The core must answer each case as the suite says, and this version must write the same files.
    Of a suite that an earlier release wrote, the contents are checked instead of the bytes.
    In place of DIR, a file of raft-ref prove paths may be given: then only the answers are checked.

    Exit codes: 0 it holds; 1 something differs; 2 usage or malformed input.
    """
    from model_check.stepped.vectors.check import check_suite, wrong_answers
    from model_check.stepped.vectors.earlier_suites import check_earlier_suite, release_of

    started = time.monotonic()
    if directory.is_file():
        try:
            file, size = read_path_file(directory)
        except NoSuite as error:
            what = f"{directory} is no directory of a suite, and no file of raft-ref prove paths"
            raise click.ClickException(f"{what}: {error}") from None
        problems = list(wrong_answers(directory.name, file.cases))
        seconds = time.monotonic() - started
        report = path_file_report(directory, len(file.cases), size, problems, seconds)
        return _give(report, json_path, html_path)
    try:
        written = read_suite(directory)
    except NoSuite as error:
        raise click.ClickException(f"{directory} holds no suite: {error}") from None
    prepare_explorer()
    release = release_of(written)
    with live_progress(STARTING) as on_progress:
        if release is None:
            problems = check_suite(written, on_progress)
        else:
            problems = check_earlier_suite(written, release, on_progress)
    seconds = time.monotonic() - started
    report = vectors_report(directory, written.files, written.texts, problems, seconds)
    return _give(
        msgspec.structs.replace(report, release=release and release.commit), json_path, html_path
    )


def _give(report: VectorsReport, json_path: Path | None, html_path: Path | None = None) -> int:
    return give_answer(vectors_answer(report), report, json_path=json_path, html_path=html_path)
