"""The catalogue: typical bugs of Raft as mutants of the core, and harmless changes as controls.

The mutants test the checker: its "holds" means little unless it would have found a bug. `MUTANTS`
has every bug of the basic protocol that we know of, each with its mechanism, where it was seen, the
smallest bounds that show it, and the property that it breaks.

`mutant` defines a mutant, `catalogue` collects them, and `node` runs one. `renamed` maps former
ids. The other modules have the mutants of one topic each, such as `election`, `commit` or
`snapshots`. `controls`, `log_controls`, `habits`, `shortcuts` and `commit_by_vote` have harmless
changes, and `libraries` the safe deviations of real libraries, each beside the nearest unsafe one.

To add a mutant, write the changed function in this package, with ``@mutant``, or ``@control`` if it
is harmless. ``raft-ref mutants --id ID`` checks what the decorator claims. For a liveness bug, find
a topology with ``raft-ref liveness --mutant ID``, and record it in `model_check.liveness.mutants`.
"""

from model_check.raft.mutants.catalogue import MUTANTS
from model_check.raft.mutants.mutant import Mutant

__all__ = ["MUTANTS", "Mutant"]
