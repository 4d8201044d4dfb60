"""The parts of the command line that ``check`` and ``conform`` share when they run a ladder."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future
from pathlib import Path
from typing import Any, TypeVar, get_args

import click
import msgspec
from rich.table import Table

from model_check.cli.options import deadline_of, given, refuse, with_options
from model_check.cli.output import prepare_explorer, require_writable, usable
from model_check.cli.spreading import chosen_pool, is_spread, spreading_options
from model_check.kernel.deadline import Deadline
from model_check.present.text.ladder import describe_last_rung
from model_check.present.text.summary import describe_bounds
from model_check.present.text.tables import show_table
from model_check.raft.check import Setup
from model_check.studies.ladder.climb import Climb, F, Subject, climb
from model_check.studies.ladder.detection import KNOWN_BUGS, MatrixCell, detection, ladder
from model_check.studies.ladder.measure import CellKey, measure_cell, measure_matrix
from model_check.studies.ladder.rungs import DEPTHS, RUNG_FEATURES, RUNGS, Rung, SubjectKind

_C = TypeVar("_C", bound=Callable[..., Any])

LADDER_OPTIONS = ("depth", "stop_at_first", "junit_path", "features")


def ladder_options(command: _C) -> _C:
    """Give ``command`` the options of a ladder."""
    return with_options(
        command,
        click.option(
            "--depth",
            type=click.Choice(list(DEPTHS)),
            default="standard",
            help="The budget of the ladder by name: 20s, 2m or 20m. Above 2m, it has more rungs.",
        ),
        click.option("--stop-at-first", is_flag=True, help="End the ladder at its first finding."),
        click.option(
            "--junit",
            "junit_path",
            type=click.Path(dir_okay=False, path_type=Path),
            help="Write the result of the ladder to this file as JUnit XML.",
        ),
    )


def is_ladder(context: click.Context, by_hand: Iterable[str]) -> bool:
    """Whether none of the parameters is given that choose a single search ``by_hand``.

    Raises:
        click.UsageError: if one is given together with an option of the ladder.
    """
    chosen = given(context, by_hand)
    if chosen:
        refuse(
            given(context, LADDER_OPTIONS),
            f"is for the ladder, but {chosen[0]} chooses a single search",
        )
    return not chosen


def ladder_deadline(context: click.Context) -> Deadline:
    """The deadline of the ladder.

    Raises:
        click.ClickException: if the options give two budgets, or a file that cannot be written.
    """
    params = context.params
    require_writable(params["junit_path"])
    if params["max_seconds"] is not None:
        refuse(given(context, ["depth"]), "names a budget: give either that or --budget")
    return deadline_of(params["max_seconds"] or DEPTHS[params["depth"]])


def run_ladder(context: click.Context, subject: Subject[F], deadline: Deadline) -> Climb[F]:
    """Run the ladder, with a line on standard error after each rung."""
    subject.profile.require(subject.features)
    if context.params["profile"] is not None:
        subject.fallbacks = ()
    return climb(
        subject,
        ladder(subject.kind, deadline.seconds or 0, subject.features),
        deadline,
        stop_at_first=context.params["stop_at_first"],
        on_rung=lambda so_far: click.echo(describe_last_rung(so_far), err=True),
    )


def write_junit(context: click.Context, text: str) -> None:
    """Write the file of ``--junit``, if there is one."""
    if (path := context.params["junit_path"]) is not None:
        with usable(path):
            path.write_text(text, "utf-8")


_kind_option = click.option(
    "--of",
    "kind",
    type=click.Choice(get_args(SubjectKind)),
    default="core",
    help="core: the ladder of raft-ref check. adapter: that of raft-ref conform.",
)


@click.command("check rungs")
@_kind_option
def rungs_command(*, kind: SubjectKind) -> int:
    """List the rungs of the ladder, with their bounds and the known bugs found up to each."""
    table = Table("rung", "looks for", "within", f"of {len(KNOWN_BUGS)} bugs")
    so_far: dict[str, tuple[str, ...]] = {}
    for rung in ladder(kind, DEPTHS["deep"], RUNG_FEATURES):
        so_far[rung.name] = ()
        within = describe_bounds(Setup(bounds=rung.bounds), of_our_core=kind == "core")
        if rung.plan is not None:
            runs = " and ".join(rung.plan.kinds) or "random schedules"
            within = f"{rung.bounds.servers} servers, playing {runs}"
        power = detection(kind, so_far, features=RUNG_FEATURES)
        found = "not measured" if rung.stage == "deep" else str(len(power.found))
        table.add_row(rung.name, rung.looks_for, within, found)
    show_table(table)
    return 0


@click.command("mutants detection")
@_kind_option
@spreading_options
@click.argument("path", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path))
def detection_command(*, kind: SubjectKind, path: Path) -> int:
    """Measure which rung finds which known bug, and in which order the rungs find them soonest.

    FILE gets a line for each rung and mutant that was tried. Lines that it already has are not
    measured again. The ladders use the files in model_check/studies/ladder/.

    Exit codes: 0 it was measured, 2 usage error, 4 interrupted: run it again to continue.
    """
    require_writable(path)
    try:
        stored = msgspec.json.Decoder(MatrixCell).decode_lines(
            path.read_bytes() if path.exists() else b""
        )
    except msgspec.DecodeError as error:
        raise click.ClickException(
            f"{path} has other contents: {error}; choose another file"
        ) from None
    known = {(cell.rung, cell.mutant): cell for cell in stored}
    pool = click.get_current_context().with_resource(chosen_pool()) if is_spread() else None
    begun: dict[CellKey, Future[MatrixCell]] = {}

    def prefetch(keys: Sequence[CellKey]) -> None:
        if pool is not None:
            for rung, mutant in keys[: pool.count]:
                if (rung.name, mutant) not in known and (rung, mutant) not in begun:
                    begun[rung, mutant] = pool.submit(_measured, kind, rung, mutant)

    def measure(rung: Rung, mutant: str | None) -> MatrixCell:
        if (rung.name, mutant) in known:
            return known[rung.name, mutant]
        click.echo(f"{rung.name} on {mutant or 'the unchanged core'}", err=True)
        cell = _measured(kind, rung, mutant) if pool is None else begun[rung, mutant].result()
        with path.open("ab") as file:
            file.write(msgspec.json.encode(cell) + b"\n")
        return cell

    cells = list(measure_matrix(RUNGS[kind], KNOWN_BUGS, measure, prefetch=prefetch))
    path.write_bytes(msgspec.json.Encoder().encode_lines(cells))
    found = {cell.mutant for cell in cells if cell.found_by}
    click.echo(f"the rungs find {len(found)} of the {len(KNOWN_BUGS)} known bugs")
    return 0


def _measured(kind: SubjectKind, rung: Rung, mutant: str | None) -> MatrixCell:
    prepare_explorer()  # on the machine that measures, and before its clock starts
    return measure_cell(kind, rung, mutant)
