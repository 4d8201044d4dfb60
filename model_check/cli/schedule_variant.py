"""The part of ``raft-ref schedule`` that judges what a user's variant of the core declares.

A schedule is played on the core's adapter, which shows too little for a variant's own properties
and rules. So these are judged first, on the core itself. The run on the adapter then leaves
out those of Raft that they replace.
"""

from dataclasses import replace

from model_check.cli.check_replay import export_run
from model_check.cli.options.usage import as_usage_error
from model_check.cli.sinks import Sinks
from model_check.core_check.answer import (
    own_properties_caveat,
    own_rules_caveat,
    violating_run_answer,
)
from model_check.core_check.report import replay_report
from model_check.explain.statements import why_unreproduced
from model_check.explorer.moves import AddressError
from model_check.explorer.schedules import on_core
from model_check.kernel.counterexample import replay
from model_check.output.answer import Answer, Row
from model_check.raft.additions import Additions
from model_check.raft.check import Setup
from model_check.stepped.schedules.steps import TextSchedule
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID


def own_names(additions: Additions) -> frozenset[str]:
    """Return the names of the variant's own properties and rules."""
    return frozenset((*additions.properties, *(rule.id for rule in additions.stated.rules)))


def own_caveats(chosen: Setup) -> list[Row]:
    """Return the rows that name the variant's properties and rules among those ``chosen``."""
    return [
        own_properties_caveat(chosen.own_properties),
        *[own_rules_caveat(chosen)] * chosen.rules,
    ]


def answered_on_core(schedule: TextSchedule, chosen: Setup, sinks: Sinks) -> int | None:
    """If the run violates one of the variant's own properties or rules among those ``chosen``, or
    cannot be judged to its end, give that answer, and return its exit code."""
    if not (own := own_names(chosen.additions)):
        return None
    with as_usage_error():
        try:
            cluster, played = on_core(schedule)
        except AddressError:  # the run on the adapter says which step cannot be taken
            return None
        setup = replace(
            cluster.setup(),
            core=chosen.core,
            mutant=chosen.mutant,
            any_events=True,
            properties=chosen.properties,
            rules=chosen.rules,
            ignored=frozenset({*RULES_BY_ID, *PROPERTY_NAMES} - own),
        )
        run = replay(setup.system(), played.actions)
    if run.violation is not None:
        answer = violating_run_answer(setup, run)
    elif run.not_enabled is not None:
        answer = Answer(verdict="inconclusive", headline=why_unreproduced(run))
    else:
        return None
    exit_code = sinks.give(
        replace(answer, caveats=own_caveats(chosen)),
        replay_report(run, "violated" if run.violation else "inconclusive"),
    )
    if run.violation is not None:
        export_run(setup, run, sinks.rendering)
    return exit_code
