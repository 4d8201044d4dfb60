"""The steps of the symbolic search, which stores nodes explicitly and links as sets.

A *control state* is a global state without its messages in flight: the local state of each node,
and the history that the properties remember. With it, the search keeps a set of *vectors*, each of
which has the contents of every link (`diagrams`). `ControlGraph.steps` returns the steps that are
possible from there. Each has its next control state, and a *relation* that says how it changes the
links.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from itertools import product
from typing import NamedTuple

from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.interning import Memo
from model_check.kernel.monitor import Violation
from model_check.kernel.network import Network
from model_check.kernel.symbolic.diagrams import DecisionDiagrams, Relation, Vectors
from model_check.kernel.symbolic.links import LOSS, LinkChange, LinkContents
from model_check.kernel.system import LocalStep, State, System
from spec.property_forms import NodeNumber

MOST_SYMBOLIC_NODES = 10
"""The maximum number of nodes. Diagram operations recurse over all links, and must stay within
Python's recursion limit."""

type ControlState = State[int, int, int]
"""A state of an interned system with ``()`` in the place of the messages in flight."""
type _StepKey = tuple[NodeNumber, int, int, int | None]
"""A node, its state, an event, and the message whose arrival that is."""


class ControlStep(NamedTuple):
    """An action in a control state. The links decide whether a delivery is enabled."""

    action: Occur[int] | Deliver[int]
    relation: Relation
    target: ControlState
    violation: Violation | None
    reached: tuple[str, ...]


class ControlGraph:
    """The control states of an interned ``system``, whose original network is ``network``."""

    def __init__(
        self,
        system: System[int, int, int, int, int, int],
        network: Network[int, Hashable],
        check_budget: Callable[[], None],
    ) -> None:
        self._system = system
        self._check_budget = check_budget
        # Requests and their replies depend on each other most, so their links are neighbours.
        pairs = sorted(product(range(1, system.node.count + 1), repeat=2), key=sorted)
        self._links = [LinkContents(network, sender, receiver) for sender, receiver in pairs]
        self.diagrams = DecisionDiagrams(self._links, check_budget)
        self._local_steps = Memo(self._compute_local_steps)
        start = system.initial()
        self.initial: ControlState = start._replace(in_flight=())
        self.initial_relation = self.diagrams.relation(
            [
                LinkChange(sent=self._to(link, system.network.messages(own)))
                for link in self._links
                for own in [start.in_flight[link.sender - 1]]
            ]
        )
        """Leads from idle links to those of the initial state."""

    def steps(self, control: ControlState, vectors: Vectors) -> Iterator[ControlStep]:
        """The steps that are enabled in ``control`` with at least one of ``vectors``."""
        nodes = self._system.node
        keys: list[_StepKey] = [
            (node, state, event, None)
            for node, state in enumerate(control.nodes, start=1)
            for event in dict.fromkeys(nodes.events(node, state))
        ]
        for message in sorted(self.diagrams.actions[vectors].keys() - {LOSS}):
            node, event = nodes.arrival(message)
            keys.append((node, control.nodes[node - 1], event, message))
        if unknown := [key[:3] for key in keys if key not in self._local_steps]:
            nodes.prefetch(unknown)
        for key in keys:
            for action, relation, local in self._local_steps[key]:
                if (target := self._system.apply(control, key[0], local, ())) is not None:
                    yield ControlStep(action, relation, *target)

    def _compute_local_steps(
        self, key: _StepKey
    ) -> list[tuple[Occur[int] | Deliver[int], Relation, LocalStep[int, int]]]:
        """For each outcome: its action, its effect on the links, and the rest of its effect."""
        self._check_budget()
        node, state, event, message = key
        return [
            (
                Occur(node, event, choice) if message is None else Deliver(message, choice),
                self.diagrams.relation(list(self._changes(node, message, local))),
                local._replace(messages=(), is_restart=False),
            )
            for choice, local in enumerate(self._system.local_steps(node, state, event))
        ]

    def _changes(
        self, node: NodeNumber, delivered: int | None, local: LocalStep[int, int]
    ) -> Iterator[LinkChange]:
        sender = None if delivered is None else self._system.node.sender(delivered)
        restarts = local.is_restart and self._system.network.breaks_on_restart
        for link in self._links:
            yield LinkChange(
                delivered if (link.sender, link.receiver) == (sender, node) else None,
                node if restarts else None,
                self._to(link, (each for _, each in local.messages)) if link.sender == node else (),
            )

    def _to(self, link: LinkContents, messages: Iterable[int]) -> tuple[int, ...]:
        """Those of ``messages`` that go to the receiver of ``link``."""
        arrival = self._system.node.arrival
        return tuple(message for message in messages if arrival(message)[0] == link.receiver)
