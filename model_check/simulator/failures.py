"""Limits on *failures*: steps in which the server under test raises an error, exits or hangs.

A search goes on after a failure. These limits keep it from reporting endless variants of one
failure, and from spending its time on restarts and timeouts. Time is counted in ordinary steps, so
that results do not depend on the machine.

The label of a failure is `TOTALITY`, optionally with a colon and the kind of failure. The label of
a stall is `PROGRESS`, a colon and its symptom.
"""

from collections.abc import Collection

from model_check.findings.crashes import HANG_KEY, failure_key
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY

MOST_KINDS = 8
"""The maximum number of failures to report whose texts differ in one word, which may be data."""
MOST_FAILURES = 64
"""The maximum number of kinds of failure to report. It ends a search whose failure texts are mostly
data, and is high enough that a library's known crashes hide no new crash."""
RESTART_COST = 50
"""The time lost to a process that has exited, as an equivalent number of steps."""
HANG_COST = 4_000
"""The time lost to a process that has hung, as an equivalent number of steps."""
MOST_WASTE = 10_000
"""The total cost of failures, in steps, at which a search is given up."""
TOO_MANY = "servers that hung, or ended their process, too often"
"""The reason that is reported when a search stops at `MOST_WASTE`."""


def is_failure(label: str) -> bool:
    """Whether ``label`` names a failure, and not a property or a rule."""
    return label.partition(":")[0] == TOTALITY


def is_stall(label: str) -> bool:
    """Whether ``label`` names a lack of progress."""
    return label.partition(":")[0] == PROGRESS


def is_known(label: str, known: Collection[str]) -> bool:
    """Whether to leave a finding unreported: its label is among the ``known`` labels, or it is a
    failure beyond the limits on their number. `PROGRESS` alone stands for all stalls."""
    if is_stall(label) and PROGRESS in known:
        return True
    if label in known or not is_failure(label):
        return label in known
    words = {*label.split()}
    failures = [{*other.split()} for other in known if is_failure(other)]
    # Two failures are alike if their texts differ in at most one word.
    alike = sum(len(words - other) <= 1 and len(other - words) <= 1 for other in failures)
    return alike >= MOST_KINDS or len(failures) >= MOST_FAILURES


def has_hung(label: str) -> bool:
    """Whether ``label`` names a server that did not answer in time."""
    return is_failure(label) and failure_key(label.partition(": ")[2]) == HANG_KEY
