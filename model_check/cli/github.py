"""``--github`` of ``check`` and ``prove core``: their answer as annotations of GitHub Actions."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import click

from model_check.output.rows import as_rows
from model_check.present.text.answer import ShortAnswer
from raft_ref.entry.github import annotation


def _remember(context: click.Context, _option: object, is_given: bool) -> None:
    context.meta[__name__] = is_given


github_option = click.option(
    "--github",
    is_flag=True,
    expose_value=False,
    callback=_remember,
    help="Also print counterexamples, and any other failure, as GitHub annotations.",
)


def wants_annotations() -> bool:
    """Whether the running command has been given ``--github``."""
    context = click.get_current_context(silent=True)
    return context is not None and bool(context.meta.get(__name__))


def annotate(answer_of: Callable[[], ShortAnswer]) -> None:
    """With ``--github``, print the annotations of an answer that is no pass.

    They go to standard error, which GitHub reads too: standard output may hold a report.
    """
    if click.get_current_context().meta.get(__name__) and not (answer := answer_of()).is_pass:
        for text in _texts(answer):
            click.echo(annotation(answer.headline.partition(":")[0], text), err=True)


def _texts(answer: ShortAnswer) -> Iterator[str]:
    """Yield the text of each cause, with its run; without a cause, why there is no verdict."""
    for cause in answer.causes:
        headline = answer.headline if cause is answer.causes[0] else ""  # it describes the worst
        lines = [headline, f"{cause.severity}: {cause.title}", *as_rows(cause.rows)]
        for step in cause.steps:
            lines += [f"{step.place:>4}  {step.text}", step.mark and f"      ^ {step.mark}"]
        yield "\n".join(filter(None, lines))
    if not answer.causes:
        rows = [(label, text) for label, text, *_ in answer.caveats]
        yield "\n".join([answer.headline, *as_rows([*rows, ("next", answer.advice)])])
