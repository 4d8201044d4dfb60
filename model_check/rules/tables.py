"""The tables that ``raft-ref rules`` and ``raft-ref rules profiles`` print.

A *rule* is a condition on one step of one server, such as "vote once in a term". A *profile* is a
set of safe deviations from the rules, as a known library has them. Nothing is searched here: the
need for each rule comes from the record in `model_check.rules.necessity`.
"""

from collections.abc import Iterable

from model_check.explain.statements import describe_exercised
from model_check.liveness.mutants import NEEDED_FOR_LIVENESS
from model_check.output.answer import Table
from model_check.raft.mutants.catalogue import breaking, name_of
from model_check.rules.necessity import NECESSITY
from spec.monitor.profiles import PROFILES
from spec.rule_forms import Rule


def rules_table(chosen: Iterable[Rule]) -> Table:
    """A row for each rule. Its facts are lines of one cell, so that it fits any terminal."""
    rows = []
    for rule in chosen:
        facts = {
            "cites": rule.citation,
            "obeyed by": name_of(rule.implemented_by),
            "can be broken once": describe_exercised(rule),
            "mutants that break it first": ", ".join(breaking(rule)),
            "what breaks without it": describe_need(rule),
        }
        lines = [rule.statement, *(f"{label}: {text}" for label, text in facts.items() if text)]
        rows.append((rule.id, "\n".join(lines)))
    return Table(("rule", "statement"), rows)


def profiles_table() -> Table:
    """A row for each deviation of each built-in profile."""
    header = ("profile", "membership", "deviation", "from the rule", "what is tolerated, and why")
    rows = []
    for profile in PROFILES.values():
        variant = ["any"] if profile.membership is None else sorted(profile.membership) or ["fixed"]
        about = profile.name, ", ".join(variant)
        rows += [(*about, each.id, each.rule.id, each.statement) for each in profile.deviations]
        if not profile.deviations:
            rows.append((*about, "none", "", ""))
    return Table(header, rows)


def describe_need(rule: Rule) -> str:
    """The known result of ``raft-ref rules necessary``, for a rule of any kind."""
    if rule.group == "timer":
        return "serves liveness; no search shows its need"
    if rule.id not in NEEDED_FOR_LIVENESS:
        return str(NECESSITY[rule.id])
    return f"needed for liveness: {NEEDED_FOR_LIVENESS[rule.id].expected}"
