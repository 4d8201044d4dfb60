"""The rule monitor: checks what servers do against the rules of `spec.rules`, step by step.

`check --rules`, `conform`, traces and test vectors all check a step in the same way.

1. `spec.observation` turns a step into an `ObservedStep`: the state before and after, the event,
   the outputs, and the evidence that the monitor keeps of earlier messages.
2. `checker.RuleChecker` splits it into single steps of Raft where an implementation does several at
   once, and asks every rule. What it cannot observe makes a rule *not decidable*, never *obeyed*.
   `profiles` list the `deviations` of implementations, which it tolerates; `conditions` states
   them, over `quantities`. `fallbacks` chooses the built-in ones that a run needs.
3. `run.RunMonitor` does so for all servers of a run.

`reconfiguration` splits a leader's step in which its members change. `exemptions` lifts some rules
after a disk has failed. Further quantities are in `candidacy_quantities` (a repeated candidacy),
`read_quantities` (answered reads) and `redirect_quantities` (the leader that a client is sent to).
"""
