"""Facts about a server that becomes a candidate again in a term in which it has been one before.

The rules forbid that, but some libraries do it safely. Their *profiles* allow it under conditions
that name these facts; `quantities` registers them. In the docstrings, "it" is that server.
"""

from collections.abc import Iterator

from spec.observation.extensions.elections import LOST_CANDIDACY
from spec.observation.observed_step import ObservedStep


def is_intact(step: ObservedStep) -> Iterator[bool]:
    """Whether it has stood in this term with the log that it has now, and has since sent and
    committed nothing as leader."""
    ends = {(it.state.log.last_term, it.state.log.last_index) for it in (step.before, step.after)}
    yield step.keeps_term and ends == {step.before.evidence.candidacy}


def is_intact_or_lost(step: ObservedStep) -> Iterator[bool]:
    """Whether that holds, or another leader of the term has changed its log since."""
    is_lost = step.keeps_term and step.before.evidence.candidacy == LOST_CANDIDACY
    yield is_lost or all(is_intact(step))
