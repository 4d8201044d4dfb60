"""The options that say how to explore."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click

from model_check.cli.options.groups import with_options
from model_check.cli.options.settings import chosen_options
from model_check.cli.options.usage import given, refuse
from model_check.cli.options.values import CountOption
from model_check.kernel.explore import Beam
from model_check.kernel.means import COMPILED_ENGINES, Means
from model_check.kernel.symbolic.control import MOST_SYMBOLIC_NODES

_F = TypeVar("_F", bound=Callable[..., Any])


def beam_options(command: _F) -> _F:
    """Give ``command`` the options of a beam search, for `means_from`."""
    return with_options(
        command,
        click.option(
            "--search",
            type=click.Choice(["bfs", "beam"]),
            default="bfs",
            help="bfs: explore everything within the bounds. beam: go deeper, but follow only some "
            "of the states at each depth, so that bugs may be missed.",
        ),
        click.option(
            "--width",
            type=CountOption(1),
            default=Beam().width,
            help="With --search beam: how many states to follow at each depth, of those that look "
            "the same to the properties.",
        ),
        click.option(
            "--seed",
            type=CountOption(0),
            default=Beam().seed,
            help="Seed of the ladder's guided runs, or of the choice of --search beam. The same "
            "seed finds the same; a beam search also needs the same number of workers.",
        ),
    )


def means_from(context: click.Context) -> Means:
    """How to explore.

    Raises:
        click.UsageError: if an option was given that needs another one.
    """
    chosen, params = chosen_options(context, Means), context.params
    if params["engine"] == "symbolic" and params["servers"] > MOST_SYMBOLIC_NODES:
        raise click.UsageError(f"--engine symbolic takes at most {MOST_SYMBOLIC_NODES} servers")
    if params["search"] == "bfs":
        refuse(given(context, ["width", "seed"]), "needs --search beam")
        return Means(**chosen)
    if params["engine"] not in COMPILED_ENGINES:
        raise click.UsageError("--search beam needs --engine compiled or ray")
    return Means(**chosen, beam=Beam(width=params["width"], seed=params["seed"]))
