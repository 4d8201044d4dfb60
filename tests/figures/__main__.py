"""The command ``python -m tests.figures``."""

import os
import sys
import time
from collections.abc import Sequence

import click

from model_check.bench.installations import BenchFailed
from tests.figures import record
from tests.figures.steps import STEPS
from tests.regenerate import require_known, tables


def _group(name: str) -> str:
    return name.partition("/")[0]


GROUPS = [*dict.fromkeys(map(_group, STEPS))]


def measure(names: Sequence[str], *, again: bool) -> list[str]:
    """Measure and store the figures that this source lacks; return the names of those that fail."""
    figures, source, failed = record.read(), record.source_digest(), []
    if again:  # stored now, so that the plain command continues after an interruption
        for name in figures.keys() & {*names}:
            figures[name].source = ""
        record.write(figures)
    for name in names:
        step, started = STEPS[name], time.monotonic()
        current = {key: each for key, each in figures.items() if each.source == source}
        if name in current and not step.is_summary:
            continue
        click.echo(f"{name}: ", nl=False)
        try:
            values = step.run(current)
        except BenchFailed as error:
            click.echo(f"FAILED: {error}")
            failed.append(name)
            continue
        figures[name] = record.Figure(
            release=record.release(),
            machine=record.machine(),
            method=step.method,
            source=source,
            values=values,
        )
        record.write(figures)
        shown = ", ".join(f"{key} {value}" for key, value in values.items())
        click.echo(f"{shown} (took {time.monotonic() - started:.0f} s)")
    return failed


def write_pages() -> None:
    for page, text in tables.files():
        if page.read_text("utf-8") != text:
            page.write_text(text, "utf-8", newline="\n")
            click.echo(f"wrote: {os.path.relpath(page)}")


@click.command(epilog=f"Groups: {', '.join(GROUPS)}")
@click.argument("names", nargs=-1, metavar="[GROUP|GROUP/SUBJECT]...")
@click.option("--again", is_flag=True, help="Also repeat what was measured on this source.")
def main(*, names: tuple[str, ...], again: bool) -> None:
    """Measure the published figures, and write their tables. Use an idle machine with Go, Cargo,
    Java and Maven.

    Each figure is stored at once, and is skipped until the packages' source changes. So repeat the
    command after an interruption. A figure that fails keeps its earlier value and release; the
    exit code is then 1.
    """
    require_known(names, [*GROUPS, *STEPS])
    chosen = [name for name in STEPS if not names or {name, _group(name)} & {*names}]
    try:
        failed = measure(chosen, again=again)
    finally:
        write_pages()
    click.echo(f"failed: {', '.join(failed)}" if failed else "measured on this source")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
