"""Settings files of a live server that earlier releases accepted.

In the first release the name of the cluster was optional and had any length; ``cluster run`` used
the path of its directory. Now the name is stored and sent in a handshake of limited size. The
replacement of a name depends on that name alone, so all servers of a cluster find the same one at
every start.
"""

import json
from hashlib import sha256
from typing import Any

_DEFAULT_NAME = "raft-ref"


def upgrade_settings(found: dict[str, Any], max_name: int) -> tuple[dict[str, Any], list[str]]:
    """The content of a file in today's form, and a warning for each change.

    ``max_name`` is the length of the longest name of a cluster.
    """
    name = found.get("cluster")
    if name is None:
        problem = "the cluster has no name"
        name = _DEFAULT_NAME
    elif isinstance(name, str) and not 0 < len(name) <= max_name:
        problem = f"the name of the cluster has {len(name)} characters, not 1 to {max_name}"
        name = sha256(name.encode()).hexdigest()
    else:
        return found, []
    warning = f"{problem}; the server continues as with the line cluster = {json.dumps(name)}"
    return {**found, "cluster": name}, [warning]
