"""A model checker for protocols of pure functions, and for Raft.

*A protocol of your own.* Write its nodes as pure functions of state and event, say what must hold,
and explore everything that can happen. Here, node 1 lends a lock to nodes 2 and 3:

>>> from model_check import GlobalProperty, Node, Once, Outcome, PropertyMonitor, Replayable
>>> from model_check import System, explore
>>> class LockService(Node):
...     count = 3
...     def initial(self, node):
...         return None if node == 1 else "idle"  # node 1: who has the lock
...     def events(self, node, state):
...         return {"idle": ["ask"], "working": ["finish"]}.get(state, [])
...     def step(self, node, state, event):
...         match node, state, event:
...             case 1, None, (client, "ask"):
...                 return Outcome(client, messages=((1, client, "take"),))
...             case 1, holder, (client, "finish") if client == holder:
...                 return Outcome(None)
...             case _, "idle", "ask":
...                 return Outcome("waiting", messages=((node, 1, "ask"),))
...             case _, "waiting", (1, "take"):
...                 return Outcome("working")
...             case _, "working", "finish":
...                 return Outcome("idle", messages=((node, 1, "finish"),))
...         return Outcome(state)
...     def sender(self, message):
...         return message[0]
...     def arrival(self, message):  # the receiver, and the event there
...         return message[1], (message[0], message[2])
...     def is_restart(self, event):
...         return False
>>> class MutualExclusion(GlobalProperty):
...     def violation(self, states):
...         return "two nodes work" if states.count("working") > 1 else None
>>> monitor = PropertyMonitor([MutualExclusion()])
>>> explore(System(LockService(), Once(), monitor)).verdict
'holds'

On a network that delivers a message twice, an old ``take`` breaks it. ``actions`` is a shortest run
to the violation:

>>> found = explore(System(LockService(), Replayable(), monitor))
>>> found.verdict, found.violation.explanation, len(found.actions)
('violated', 'two nodes work', 10)

`model_check.kernel.node` describes nodes, `spec.property_forms` the forms of properties, and
`model_check.kernel.engine.explorer.explore` is a compiled engine for large systems.

*The core within bounds.* This is what ``raft-ref check`` does, which also explores a core or a
mutant of your own (see `model_check.raft.own_core`):

>>> from model_check import Bounds, Means, Setup, check
>>> result = check(Setup(bounds=Bounds(servers=2)), means=Means(engine="reference"))
>>> result.exploration.verdict, result.exploration.states
('holds', 85)

*The networkx graph of that search.* `state_graph` takes any small system:

>>> from model_check import state_graph
>>> print(state_graph(Setup(bounds=Bounds(servers=2)).system()))
MultiDiGraph with 85 nodes and 572 edges

*Your Raft under hypothesis.* `step_machine` and `adapter_machine` give a stateful test of a step
function or an adapter.

``model_check/README.md`` lists the subpackages, and says where to change what.
"""

from importlib import import_module
from typing import TYPE_CHECKING

from raft_ref.entry import private_spec as _private_spec

_private_spec.avoid_foreign_spec()

if TYPE_CHECKING:
    from model_check.kernel.explore import explore as explore
    from model_check.kernel.means import Means as Means
    from model_check.kernel.monitor import PropertyMonitor as PropertyMonitor
    from model_check.kernel.network import Fifo as Fifo
    from model_check.kernel.network import Once as Once
    from model_check.kernel.network import Replayable as Replayable
    from model_check.kernel.node import Node as Node
    from model_check.kernel.node import Outcome as Outcome
    from model_check.kernel.state_graph import GraphTooLarge as GraphTooLarge
    from model_check.kernel.state_graph import state_graph as state_graph
    from model_check.kernel.system import System as System
    from model_check.raft.bounds import Bounds as Bounds
    from model_check.raft.check import check as check
    from model_check.raft.setup import Setup as Setup
    from model_check.stateful.adapter_machine import adapter_machine as adapter_machine
    from model_check.stateful.machines import step_machine as step_machine
    from spec.property_forms import GlobalProperty as GlobalProperty
    from spec.property_forms import HistoryProperty as HistoryProperty
    from spec.property_forms import PairProperty as PairProperty
    from spec.property_forms import Step as Step
    from spec.property_forms import StepProperty as StepProperty
else:
    _HOMES = {
        "model_check.kernel.explore": "explore",
        "model_check.kernel.monitor": "PropertyMonitor",
        "model_check.kernel.network": "Fifo Once Replayable",
        "model_check.kernel.state_graph": "GraphTooLarge state_graph",
        "model_check.kernel.system": "Node Outcome System",
        "model_check.stateful.adapter_machine": "adapter_machine",
        "model_check.stateful.machines": "step_machine",
        "model_check.raft.bounds": "Bounds",
        "model_check.kernel.means": "Means",
        "model_check.raft.check": "check",
        "model_check.raft.setup": "Setup",
        "spec.property_forms": "GlobalProperty HistoryProperty PairProperty Step StepProperty",
    }

    __all__ = [name for names in _HOMES.values() for name in names.split()]

    def __dir__() -> list[str]:
        return [*globals(), *__all__]

    def __getattr__(name: str) -> object:
        """Import a public name when it is first used, so that importing the package stays fast."""
        for module, names in _HOMES.items():
            if name in names.split():
                return getattr(import_module(_private_spec.importable_name(module)), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
