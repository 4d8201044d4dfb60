"""Safety properties for a Raft that is observed through a key-value store, and not through its
indexes.

`history` compares what clients read, and what the state machines hold, with the committed commands.
The classes here wrap that one comparison as three properties. Each has the name of the usual
property that it stands for, so that reports and accepted findings name a bug the same way.
"""

from functools import cache

from raft_ref.events import Event, Output
from raft_ref.types import NodeState
from spec.observation.key_value import KEY_VALUE
from spec.properties.answers.client_answers import ClientAnswers
from spec.properties.answers.history import WriteHistory
from spec.properties.figure_3 import RaftStep
from spec.properties.key_value.history import ANSWERS, ORDER, READS, StoreHistory
from spec.property_forms import HistoryProperty, Property

_OBSERVED = frozenset({KEY_VALUE, "answers", "read", "log", "commit_index", "role"})
_BY_INDEX = ClientAnswers()


class _SharedHistory:
    """Computes the history after a step once for all three properties."""

    def __init__(self, servers: int) -> None:
        self.initial = StoreHistory(servers)
        self._last: tuple[StoreHistory, RaftStep, StoreHistory] | None = None

    def after(self, history: StoreHistory, step: RaftStep) -> StoreHistory:
        last = self._last
        if last is None or last[0] is not history or last[1] is not step:
            last = self._last = history, step, history.after(step)
        return last[2]


class _StoreProperty(HistoryProperty[NodeState, Event, Output, RaftStep, StoreHistory]):
    """The reads or the state machines of a key-value store agree with its committed commands."""

    observes = _OBSERVED

    def __init__(self, name: str, shared: _SharedHistory) -> None:
        self._name = name
        self._shared = shared

    @property
    def name(self) -> str:
        return self._name

    def initial(self) -> StoreHistory:
        return self._shared.initial

    def fact(self, step: RaftStep) -> RaftStep:
        return step

    def remember(self, memory: StoreHistory, fact: RaftStep) -> StoreHistory:
        return self._shared.after(memory, fact)

    def violation(self, memory: StoreHistory) -> str | None:
        return memory.broken.get(self._name)

    def harm(self, memory: StoreHistory) -> str:
        return memory.harms.get(self._name, "")


class _StoreAnswers(
    HistoryProperty[NodeState, Event, Output, RaftStep, tuple[StoreHistory, WriteHistory]]
):
    """`ClientAnswers`, where an acknowledgement need not name an index."""

    observes = _OBSERVED

    def __init__(self, shared: _SharedHistory) -> None:
        self._shared = shared

    @property
    def name(self) -> str:
        return ANSWERS

    def initial(self) -> tuple[StoreHistory, WriteHistory]:
        return self._shared.initial, _BY_INDEX.initial()

    def fact(self, step: RaftStep) -> RaftStep:
        return step

    def remember(
        self, memory: tuple[StoreHistory, WriteHistory], fact: RaftStep
    ) -> tuple[StoreHistory, WriteHistory]:
        by_index = _BY_INDEX.remember(memory[1], fact) if _BY_INDEX.fact(fact) else memory[1]
        return self._shared.after(memory[0], fact), by_index

    def violation(self, memory: tuple[StoreHistory, WriteHistory]) -> str | None:
        return memory[0].broken.get(ANSWERS) or memory[1].broken

    def harm(self, memory: tuple[StoreHistory, WriteHistory]) -> str:
        return memory[0].harms.get(ANSWERS, memory[1].harm)


@cache
def store_properties(servers: int) -> tuple[Property, ...]:
    """The properties of a store with this many servers. Only single runs can check them."""
    shared = _SharedHistory(servers)
    return _StoreProperty(ORDER, shared), _StoreProperty(READS, shared), _StoreAnswers(shared)
