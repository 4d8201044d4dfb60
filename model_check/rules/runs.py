"""Replays the stored run that shows why a rule of Raft is needed.

Its servers do anything that all other rules allow, and end up violating a property. Finding such a
run may take minutes, so its actions are stored (`model_check.raft.runs`). They are taken again
here, so that the output never shows a step that today's rules forbid.
"""

from model_check.kernel.counterexample import replay
from model_check.raft.most_general import MostGeneralRun, most_general_system
from model_check.raft.runs.replays import stale
from model_check.raft.runs.stored import kept_actions
from model_check.rules.necessity import NECESSITY
from spec.most_general.server import GUARDS
from spec.properties import ALL_PROPERTIES
from spec.rule_forms import Rule


def run_without(rule: Rule) -> MostGeneralRun | None:
    """The kept run of servers that may break ``rule``, taken again; None if it is redundant.

    Raises:
        LookupError: if no run is kept that is as `NECESSITY` says.
    """
    known = NECESSITY[rule.id]
    if known.breaks is None:
        return None
    broken = [each for each in ALL_PROPERTIES if each.name == known.breaks]
    guards = [guard for guard in GUARDS if guard is not rule]
    run = replay(most_general_system(known.searches[0], broken, guards), kept_actions(rule.id))
    if run.violation is None or len(run.moments) != known.steps:
        raise stale(rule.id)
    return run
