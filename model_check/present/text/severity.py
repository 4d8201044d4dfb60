"""How bad it is to violate a property or to break a rule."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from model_check.findings.cost import SAFETY, risks_no_data
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.present.text.answer import AnswerRow, Severity
from model_check.present.text.worst_cases import at_worst
from spec.rules import RULES_BY_ID

_LOST = "lost commits"
_PREVENTED = {
    "apply": "diverging state machines",
    "read": "stale reads",
    **dict.fromkeys(("append", "log", "snapshot"), f"diverging logs and {_LOST}"),
    **dict.fromkeys(
        ("disk", "election", "membership", "restart", "term", "vote"),
        f"two leaders in a term and {_LOST}",
    ),
}
"""By the group of a safety rule: the harm that the group guards against."""

ONLY_LIVENESS = ", since the rule serves only liveness"


def severity_of(names: Sequence[str], harmful: Collection[str] = ()) -> Severity:
    """The severity of a cause that violates ``names``. No ``harmful`` rule is called minor."""
    if any(name in SAFETY for name in names):
        return "SAFETY BUG"
    if TOTALITY in names:
        return "CRASH"
    if PROGRESS in names:
        return "PROGRESS BUG"
    is_safe = all(risks_no_data(name) and name not in harmful for name in names)
    return "minor" if is_safe else "BROKEN RULE"


def risk_of(names: Sequence[str], harmful: Collection[str] = ()) -> str:
    """The risk of a cause that violates ``names``, in words."""
    if names[0] in SAFETY:
        return SAFETY[names[0]]
    if severity_of(names, harmful) == "minor":
        return f"no data is at risk{ONLY_LIVENESS}; {at_worst(names)}"
    if severity_of(names) == "minor":
        return "a harmful run of another cause breaks this rule, too"
    if all(name in RULES_BY_ID and RULES_BY_ID[name].group == "client" for name in names):
        return "clients may be sent to the wrong server"
    rules = (RULES_BY_ID[name] for name in names if name in RULES_BY_ID)
    group = next((each.group for each in rules if not risks_no_data(each.id)), "")
    return f"safety may be at risk: rules of this kind prevent {_PREVENTED.get(group, _LOST)}"


def rule_row(name: str) -> AnswerRow:
    """The rule with its section of the paper; an empty row if ``name`` is no rule."""
    if (rule := RULES_BY_ID.get(name)) is None:
        return "rule", ""
    section = rule.citation.partition(";")[0].partition(":")[0]
    return "rule", f"{name} ({section}): {rule.statement}"
