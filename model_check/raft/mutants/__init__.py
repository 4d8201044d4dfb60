"""The catalogue: typical bugs of Raft as mutants of the core, and harmless changes as controls.

The mutants test the checker: its "holds" means little unless it would have found a bug. `MUTANTS`
has every bug of the basic protocol that we know of, each with its mechanism, where it was seen, the
smallest bounds that show it, and the property that it breaks.

`mutant` defines a mutant, `catalogue` collects them, and `node` runs one. `renamed` maps former
ids. The other modules have the mutants of one topic each:

- Elections: `election` (terms and candidacies) and `voters` (granting votes).
- Replication: `leaders` (sending, and reading replies), `replication` (a follower stores entries),
  `acknowledgements` (what it replies), and `extensions` (conflict hints and pipelining).
- `commit` (the commit index), and `apply` (applying entries, and redirecting clients).
- Storage: `persistence` (what survives a crash), `disk` (asynchronous writes), `compaction` (of the
  log), and `snapshots` (sending and installing them).
- Reads: `reads` (by index, at a leader), `follower_reads` and `leases`.
- Members: `changes` (which a leader accepts), `quorums` (whose answers count), `stale_members`
  (other members than the log's), and `membership_liveness` (changes that stop progress).
- `pairs` (two extensions together), and `liveness` (reported bugs that stop progress).

Harmless changes are in `controls`, `log_controls` (logs, leading and restarts), `habits` (of real
implementations), `shortcuts` (beyond Figure 2) and `commit_by_vote` (as in raft-rs). `libraries`
has the safe deviations of real libraries, each beside the nearest unsafe one.

To add a mutant, write the changed function in this package, with ``@mutant``, or ``@control`` if it
is harmless. ``raft-ref mutants --id ID`` checks what the decorator claims. For a liveness bug, find
a topology with ``raft-ref liveness --mutant ID``, and record it in `model_check.liveness.mutants`.
"""

from model_check.raft.mutants.catalogue import MUTANTS
from model_check.raft.mutants.mutant import Mutant

__all__ = ["MUTANTS", "Mutant"]
