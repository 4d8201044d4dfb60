"""The options that choose how ``check`` and ``conform explore`` search the states of a cluster.

Breadth-first search is exhaustive. A *beam search* follows only some states at each depth, so it
goes deeper, but may miss a bug. `Means` has the other settings of the search engine.
"""

from dataclasses import dataclass, replace
from typing import Literal

import click

from model_check.cli.options.groups import option_field
from model_check.cli.options.usage import given, refuse
from model_check.cli.options.values import CountOption
from model_check.kernel.explore import Beam
from model_check.kernel.means import COMPILED_ENGINES, Means
from model_check.kernel.symbolic.control import MOST_SYMBOLIC_NODES


@dataclass(frozen=True, kw_only=True)
class BeamOptions:
    """The options that choose between breadth-first search and a beam search."""

    search: Literal["bfs", "beam"] = option_field(
        "--search",
        type=click.Choice(["bfs", "beam"]),
        default="bfs",
        help="bfs: explore everything within the bounds. beam: go deeper, but follow only some "
        "of the states at each depth, so that bugs may be missed.",
    )
    width: int = option_field(
        "--width",
        type=CountOption(1),
        default=Beam().width,
        help="With --search beam: how many states to follow at each depth, of those that look "
        "the same to the properties.",
    )
    seed: int = option_field(
        "--seed",
        type=CountOption(0),
        default=Beam().seed,
        help="Seed of the plan's guided runs, or of the choice of --search beam. The same "
        "seed finds the same; a beam search also needs the same number of workers.",
    )


def completed_means(chosen: Means, beam: BeamOptions, servers: int) -> Means:
    """Return the engine options ``chosen`` with the beam filled in, if ``--search`` asks for one.

    Raises:
        click.UsageError: if an option was given that needs another one.
    """
    if chosen.engine == "symbolic" and servers > MOST_SYMBOLIC_NODES:
        raise click.UsageError(f"--engine symbolic takes at most {MOST_SYMBOLIC_NODES} servers")
    if beam.search == "bfs":
        refuse(given("width"), "needs --search beam")
        return chosen
    if chosen.engine not in COMPILED_ENGINES:
        raise click.UsageError("--search beam needs --engine compiled or ray")
    return replace(chosen, beam=Beam(width=beam.width, seed=beam.seed))
