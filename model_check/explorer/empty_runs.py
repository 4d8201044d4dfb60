"""Explains to a reader why a page of the explorer, which steps through Raft runs, opens empty.

Its menus offer *mutants*, which are changed forms of raft-ref's own Raft, and rules to leave out.
Each usually opens with a stored run to a violation of safety. But some changes are harmless, or
cost only liveness, which no finite run can show. Those get a text instead.
"""

from collections.abc import Iterator

from model_check.explorer.address import RunAddress
from model_check.raft.mutants.catalogue import ALL_MUTANTS, MUTANTS
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.runs.stored import kept_actions
from model_check.rules.necessity import NECESSITY
from spec.rules import RULES_BY_ID

_NO_RUN = "There is no stored run"


def why_empty(address: RunAddress) -> Iterator[str]:
    """Yield the paragraphs for a page of ``address``; none if it has a run, or needs none."""
    cluster = address.cluster
    if address.run:
        return
    if address.rule:
        yield _of_liveness_rule(address.rule, has_mutant=bool(cluster.mutant))
    if cluster.named_core.is_own:
        yield (
            f"{_NO_RUN} for code of yours. Search for a violation here, or save one with "
            f"`raft-ref check {cluster.named_core.option} --json FILE`, and open that with "
            "`raft-ref explore --replay FILE`."
        )
    elif cluster.mutant and not kept_actions(cluster.mutant):
        yield _of_mutant(ALL_MUTANTS[cluster.mutant])
    elif cluster.without and not kept_actions(cluster.without):
        proved = NECESSITY[cluster.without].proved_redundant
        how = "are proved without it, for fixed members" if proved else "held in every search"
        yield (
            f"{_NO_RUN}, because {cluster.without} is redundant: the properties that relate "
            f"several servers {how}. `raft-ref rules --id {cluster.without}` says more."
        )


def _of_liveness_rule(rule: str, *, has_mutant: bool) -> str:
    statement = f"{rule} serves liveness, not safety: {RULES_BY_ID[rule].statement}"
    if has_mutant:
        return f"{statement} The mutant on this page breaks it."
    return (
        f"{statement} {_NO_RUN} without it, because it is about timers, and here you decide when "
        "each timer fires."
    )


def _of_mutant(mutant: Mutant) -> str:
    if mutant.id not in MUTANTS:
        why = "costs liveness, and the explorer checks safety"
        advice = f"`raft-ref mutants liveness --id {mutant.id}` shows the harm."
    elif mutant.stops_progress:
        why = "stops progress, and the explorer checks safety"
        advice = f"`raft-ref check --mutant {mutant.id} --depth quick` searches for the stall."
    else:
        why = "violates no safety property"
        advice = "As you take steps, each server shows where it differs from the core."
    return f"{_NO_RUN}, because this change {why}. {mutant.explanation} {advice}"
