"""The severity of a finding, judged by the names of the rules and properties that it violates.

`Totality` is the property that no server fails on a step, and `Progress` is the property that the
cluster recovers once faults have ended.
"""

from __future__ import annotations

from model_check.findings.cost import risks_no_data
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY


def severity_class(name: str) -> int:
    """Return a number by which the violations of two rules or properties are compared: 0 if data is
    at risk, 1 for a crash, 2 for a lack of progress, and 3 for a rule that serves only liveness."""
    return 3 if risks_no_data(name) else {TOTALITY: 1, PROGRESS: 2}.get(name, 0)
