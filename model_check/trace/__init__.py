"""Checking traces: logs of what the servers of a cluster did while they ran.

A trace is a *partial observation* of a run: lines may be missing, and a line may show only some
fields of a server's state. A trace conforms if Raft allows at least one run that agrees with
everything it shows. So a missing field or line can hide a fault, but never causes a false positive.

**Files.** `files` finds the lines of a trace among others, and keeps an account of what was read
(`reading`). Lines that are spelt differently than the format says are repaired
(`model_check.encoding.spelling`).

**Steps.** A reader turns lines into a `Trace` of steps (`whole`, `steps`). Each step has a cause,
and what was observed of the server's state, messages and applied entries. `order` puts the steps of
all servers in an order in which each message is sent before it arrives; `delivery` detects messages
that were never sent.

**Beliefs.** For each server, a set of possible states is estimated: the *beliefs* (`belief`,
`estimator`). If everything was observed, there is one. For what was not observed, `candidates`
lists the possible values, and `lookahead` limits them by what the trace shows later or elsewhere.

**Acceptance.** A step is accepted if the rules (`spec.rules`) allow it from at least one belief to
at least one candidate. The candidates that are allowed are the new beliefs. A crash that loses
writes takes a server back to one of its `earlier_states`, but keeps the completed `writes`.

**Potential violations.** If no rule allows a step, it may have come apart (`late`), or a line
before it may be missing. Only what a trace claims (`claims`) makes it a violation. Otherwise it is
a potential one, and `server` goes on from the state that the line shows. Some faults need no claim:
a broken promise (`promises`), or two servers that contradict each other.

**Cluster properties.** The properties of Figure 3 are about all servers together. They are checked
on what all beliefs of a server agree on, in time linear in the length of the trace
(`cluster_properties`). Reads are compared with the commits that happened before them (`reads`), and
the snapshots that a state machine loads with what it has applied (`state_machines`).

**Speed.** Steps that only replicate entries or serve reads, and show everything, are accepted
without beliefs (`routine/`, `native.plain`). That is ten times as fast, but needs a ``synchronous``
trace that does not claim ``persist``.

**Memory.** Steps, messages and old entries are kept in temporary files (`spilling`). So memory
grows only with elections and potential violations.

**The modules,** in the order in which to read them:

- Input: `claims`, `steps` and `whole` are the types. `native/` reads raft-ref's own format, and
  `etcd/` that of etcd. Then come `delivery` and `order`.
- One server: `shown_logs` rebuilds its log, and `outputs` what it has sent and applied. See above
  for `belief`, `candidates`, `estimator`, `lookahead`, `late`, `promises`, `earlier_states`,
  `writes` and `server`. `refusals` finds the deviations that may explain a violation, and
  `inconclusive` the steps that show too little.
- The cluster: `cluster_properties`, `reads` and `state_machines`. `unshown_leaders` excuses some
  double votes. `single_steps` has the checks that need no earlier step, and `property_checks` those
  that do.
- The whole check: `monitor` takes one step at a time, `judge` a whole trace, and `fallbacks` allows
  the known safe deviations. `check` joins these into the verdict that users get.

`verdict` has the result, and `milestones` says whether a trace shows enough for a pass. `answer`,
with `describe`, and `report` give it in words and as JSON. `migration` upgrades an old header.

**To add a format**, write a reader like `etcd/`. Name it in `files`, and its default profile in
`check`. A reader must never make a correct server look wrong. So give ``UNSET`` for
a missing value, ``UnmodelledEvent`` for an event outside the rules, ``TraceError`` for an
unreadable line, and only the ``Claims`` that the log guarantees.

Tests alter each field of a conforming trace; ``tests/traces/etcd.alterations`` lists the
alterations that pass.
"""
