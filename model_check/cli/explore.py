"""``raft-ref explore``: a run of Raft in the browser, step by step."""

from __future__ import annotations

import webbrowser
from pathlib import Path

import click

from model_check.cli.check import read_report
from model_check.explorer.address import AddressError, RunAddress, parse_address
from model_check.explorer.run import following, known_run
from model_check.explorer.server import serve
from model_check.raft.mutants import MUTANTS


@click.command("explore")
@click.argument("address", default="", metavar="[ADDRESS]")
@click.option(
    "--mutant",
    type=click.Choice(list(MUTANTS)),
    metavar="ID",
    help="Begin with the run to the violation by this mutant of the core (see raft-ref mutants).",
)
@click.option(
    "--replay",
    "report",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Begin with the counterexample of this report, which raft-ref check --json has written.",
)
@click.option("--port", type=click.IntRange(0, 65535), default=0, help="By default, any free port.")
@click.option("--browser/--no-browser", default=True, help="Open the page in the browser.")
def explore_command(
    *, address: str, mutant: str | None, report: Path | None, port: int, browser: bool
) -> int:
    """Take a run of Raft step by step, in the browser.

    Choose what happens next: a timeout, a client request, a crash, or the arrival of a message. The
    page says what each server would do, why it refuses, and which properties hold. ADDRESS is the
    part after the question mark in the address of such a page.

    The program listens on this machine only, until it is interrupted.

    Exit codes: 0 when it is interrupted, 2 usage error.
    """
    try:
        first = _first(address, mutant, report)
    except AddressError as error:
        raise click.UsageError(str(error)) from None

    def show(url: str) -> None:
        click.echo(f"{url}\nCtrl-C ends it.")
        if browser:
            webbrowser.open(url)

    serve(first, port, show)
    return 0


def _first(address: str, mutant: str | None, report: Path | None) -> RunAddress:
    if sum(map(bool, (address, mutant, report))) > 1:
        raise click.UsageError("give an address, --mutant or --replay, not several of them")
    if mutant is not None:
        return known_run(mutant)
    if report is None:
        return parse_address(address)
    setup, actions = read_report(report)
    if setup.core is not None:
        raise click.UsageError(f"{report} is about another core, {setup.core}")
    return following(RunAddress(servers=setup.bounds.servers, mutant=setup.mutant), actions)
