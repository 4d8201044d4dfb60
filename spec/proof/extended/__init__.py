"""The proof of `spec.proof`, for asynchronous disks and membership changes.

**What is proved.** The same properties as there, for any number of servers, terms, entries,
outstanding writes and changes, with snapshots and reads by index, in three kinds of cluster:

- with asynchronous disks and a fixed membership;
- with synchronous disks and membership changes;
- with asynchronous disks and membership changes.

Changes are single-server or joint, in any mixture. They take effect on append, or else on apply.
Configurations may have learners. One proof covers all, since it leaves its switches open
(`vocabulary`). It does not cover the basic cluster, whose rules let a follower resume a candidacy.

**How.** By the same `spec.proof.induction`, with all of the basic guards and actions, and most of
the invariants. Two things are different.

*A crash loses the state that is not durable.* So the invariants on persistent states hold of every
write, too. Those on votes and acknowledgements that have left a server speak of its disk.

*Not all quorums intersect.* So no invariant on a single server speaks of quorums. They say instead
that an entry is safe until it is *overruled*: until a later leader is elected without it
(`invariants.completeness`). Quorums are needed at two moments. A new leader must have all counted
entries, and be the only one of its term (`actions.winner`). A leader must count no overruled
entry (`actions.output`). Both follow from lemmas on which quorums intersect (`consequences`,
`in_force`), the first by an induction over the indexes of counted entries.

**What is trusted,** beyond what `spec.proof` lists, and in place of its facts on majorities and
its synchronous writes:

- The facts about quorums in `vocabulary.COUNTING`. A test checks them for up to five servers.
- `scope.EXTENDED_ASSUMPTIONS`: what servers and disks must do, although no rule says so.
- `actions.crash` is what `MonitorState.after_crash` does. Tests compare them along runs.
- The frame of the induction in `step_lemmas`; solvers prove its step.
- Induction over natural numbers, as `spec.proof.lemma.Lemma.goals` states it.

**Reading order.** `scope` (the clusters and assumptions); `vocabulary`, `step` and `guards/` (the
rules); `state`, `own_step`, `actions/`, `step_lemmas` and `decomposition` (what may happen);
`invariants/`, `consequences`, `in_force` and `properties` (what holds); `obligations` (what is
proved). `interpretation` ties symbols to observed steps.
"""
