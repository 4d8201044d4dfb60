"""The option with which a user accepts a pass that has not tested a main property.

A check without findings is inconclusive if its runs never gave a property a chance to fail, for
example since no second leader was elected (`model_check.adequacy`). ``--allow-untested`` names the
properties for which the user does not demand that.
"""

from collections.abc import Callable, Collection, Sequence
from typing import Any

import click

from model_check.adequacy import OPTION


def untested_option[F: Callable[..., Any]](names: Collection[str]) -> Callable[[F], F]:
    """Return ``--allow-untested`` for some of ``names``, as the parameter ``allow_untested``."""

    def chosen(_context: object, _option: object, lists: Sequence[str]) -> frozenset[str]:
        given = frozenset(name.strip() for each in lists for name in each.split(","))
        if unknown := given.difference(names):
            raise click.BadParameter(f"{min(unknown)!r} is not one of {', '.join(names)}")
        return given

    return click.option(
        OPTION,
        "allow_untested",
        metavar="NAME,...",
        multiple=True,
        callback=chosen,
        help=f"Pass even if these had no chance to fail: some of {', '.join(names)}. They are "
        "still checked.",
    )
