"""The kinds of failed steps, and the work that they waste.

A search goes on after a failed step. It reports each kind of failure once, under a *label*:

>>> failure_label("panic: tocommit(7) is out of range [lastIndex(3)]")
'Totality: panic tocommit is out of range lastIndex'
"""

from __future__ import annotations

import re
from collections.abc import Collection

from model_check.kernel.monitor import TOTALITY
from model_check.oracle.adapter.cluster import StepFailed
from model_check.oracle.adapter.process import NO_ANSWER
from model_check.oracle.foreign.step import kind_of_failure

MOST_KINDS = 8
"""Further kinds are not reported: their texts may differ only by the data in them."""
WORDS = 12
RESTART, HANG = 50, 4_000
"""A process that has ended, and one that has hung, count as so many steps."""
MOST_WASTE = 10_000
"""A rung is given up once its failures count as so many steps."""
TOO_MANY = "servers that hung, or ended their process, too often"
_DIRECTORY = re.compile(r"(?<!\S)\S*/(?=[\w-]+\.\w+)")


def failure_label(description: str) -> str:
    """The first words of a failure, without directories and words that have digits."""
    words = re.findall(r"\b[^\W\d]+\b", _DIRECTORY.sub("", kind_of_failure(description)))
    return f"{TOTALITY}: {' '.join(words[:WORDS])}"


def is_failure(label: str) -> bool:
    """Whether a label is that of a failure, and not the name of a property or a rule."""
    return label.partition(":")[0] == TOTALITY


def has_hung(label: str) -> bool:
    """Whether a label is that of a server that did not answer in time."""
    return label.startswith(f"{TOTALITY}: {NO_ANSWER}")


def is_known(label: str, known: Collection[str]) -> bool:
    """Whether a finding with this label need not be reported after the ``known`` ones."""
    return label in known or (is_failure(label) and sum(map(is_failure, known)) >= MOST_KINDS)


def waste_of(failed: StepFailed) -> int:
    """The steps that could have been taken in the time that a failure takes."""
    return 0 if failed.is_alive else HANG if failed.has_hung else RESTART
