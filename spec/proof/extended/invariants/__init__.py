"""The inductive invariants of the proof with disks and membership changes.

`invariant` defines the type, and `shared` reuses those of the basic proof. The others say:

- `election`: no crash takes back a counted vote; `disk`: nor an acknowledged entry.
- `members`: each change waits until the one before is committed.
- `completeness`: Leader Completeness holds. `read`: a deposed leader confirms no read.
"""

from spec.proof.extended.invariants import completeness, disk, election, members, read
from spec.proof.extended.invariants.invariant import ExtendedInvariant
from spec.proof.extended.invariants.shared import SHARED
from spec.proof.invariants.invariant import defined_in

EXTENDED_INVARIANTS: tuple[ExtendedInvariant, ...] = (
    *SHARED,
    *defined_in(election, disk, completeness, members, read),
)
"""All invariants."""
