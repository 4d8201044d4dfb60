"""Shows what a correct Raft would have done, beside a faulty one that a reader steps through.

The explorer's page may run a *mutant*, a Raft with a planted bug, or servers that break a rule.
`core_beside` replays the same actions on the *reference core*, raft-ref's own Raft.

Once the two differ, they send different messages: where the mutant grants a vote, the core refuses
it. So each delivery takes the message that the core has sent instead. An action is skipped if there
is no such message, or if its event is impossible for the core.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from model_check.explorer.moves import Move
from model_check.explorer.run import LivePosition, SubjectAction, after, beginning, move_for
from model_check.explorer.subjects import core_subject
from model_check.kernel.actions import Lose, Occur
from model_check.stepped.describe import AnyMessage


class CoreBeside(NamedTuple):
    """The reference core after the same actions as the explored servers."""

    position: LivePosition
    left_out: tuple[int, ...]
    """The numbers of the actions that could not happen to it."""


def core_beside(positions: Sequence[LivePosition]) -> CoreBeside:
    """The core after the actions that lead to the last of ``positions``."""
    setup = replace(positions[0].subject.setup, core=None, mutant=None)
    if positions[0].subject.kind == "rules":  # such a run has no action for a write that is in time
        setup = replace(setup, bounds=replace(setup.bounds, disk="sync"))
    core = beginning(core_subject(setup))
    core_message_for: dict[AnyMessage, AnyMessage] = {}
    left_out = []
    for position in positions[1:]:
        following = after(core, _counterpart(core, position.actions[-1], core_message_for))
        if following is None:
            left_out.append(position.number)
            continue
        core = following
        sent_by_core = {(type(each), each.destination): each for each in _just_sent(core)}
        for each in _just_sent(position):
            if each in _just_sent(core):
                core_message_for[each] = each
            elif (type(each), each.destination) in sent_by_core:
                core_message_for[each] = sent_by_core[type(each), each.destination]
    return CoreBeside(core, tuple(left_out))


def _just_sent(position: LivePosition) -> tuple[AnyMessage, ...]:
    moment = position.moment
    return () if moment is None or moment.outcome is None else moment.outcome.messages


def _counterpart(
    core: LivePosition, action: SubjectAction, core_message_for: dict[AnyMessage, AnyMessage]
) -> Move:
    """Return the core's move for ``action``, with its own message and its first choice of step."""
    # The number 0 means that the core has never sent this message.
    if not isinstance(action, Occur) and not move_for(core, action).number:
        action = replace(action, message=core_message_for.get(action.message, action.message))
    return move_for(core, action if isinstance(action, Lose) else replace(action, choice=0))
