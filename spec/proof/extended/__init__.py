"""The proof of `spec.proof`, for asynchronous disks and membership changes.

**What is proved.** The same properties as there, for any number of servers, terms, entries,
outstanding writes and changes, with snapshots and reads by index, in each of three clusters:

- with asynchronous disks and a fixed membership;
- with synchronous disks and membership changes;
- with asynchronous disks and membership changes.

Changes are single-server or joint, in any mixture, and take effect on append. Configurations may
have learners. One proof covers all three, since it leaves its two switches open (`vocabulary`).

**How.** By induction over actions, as there, and with most of its guards, actions and invariants.
Two things are different.

*A crash loses the state that is not durable.* So the invariants on persistent states hold of every
write, too. Those on votes and acknowledgements that have left a server speak of its disk.

*Not all quorums intersect.* So no invariant on a single server speaks of quorums. They say instead
that an entry is safe until it is *overruled*: until a later leader is elected without it
(`invariants.completeness`). Quorums are needed at two moments. A new leader must have all counted
entries, and be the only one of its term (`actions.election`). A leader must count no overruled
entry (`actions.output`). Both follow from one lemma on which quorums intersect (`consequences`),
the first by an induction over the indexes of counted entries.

**What is trusted,** beyond what `spec.proof` lists, and in place of its facts on majorities and
its synchronous writes:

- The facts about quorums in `vocabulary.COUNTING`. A test checks them for up to five servers.
- `scope.EXTENDED_ASSUMPTIONS`: what servers and disks must do, although no rule says so.
- `actions.crash` is what `MonitorState.after_crash` does. Tests compare them along runs.
- Induction over natural numbers, as `lemma.Lemma.goals` states it.

**Reading order.** `scope`; `vocabulary`, `step` and `guards`; `state`, `actions` and
`decomposition`; `invariants`, `consequences` and `properties`; `obligations`. `lemma` has proofs in
steps, and `interpretation` evaluates guards on observed steps.
"""
