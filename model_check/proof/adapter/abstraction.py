"""What the proof knows of states and messages: their layout, their shapes, and the invariants.

Random runs give the first guess of all three. `induction` then hands over each state and message
that a symbolic step makes, and gets its shape.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from math import isqrt

from model_check.proof.adapter import cases
from model_check.proof.adapter.candidates import Invariant, message_invariant, state_invariant
from model_check.proof.adapter.cases import Explored, Shown
from model_check.proof.adapter.conversions import Conversions
from model_check.proof.adapter.goals import evidence_for
from model_check.proof.adapter.invariants import weaken_by_sample
from model_check.proof.adapter.layout import Layout
from model_check.proof.adapter.loading import Subject
from model_check.proof.adapter.names import ServerNames
from model_check.proof.adapter.sampling import Sample
from model_check.proof.adapter.shapes import Generalised, Shape, generalised
from model_check.proof.adapter.steps import SentMessage, StepResult
from model_check.proof.interpreter.terms import TRUE, Sym
from model_check.proof.symbolic.descriptions import Address, Compound, Description, Subset
from model_check.proof.symbolic.formulas import unknowns_in
from model_check.proof.symbolic.opaques import opaque_of

SERVER = "self"
"""The name from which the fields of a server are written."""
SAMPLING = 6
"""Of n states in one role, or messages of one kind, the square root of so many n are tried on the
invariants. Each further one has less to show."""


class LayoutChanged(Exception):
    """The shapes that were found so far are no longer those of the layout."""


def _name_of(sent: SentMessage) -> str:
    return f"message {sent.kind}"


def _with_opaque(value: Description, address: Address) -> Description:
    if not address:
        return opaque_of(value)
    assert isinstance(value, Compound | Subset)
    parts = [*value.parts]
    parts[address[0]] = _with_opaque(parts[address[0]], address[1:])
    return replace(value, parts=tuple(parts))


class Abstraction:
    """The shapes and invariants for one size of cluster."""

    def __init__(
        self, subject: Subject, initial: Mapping[int, Description], found: Sequence[Sample]
    ) -> None:
        self._subject = subject
        self.names = ServerNames(initial)
        self.layout = Layout(self.names)
        self.invariants: dict[Hashable, Invariant] = {}
        """By the signature of a shape."""
        self._shown: Explored[tuple[int, Shape], Shown] = Explored()
        self._unique: dict[Shape, Shape] = {}
        self._general: dict[tuple[int, str, Description], list[Generalised]] = {}
        self._tried_version: int | None = None
        """The layout with which the random runs were last tried on the invariants."""
        self._conversions = Conversions((each.result.server for each in found), len(initial))
        self._samples = [
            each._replace(result=replace(each.result, server=self._convert(each.result.server)))
            for each in found
        ]
        for node, state in initial.items():
            self.layout.learn(SERVER, self._convert(state), node, "follower")
        for node, role, result, *_ in self._samples:
            self.layout.learn(SERVER, result.server, node, role)
            for sent in result.sent:
                self.layout.learn(_name_of(sent), sent.description, (node, sent.destination))
        self.layout.settle()

    def begin(self) -> None:
        """Forget the shapes of an earlier layout, and try the random runs on the invariants."""
        if self._tried_version == self.layout.version:
            return
        self._general = {}
        seen: Counter[Hashable] = Counter()
        for name, value, holder, role in self._sampled_values():
            count = seen[name, role] = seen[name, role] + 1
            if isqrt(count * SAMPLING) > isqrt((count - 1) * SAMPLING):
                for each in self._shapes_of(name, value, holder):
                    weaken_by_sample(self.invariant(each.shape, holder if role else None), each)
        self._tried_version = self.layout.version

    def _sampled_values(self) -> Iterator[tuple[str, Description, int, str | None]]:
        """States and messages, each with its name, its holder, and the role of a state."""
        for node, role, result, *_ in self._samples:
            yield SERVER, result.server, node, role
            for sent in result.sent[:1]:
                if sent.destination in self._subject.nodes:
                    yield _name_of(sent), sent.description, sent.destination, None

    # --- shapes ----------------------------------------------------------------------------------

    def _convert(self, state: Description) -> Description:
        return self._conversions.converted(state)

    def of_state(self, node: int, state: Description) -> list[Generalised]:
        """The shapes of a server's state.

        Raises:
            LayoutChanged: if the layout did not cover it.
        """
        return self._learnt(SERVER, state, node, node)

    def of_message(self, node: int, sent: SentMessage) -> list[Generalised]:
        """The shapes of a message at its receiver; none if that is outside the cluster."""
        if sent.destination not in self._subject.nodes:
            return []
        route = node, sent.destination
        return self._learnt(_name_of(sent), sent.description, sent.destination, route)

    def stop_following(self, node: int, shape: Shape, address: Address) -> None:
        """Make the container at an address of a server opaque.

        Raises:
            LayoutChanged: unless it was so.
        """
        self.of_state(node, _with_opaque(shape.description, address))

    def has_seen(self, node: int, result: StepResult) -> bool:
        """Whether the shapes of a step's state and messages have been asked for."""
        keys = [(each.destination, _name_of(each), each.description) for each in result.sent]
        return all(key in self._general for key in ((node, SERVER, result.server), *keys))

    def _learnt(
        self, name: str, value: Description, holder: int, owner: Hashable
    ) -> list[Generalised]:
        key = holder, name, value
        if key not in self._general:
            value = self._convert(value) if name == SERVER else value
            version = self.layout.version
            self.layout.learn(name, value, owner)
            if self.layout.version != version:
                raise LayoutChanged
            self._general[key] = self._shapes_of(name, value, holder)
        return self._general[key]

    def _shapes_of(self, name: str, value: Description, holder: int) -> list[Generalised]:
        """Equal shapes become one object, so that they have one signature, and one invariant."""
        found = generalised(self.layout, name, value, holder)
        return [it._replace(shape=self._unique.setdefault(it.shape, it.shape)) for it in found]

    # --- what is known of a shape ----------------------------------------------------------------

    def invariant(self, shape: Shape, node: int | None = None) -> Invariant:
        """The invariant of a server's shape; without ``node``, of a message's."""
        if shape.signature not in self.invariants:
            subject = self._subject
            if node is None:
                new = message_invariant(shape)
            else:
                view = self._show(node, shape, TRUE).view if subject.has_snapshots else None
                new = state_invariant(shape, view, evidence_for(len(subject.nodes)))
            self.invariants[shape.signature] = new
        return self.invariants[shape.signature]

    def shown(self, node: int, shape: Shape) -> Shown:
        """What `AdapterServer.state` shows of the states of a shape that have its invariant."""
        return self._show(node, shape, self.invariant(shape, node).basics)

    def _show(self, node: int, shape: Shape, basics: Sym) -> Shown:
        def show(assumed: Sym) -> Shown:
            shown = cases.shown(self._subject, self.names, node, shape, assumed)
            # Each role needs an invariant of its own, and so a shape of its own.
            of_role = unknowns_in(shown.view.role) if shown.view else ()
            version = self.layout.version
            self.layout.keep_known(it.field for it in shape.leaves if it.term.data in of_role)
            if self.layout.version != version:
                raise LayoutChanged
            return shown

        return self._shown.result((node, shape), (shape.domain, basics), show)
