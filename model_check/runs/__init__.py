"""Executes and checks single runs of a simulated Raft cluster, and searches among such runs.

A *run* is a sequence of *moves*: events at servers, and deliveries or losses of messages. The same
code drives a *core* (a pure step function such as `raft_ref.step`) and another implementation
behind an *adapter* (a process that takes one step at a time). A server's reaction to a move is a
*step*. A *rule* is a condition on one step, and a *property* is a condition on the whole cluster.

- `run` holds the state of a run, `links` its network, and `servers` the interface to the
  implementation; `core` implements that interface for a core.
- `run_checker` checks each step against all safety properties and per-server rules.
- A `chooser` proposes the next moves. `stabilize` takes moves until the cluster is quiet, and
  `goals` until a server is elected or an entry is replicated.
- `shorten` minimizes a run with a violation. Code that shares nothing with this package then
  replays it.

Three searches are built on these. `guided` looks for any violation. `healing` ends all faults, and
checks that the cluster makes progress. `consequences` leads from a broken rule to a violated
property. `against` lets them pass over the violations that an earlier build shows too.
`availability` checks progress while a fault lasts.
"""
