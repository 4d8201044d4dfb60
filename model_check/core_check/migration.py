"""Upgrades a JSON report of ``check`` that an earlier release wrote, so that it can be replayed.

`model_check.core_check.report.parse_report` passes each report through `upgraded_report` first. An
old report gets the fields that have been added since, and the present id of its mutant.
"""

import json
from collections.abc import Mapping

from model_check.raft.mutants.renamed import RENAMED_MUTANTS

ADDED_FIELDS: Mapping[str, object] = {"control_states": None}
"""The fields without a default that the first release did not write, and what it meant."""


def upgraded_report(text: str) -> str:
    """``text`` as it would be written now. Anything but a report of ``check`` stays as it is."""
    try:
        report = json.loads(text)
    except ValueError, RecursionError:
        return text
    if not isinstance(report, dict) or ADDED_FIELDS.keys() <= report.keys():
        return text
    if isinstance(mutant := report.get("mutant"), str):
        report["mutant"] = RENAMED_MUTANTS.get(mutant, mutant)
    return json.dumps({**ADDED_FIELDS, **report})
