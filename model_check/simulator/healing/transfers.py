"""The progress goal for leadership transfers: in a healthy cluster, the target takes over.

A transfer that fails is requested again. It has failed, too, if the target is elected only after an
election timeout, since a transfer exists to save that time (dissertation §3.10).

A library may refuse a transfer at once, and its voters may refuse the target, for reasons that its
adapter does not show, such as priorities. A core may refuse only if it has accepted no transfer in
this run: once it has, it is known to support transfers.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from model_check.simulator.healing.unmet import UnmetGoal
from model_check.simulator.run import Run
from raft_ref import ElectionTimeout, Leader, NodeId, Receive, RequestVoteReply, TransferRequest
from spec.monitor.run import MonitoredStep


class AskedTransfer(NamedTuple):
    """The state of the transfer that a healing phase asks for."""

    target: NodeId | None = None
    """The server that is to take over, from the request until the next election timeout."""
    is_done: bool = False
    """Whether the target leads, or the transfer was legally refused."""


class TransferGoal:
    """Tracks whether one leadership transfer in ``run`` has succeeded, or was legally refused."""

    def __init__(self, run: Run[Any]) -> None:
        self._run = run
        self.asked = AskedTransfer()

    def notice(self, step: MonitoredStep) -> None:
        """Record the request, the success or the failure of a transfer."""
        run = self._run
        event = step.event
        role = step.after.role
        if self.asked.is_done:
            return
        if isinstance(event, TransferRequest):
            # The leader has refused if it neither notes a target nor sends anything.
            is_refused = isinstance(role, Leader) and role.transferee is None and not run.sent
            must_accept = run.servers.is_white_box and TransferRequest in run.requests.accepted
            self.asked = AskedTransfer(event.target, is_refused and not must_accept)
        elif isinstance(event, ElectionTimeout):
            self.asked = AskedTransfer()
        elif step.node == self.asked.target:
            # A voter has refused the target, which only a library may do.
            is_declined = (
                not run.servers.is_white_box
                and isinstance(event, Receive)
                and isinstance(reply := event.message, RequestVoteReply)
                and (reply.term, reply.vote_granted) == (step.before.current_term, False)
            )
            self.asked = AskedTransfer(step.node, isinstance(role, Leader) or is_declined)

    def unmet_goals(self, leader: NodeId, targets: Sequence[NodeId]) -> Iterator[UnmetGoal]:
        """Yield the goal that ``leader`` hands over to the first of ``targets``, if it is unmet.
        The targets are the other running voters."""
        for target in () if self.asked.is_done else targets[:1]:
            words = (
                f"the leader S{leader} does not hand over to S{target}, however often it is asked"
            )
            yield UnmetGoal("transfer-refused", words, leader, TransferRequest(target))
