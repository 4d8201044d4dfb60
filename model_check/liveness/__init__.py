"""Liveness: does the cluster end up with one leader that stays and commits?

No consensus algorithm is live in an asynchronous network, so the question comes with assumptions on
links, timing and fairness. ``docs/explanation/liveness.md`` explains them. The modules, in the
order in which to read them:

- `topology`: which links are dead;
- `reconfigurations`: the changes of the members that an operator asks for;
- `assumptions`: the environment of which the question is asked;
- `servers`: the steps of single servers, as a table;
- `timing`: the timing network, in which messages are faster than timers;
- `quotient`: a finite graph, although terms rise for ever;
- `marks`: fairness and the kinds of failure, as conditions on cycles;
- `lasso`: a counterexample, replayed with true terms;
- `search`: one check from start to end;
- `dead_ends`: a weaker question that needs no timing: is a commit always still possible?
- `adapter`: the servers of another implementation on the timing network;
- `table`: topologies against sets of features;
- `variations`: the further environments of the plain command;
- `known`: the failures that are known from the literature and from outages, and their cures;
- `mutants` and `step_bugs`: the bugs that cost liveness, and the rules that liveness needs;
- `answer` and `study_answers`: the results in words, with the phrases of `wording`;
- `report`: the results as JSON.

**Limits**, besides those on that page:

- Not modelled: clocks of different speeds, leases, the core's asynchronous disk, and snapshots
  together with changing members. A flaky link is the nearest substitute for one that recovers.
- A log is repaired within one step, so no server catches up slowly.
- Logs have a bounded length, so a further write might end a reported cycle. A reported lasso need
  not be the shortest.
- A changed core is assumed only to compare and increment terms.
- With ``--members``, removed servers keep running. A leader that reaches all members of the next
  configuration must complete the change. If no run commits a change, the verdict is inconclusive.
- All topologies are tried for at most five servers. With five, asymmetric ones are sampled.
- No Raft can guarantee a transfer to a server with a dead link.
"""
