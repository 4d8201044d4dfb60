"""The command ``python -m tests.regenerate``."""

import inspect
import os
import sys
from importlib import import_module

import click

from tests.regenerate import Files

QUICK = ("schemas", "kept-runs", "locks", "tables", "state-graph", "safety-pictures", "tutorial")
"""In this order, since the tables are made from the files before them."""
SLOW = ("smallest-bounds", "what-to-log", "unsat-cores", "findings")
"""These take minutes even if nothing is stale, and the last builds other implementations."""


def generated(kind: str, names: tuple[str, ...]) -> Files:
    """The files of one kind, as they should be."""
    files = import_module(f"tests.regenerate.{kind.replace('-', '_')}").files
    try:
        inspect.signature(files).bind(*names)
    except TypeError:
        raise click.UsageError(f"too many arguments for {kind}: {' '.join(names)}") from None
    yield from files(*names)


@click.command(epilog=f"\b\nQuick kinds: {', '.join(QUICK)}\nSlow kinds: {', '.join(SLOW)}")
@click.argument("kind", required=False, type=click.Choice([*QUICK, *SLOW, "all"]), metavar="[KIND]")
@click.argument("names", nargs=-1, metavar="[NAME]...")
@click.option("--check", is_flag=True, help="Write nothing, and exit with 1 if a file is stale.")
def main(*, kind: str | None, names: tuple[str, ...], check: bool) -> None:
    """Write and name the generated files that are stale: those of the quick kinds, of KIND, or
    of `all`. NAME selects among kept runs, locks, unsat cores or findings."""
    kinds = QUICK if kind is None else (*QUICK, *SLOW) if kind == "all" else (kind,)
    is_stale = False
    for each in kinds:
        for path, text in generated(each, names):
            if not path.exists() or path.read_text("utf-8") != text:
                is_stale = True
                if not check:
                    path.write_text(text, "utf-8", newline="\n")
                click.echo(f"{'stale' if check else 'wrote'}: {os.path.relpath(path)} ({each})")
    if not is_stale:
        click.echo(f"up to date: {', '.join(kinds)}")
    if kind is None:
        click.echo(f"not checked: {', '.join(SLOW)}; name one, or `all`")
    sys.exit(1 if check and is_stale else 0)


if __name__ == "__main__":
    main()
