"""How many failed steps a search reports, and how much time it lets them waste."""

from __future__ import annotations

from collections.abc import Collection

from model_check.kernel.monitor import TOTALITY

MOST_KINDS = 8
"""Further kinds are not reported: their texts may differ only by the data in them."""
RESTART, HANG = 50, 4_000
"""A process that has ended, and one that has hung, count as so many steps."""
MOST_WASTE = 10_000
"""A rung is given up once its failures count as so many steps."""
NO_ANSWER = "no answer in"
TOO_MANY = "servers that hung, or ended their process, too often"


def is_failure(label: str) -> bool:
    """Whether a label is that of a failure, and not the name of a property or a rule."""
    return label.partition(":")[0] == TOTALITY


def is_known(label: str, known: Collection[str]) -> bool:
    """Whether a finding with this label need not be reported after the ``known`` ones."""
    return label in known or (is_failure(label) and sum(map(is_failure, known)) >= MOST_KINDS)


def has_hung(label: str) -> bool:
    """Whether a label is that of a server that did not answer in time."""
    return label.startswith(f"{TOTALITY}: {NO_ANSWER}")
