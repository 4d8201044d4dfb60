"""Extensions of the *host*, the object in a Python adapter's process that answers the requests.

`raft_ref.adapter.serve` runs the file that `command_with` names, and serves the host that its
function ``extended`` returns. That happens in the user's Python, so these files import only the
standard library.

- `repeating` returns servers quickly to the end of a long run.
- `experimenting` repeats events with a small change in the Raft's code.

They only speed up a search and rank lines. A finding is always confirmed without them.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Literal

from raft_ref.adapter import HOST_FILE


def command_with(
    extension: Literal["repeating", "experimenting"], command: Sequence[str]
) -> tuple[str, ...]:
    """Return the adapter's ``command`` with this ``extension`` of its host."""
    return "env", f"{HOST_FILE}={Path(__file__).with_name(f'{extension}.py')}", *command
