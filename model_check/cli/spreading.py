"""``--engine ray`` for commands that do many independent searches.

For example, ``raft-ref mutants`` has one search for each planted bug. `Spreading.search_each` runs
them one after the other, or all at once on a Ray cluster, and yields the results in order.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Literal

import click

from model_check.cli.options.groups import option_field
from model_check.cli.options.usage import given, refuse
from model_check.cli.options.values import CountOption
from model_check.cli.series import in_turn
from model_check.cli.status_line import live_status
from model_check.kernel.distributed.pool import actor_pool
from model_check.kernel.explore import Budget, Figures, ignore
from model_check.kernel.means import ADDRESS_HELP
from model_check.support.deadline import Deadline, enforced
from raft_ref.support.systems import require


@dataclass(frozen=True, kw_only=True)
class Spreading:
    """Where a command does its searches."""

    engine: Literal["local", "ray"] = option_field(
        "--engine",
        type=click.Choice(["local", "ray"]),
        default="local",
        help="local: one search after the other. ray: many at once, on a Ray cluster.",
    )
    address: str | None = option_field("--address", help=ADDRESS_HELP)
    workers: int | None = option_field(
        "--workers",
        type=CountOption(1),
        help="With --engine ray: number of searches at once; by default, one per processor.",
    )

    def is_spread(self) -> bool:
        """Whether the options choose Ray.

        Raises:
            click.UsageError: if they do not, and one was given that needs it.
        """
        if self.engine != "ray":
            refuse(given("address", "workers"), "needs --engine ray")
        return self.engine == "ray"

    def search_each[Q, A](
        self,
        questions: Sequence[Q],
        described: str,
        find: Callable[[Q, Budget, Callable[[Figures], None]], A],
        deadline: Deadline,
    ) -> Iterator[A]:
        """Yield the result of ``find`` for each question, locally or on Ray; see `in_turn`."""
        if not self.is_spread() or not questions:
            yield from in_turn(questions, described, find, deadline)
            return
        require("ray")
        actors = actor_pool(self.address, self.workers, deadline=deadline)
        with deadline.interruptible(), enforced(deadline), actors as pool:
            futures = [pool.submit(find, each, Budget(), ignore) for each in questions]
            pending = zip(questions, futures, strict=True)
            for number, (each, future) in enumerate(pending, start=1):
                with live_status(f"{number} of {len(questions)}: {described.format(each)}"):
                    found = future.result()
                yield found
