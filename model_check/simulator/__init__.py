"""Executes and checks single runs of a simulated Raft cluster, and searches among such runs.

The modules below this package use these terms, and those of `model_check.findings`:

- A *run* is a sequence of *moves*: events at servers, and deliveries or losses of messages. A
  server's reaction to a move is a *step*. Code that chooses moves yields them, and its caller takes
  each move before it asks for the next.
- The same code drives a *core* (a pure step function such as `raft_ref.step`) and another
  implementation behind an adapter.
- A *rule* is a condition on one step, and a *property* is a condition on the whole cluster. A
  *breach* is a step that breaks a rule. A violation's *label* is the name of its rule or property,
  with the kind of a crash or the symptom of a stall.
- A step's *situation* is its class, such as "RequestVote of a later term at a leader"
  (`model_check.raft.situations`). Its `details` make finer distinctions.
- A cluster's *age* is the term and log index at which it starts (`ages`). A *burst* is a part of a
  run in which a few moves repeat many times (`bursts`).

The modules for a single run:

- `run` holds the state of a run, `links` its network, and `servers` the interface to the
  implementation; `core` implements that interface for a core.
- `run_checker` checks each step against all safety properties and per-server rules.
- A `chooser` proposes the next moves; `choosers/` has the strategies. `stabilize` takes moves until
  the cluster is quiet, and `goals` until a server is elected or an entry is replicated.
- `shorten` minimizes a run with a violation. Code that shares nothing with this package then
  replays it. It removes moves (`move_removal`, `removal_orders`), and tries a lower age
  (`age_reduction`) and default settings (`settings_reduction`).
- `request_record` has what clients have asked for, and `configurations` draws changes of members.
- `situation_observer` classifies the possible moves, and `rarity` counts the classes.
- `direction` and `polling` serve a Raft whose followers pull entries, and `kit_events` an adapter
  made with `raft_ref.aio`.
- `failures` limits the time lost to crashed servers. `controls` stages damage that a check must
  notice.

Three searches are built on these. `guided/` looks for any violation. `healing/` ends all faults,
and checks that the cluster makes progress. `consequences/` leads from a broken rule to a violated
property. `against/` lets them pass over the violations that an earlier build shows too.
`availability/` checks progress while a fault lasts. `aimed/` looks for a violation that a
failed proof suggests.
"""
