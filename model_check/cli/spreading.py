"""``--engine ray`` for commands that do many independent searches."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from functools import partial
from typing import Any, TypeVar

import click

from model_check.cli.options.groups import with_options
from model_check.cli.options.usage import given, refuse
from model_check.cli.options.values import CountOption
from model_check.cli.output import in_turn, live_status
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.distributed.pool import ActorExecutor, actor_pool
from model_check.kernel.explore import Budget, Figures, ignore
from model_check.kernel.means import ADDRESS_HELP
from raft_ref.entry.systems import require

_F = TypeVar("_F", bound=Callable[..., Any])
Q = TypeVar("Q")
A = TypeVar("A")


def spreading_options(command: _F) -> _F:
    """Give ``command`` the options that the functions below read."""
    option = partial(click.option, expose_value=False, callback=_keep)
    return with_options(
        command,
        option(
            "--engine",
            type=click.Choice(["local", "ray"]),
            default="local",
            help="local: one search after the other. ray: many at once, on a Ray cluster.",
        ),
        option("--address", help=ADDRESS_HELP),
        option(
            "--workers",
            type=CountOption(1),
            help="With --engine ray: number of searches at once; by default, one per processor.",
        ),
    )


def _keep(context: click.Context, option: click.Parameter, value: object) -> None:
    context.meta.setdefault(__name__, {})[option.name] = value


def is_spread() -> bool:
    """Whether the options of the current command choose Ray."""
    context = click.get_current_context()
    if context.meta[__name__]["engine"] == "ray":
        return True
    refuse(given(context, ["address", "workers"]), "needs --engine ray")
    return False


def chosen_pool(deadline: Deadline | None = None) -> AbstractContextManager[ActorExecutor]:
    """The workers on Ray that the options of the current command choose."""
    require("ray")
    chosen = click.get_current_context().meta[__name__]
    return actor_pool(chosen["address"], chosen["workers"], deadline=deadline)


def search_each(
    questions: Sequence[Q],
    described: str,
    find: Callable[[Q, Budget, Callable[[Figures], None]], A],
    deadline: Deadline,
) -> Iterator[A]:
    """As `in_turn`, on the engine that the options of the current command choose."""
    if not is_spread() or not questions:
        yield from in_turn(questions, described, find, deadline)
        return
    try:
        with enforced(deadline), chosen_pool(deadline) as pool:
            futures = [pool.submit(find, each, Budget(), ignore) for each in questions]
            for number, (each, future) in enumerate(zip(questions, futures, strict=True), start=1):
                with live_status(f"{number} of {len(questions)}: {described.format(each)}"):
                    found = future.result()
                yield found
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
