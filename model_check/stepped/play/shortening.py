"""Shortens and confirms the run in which a player has found a violation.

`confirmed_finding` first uses the general shortener of `model_check.simulator`, which keeps only
the final violation. If the short run has other labels, such as another first broken rule, it may
show another bug. `minimal_finding` then shortens the original run instead, and keeps all its
labels.
"""

from collections.abc import Collection, Iterator
from typing import cast

from model_check.encoding.messages import AdapterMessage
from model_check.findings.promises import is_promise
from model_check.kernel.actions import Action
from model_check.kernel.shortening import in_sweeps, omitting, shorten
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened
from model_check.stepped.confirming.determinism import NotRepeated, RunInputs
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.play.player import Player
from model_check.support.deadline import REPLAY_GRACE, Deadline
from raft_ref.event_kinds import EnvironmentEvent


def confirmed_finding(
    player: Player, found: ReplayedViolation, deadline: Deadline | None = None
) -> ReplayedViolation:
    """Shorten the run that a player has ``found``, and confirm it on a new process.

    When the deadline passes, or on an interrupt, the run stays as short as it is by then.
    Shortening ends early enough to confirm it.

    Raises:
        AdapterFailed: if the violation does not occur again.
        OutOfTime: if there is no time to confirm it.
    """
    deadline = deadline or Deadline()
    if not found.run.moments:  # the initial state violates a property, which no step can show
        player.confirm(found.run)
        return found
    began = deadline.left
    name = found.label if is_promise(found.label) else found.violation.property
    with deadline.finishing(REPLAY_GRACE):
        run = Run.of(player.servers, _in_time(found, deadline), only=name)
    cost = 0.0 if began is None or deadline.left is None else began - deadline.left
    if run.violated != name:
        raise NotRepeated(
            "the servers are not deterministic: a run violated something, but not when it was "
            "played again",
            inputs=RunInputs.of(
                player.setup.adapter, (moment.action for moment in found.run.moments)
            ),
        )
    # `cost` is the time of one replay. Shortening leaves enough time for three more.
    with deadline.sparing(3 * cost):
        finding = _shortened(player, run, found, deadline)
    with deadline.finishing(REPLAY_GRACE):
        player.confirm(finding.run, deadline.check)
    return finding


def _in_time(
    finding: ReplayedViolation, deadline: Deadline
) -> Iterator[Action[EnvironmentEvent, AdapterMessage]]:
    for moment in finding.run.moments:
        deadline.check()
        yield cast("Action[EnvironmentEvent, AdapterMessage]", moment.action)


def _shortened(
    player: Player, run: Run[AdapterMessage], found: ReplayedViolation, deadline: Deadline
) -> ReplayedViolation:
    moves = shortened(run, deadline).moves
    if len(moves) == _length(found):
        return found
    with deadline.finishing(REPLAY_GRACE):
        shortest = player.take((move.action for move in moves), deadline.check).finding
    if shortest is not None and shortest.labels == found.labels:
        return shortest
    # That run has another cause, which may be a known one.
    return minimal_finding(player, found, deadline)


def minimal_finding(
    player: Player, finding: ReplayedViolation, deadline: Deadline
) -> ReplayedViolation:
    """Return ``finding`` with a run from which no single action can be left out."""

    def without(longer: ReplayedViolation, places: Collection[int]) -> ReplayedViolation | None:
        rest = omitting((moment.action for moment in longer.run.moments), places)
        found = player.take(rest, deadline.check, expires_leases=True).finding
        if found is None or found.labels != finding.labels or _length(found) > len(rest):
            return None
        return found

    return shorten(finding, without, in_sweeps, length=_length, deadline=deadline)


def _length(finding: ReplayedViolation) -> int:
    return len(finding.run.moments)
