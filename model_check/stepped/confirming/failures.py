"""The kinds of failed steps, and the work that they waste.

A search goes on after a failed step. It reports each kind of failure once, under a *label*:

>>> failure_label("panic: tocommit(7) is out of range [lastIndex(3)]")
'Totality: panic tocommit is out of range lastIndex'
"""

import re

from model_check.findings.crashes import FATAL
from model_check.kernel.monitor import TOTALITY
from model_check.simulator.failures import HANG_COST, RESTART_COST
from model_check.stepped.confirming.step import kind_of_failure
from model_check.stepped.protocol.step_failure import StepFailed

WORDS = 12
_DIRECTORY = re.compile(r"(?<!\S)\S*/(?=[\w-]+\.\w+)")


def failure_label(description: str) -> str:
    """The first words of a failure, without directories and words that have digits."""
    kind = kind_of_failure(description)
    words = re.findall(r"\b[^\W\d]+\b", _DIRECTORY.sub("", kind.removesuffix(FATAL)))
    return f"{TOTALITY}: {' '.join(words[:WORDS])}{FATAL if kind.endswith(FATAL) else ''}"


def waste_of(failed: StepFailed) -> int:
    """The time that a failure wastes, counted in ordinary steps."""
    if failed.is_alive:
        return 0
    return HANG_COST if failed.has_hung else RESTART_COST
