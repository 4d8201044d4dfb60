"""An explicit-state model checker for systems of nodes that exchange messages.

It explores all reachable states of a system, within the bounds that its environment sets, and
reports a shortest run to a violation of a property. It knows nothing of Raft.

To check a system of your own, provide:

- a `node.Node`: the initial state, the events that the environment may cause, and a pure step
  function;
- a network: one of the three in `network`;
- properties, in the forms that `spec.property_forms` defines, for a `monitor.PropertyMonitor`.

For example, two nodes may enter a room, unless they have heard that the other one has:

>>> from model_check.kernel.explore import explore
>>> from model_check.kernel.monitor import PropertyMonitor
>>> from model_check.kernel.network import Replayable
>>> from model_check.kernel.node import Node, Outcome
>>> from model_check.kernel.system import System
>>> from spec.property_forms import PairProperty
>>> class Visitors(Node):
...     count = 2
...     def initial(self, node):
...         return "outside"
...     def events(self, node, state):
...         return ["enter"] if state == "outside" else []
...     def step(self, node, state, event):
...         if event == "enter":
...             return Outcome("inside", messages=((node, 3 - node),))
...         return Outcome("warned" if state == "outside" else state)
...     def arrival(self, message):
...         return message[1], message
...     def sender(self, message):
...         return message[0]
...     def is_restart(self, event):
...         return False
>>> class MutualExclusion(PairProperty):
...     def view(self, state):
...         return state == "inside"
...     def violation(self, node, view, other, other_view):
...         return f"nodes {node} and {other} are inside" if view and other_view else None
>>> found = explore(System(Visitors(), Replayable(), PropertyMonitor([MutualExclusion()])))
>>> found.verdict
'violated'
>>> found.actions
[Occur(node=1, event='enter', choice=0), Occur(node=2, event='enter', choice=0)]

`engine.explorer.explore` does the same in compiled code. It is much faster on large state spaces,
and can reduce them.

The type parameters are those of `spec.property_forms`, and ``M`` for a message, ``Q`` for the
messages that one node has in flight, and ``L`` for the number of a node with its local state.

The modules, in the order in which to read them:

- `node`, `actions`, `network`, `monitor`: the parts of a system;
- `system`: how they form one transition system;
- `contracts`: what an engine relies on, and how that is checked;
- `graph_search`: breadth-first search into a networkx graph, and the shortest path to a violation;
- `explore`: the reference engine, which adds budgets to it and defines what the figures mean;
- `interning`: the same system over numbers, which makes the reference engine faster;
- `reductions`: an interned system with fewer states and the same verdict;
- `forgetting`: which messages a reduction drops, and how that is verified;
- `counterexample`: replays runs, and `shortening`: leaves out the actions that they do not need;
- `state_graph`: that engine's graph, for queries;
- `engine/`: the compiled engine, and `checkpoints`: the files from which it resumes;
- `restarting`: begins anew if a search cannot resume;
- `distributed/`: the compiled engine on the machines of a Ray cluster;
- `symbolic/`: the engine that keeps what is in flight in decision diagrams, for FIFO links;
- `means`: the engines behind one interface, and `option`: how its fields become options;
- `graphs/`: fair cycles and backward search, for liveness;
- `relaxation`: the local steps that nodes could take if messages and states never vanished.
"""
