"""Which messages in flight a search may drop, and the verification of the claims that allow it.

A message is dropped if it is *dead*: it can no longer affect its receiver (`Node.is_dead_message`).
On a network that keeps what it delivers, a message is also dropped if it is *subsumed*: an
equivalent message of the same sender stays in flight (`Node.equivalence`). The states with and
without the message are bisimilar, and properties do not see what is in flight. This is the
reduction by live variables (M. Bozga, J.-C. Fernandez and L. Ghirvu, "State Space Reduction Based
on Live Variables Analysis", 1999), applied to messages.

No claim is believed. When a message is dropped, its delivery is computed in the receiver's state.
At the end of the search, the same is done in every state that the receiver reached from there. By
induction on the length of a run, no run of the full system leaves these states.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Hashable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Literal

from model_check.kernel.explore import UnsoundReductionError
from model_check.kernel.interning import Memo
from model_check.kernel.node import Equivalence
from model_check.kernel.system import System
from spec.property_forms import NodeNumber

type Claim = Literal["dead"] | Equivalence | None


@dataclass(frozen=True, slots=True)
class DropPolicy:
    """Which of a node's claims a search uses."""

    subsume: bool = False
    """Whether subsumed messages are dropped, besides dead ones."""
    kept: Collection[str] = ()
    """The claims that are not used, by `Node.claim_name`."""


class RefutedClaimError(UnsoundReductionError):
    """A message that was dropped has an effect that no message in flight replaces."""

    def __init__(self, text: str, claim_name: str) -> None:
        super().__init__(text, claim_name)
        self.text = text
        self.claim_name = claim_name

    def __str__(self) -> str:
        return self.text


class Forgetting[L: Hashable, S: Hashable, M: Hashable](ABC):
    """Decides which messages are dropped. Each engine supplies its numbered values and steps."""

    def __init__(self, system: System[S, Any, Any, M, Any, Any], policy: DropPolicy) -> None:
        self._node = system.node
        self._kept = policy.kept
        # Otherwise, two equivalent messages allow one more delivery than one message does.
        self._subsumes = policy.subsume and system.network.keeps_delivered
        self._claims = Memo(self._claims_at)
        """By receiver, and then by message."""
        self._drops: dict[tuple[L, int, int | None], None] = {}
        """Each receiver and message dropped so far, with the message that subsumes it, if any."""

    @abstractmethod
    def receiver(self, local: L) -> tuple[NodeNumber, S]:
        """The node and the state that ``local`` stands for."""

    @abstractmethod
    def message(self, number: int) -> M:
        """The message with this number."""

    @abstractmethod
    def effects(self, local: L, message: int) -> Hashable:
        """All that the delivery does, in a form that can be compared."""

    @abstractmethod
    def has_effect(self, local: L, message: int) -> bool:
        """Whether the delivery does anything but reach a milestone."""

    def dropped(self, local: L, messages: Collection[int]) -> tuple[int, ...]:
        """The messages to drop, of the ``messages`` that one node has in flight to ``local``.

        Raises:
            RefutedClaimError: if a claim about one of them is wrong in this state.
        """
        claims = self._claims[local]
        least: dict[Hashable, tuple[tuple[int, ...], int]] = {}
        claimed = []
        for message in messages:
            claim = claims[message]
            if claim is None:
                continue
            claimed.append((message, claim))
            if not isinstance(claim, str):
                kind, rank = claim
                if kind not in least or (rank, message) < least[kind]:
                    least[kind] = rank, message
        dropped = []
        for message, claim in claimed:
            other = None
            if not isinstance(claim, str):
                least_rank, other = least[claim.kind]
                if claim.rank == least_rank:
                    continue
            if (local, message, other) not in self._drops:
                self._verify(local, message, other)
            dropped.append(message)
        return tuple(dropped)

    def check_lasting(
        self, next_states: Mapping[L, Collection[L]], check_deadline: Callable[[], None]
    ) -> None:
        """Check that each dropped message is also dropped in all later states of its receiver.

        Raises:
            RefutedClaimError: if one is not.
        """
        checked = 0
        while pending := list(self._drops)[checked:]:
            checked += len(pending)
            self._node.prefetch(
                (*self.receiver(after), self._node.arrival(self.message(message))[1])
                for local, message, other in pending
                for after in next_states.get(local, ())
                if (after, message, other) not in self._drops
            )
            for local, message, other in pending:
                check_deadline()
                in_flight = (message,) if other is None else (message, other)
                for after in next_states.get(local, ()):
                    is_known = (after, message, other) in self._drops
                    if not is_known and message not in self.dropped(after, in_flight):
                        later = self.receiver(after)[1]
                        why = f"not in {later}, to which a step of the node leads"
                        raise self._refuted(local, message, other, why)

    def claim(self, local: L, number: int) -> Claim:
        """The node's claim about a message, as far as the policy uses it."""
        state = self.receiver(local)[1]
        message = self.message(number)
        if self._node.claim_name(state, message) in self._kept:
            return None
        if self._node.is_dead_message(state, message):
            return "dead"
        found = self._node.equivalence(state, message) if self._subsumes else None
        return "dead" if found is not None and found.kind is None else found

    def _claims_at(self, local: L) -> Memo[int, Claim]:
        return Memo(partial(self._checked_claim, local))

    def _checked_claim(self, local: L, message: int) -> Claim:
        """The `claim`. An engine that uses symmetry also checks the images of its arguments."""
        return self.claim(local, message)

    def _verify(self, local: L, message: int, other: int | None) -> None:
        if other is None and self.has_effect(local, message):
            raise self._refuted(local, message, other, "has an effect")
        if other is not None and self.effects(local, message) != self.effects(local, other):
            raise self._refuted(local, message, other, "has another effect")
        self._drops[local, message, other] = None

    def _refuted(self, local: L, number: int, other: int | None, why: str) -> RefutedClaimError:
        (node, state) = self.receiver(local)
        message = self.message(number)
        claim = "dead" if other is None else f"equivalent to {self.message(other)}"
        text = f"{message}, to node {node} in {state}, is declared {claim}, but {why}"
        return RefutedClaimError(text, self._node.claim_name(state, message))
