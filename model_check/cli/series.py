"""Runs several searches one after the other, under one deadline.

Commands such as ``raft-ref mutants`` run one search for each item of a list. `in_turn` shows which
one is running, and keeps the results so far if time runs out.
"""

from collections.abc import Callable, Iterator, Sequence

from model_check.cli.status_line import live_progress
from model_check.kernel.explore import Budget, Figures
from model_check.support.deadline import Deadline, enforced


def in_turn[Q, A](
    questions: Sequence[Q],
    described: str,
    find: Callable[[Q, Budget, Callable[[Figures], None]], A],
    deadline: Deadline,
) -> Iterator[A]:
    """Yield the result of ``find`` for each question, until the deadline or an interrupt.

    ``described`` is a format string that names a question in the status line, such as ``"{.id}"``.
    """
    with deadline.interruptible():
        for number, each in enumerate(questions, start=1):
            if number > 1:
                deadline.check()
            starting = f"{number} of {len(questions)}: {described.format(each)}"
            with live_progress(starting) as on_progress, enforced(deadline):
                found = find(each, Budget(deadline=deadline), on_progress)
            yield found
