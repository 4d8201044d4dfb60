"""The output of ``raft-ref record etcd``, a proxy that records etcd's Raft messages.

At the start it prints the flags that route the members' traffic through the proxy, and at the end a
summary. A *spare* is a member that joins later.
"""

import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from model_check.wire.proxy.members import ProxiedMember
from model_check.wire.proxy.recorder import RecordedCounts


def instructions(members: Sequence[ProxiedMember], path: Path) -> Iterator[str]:
    """Yield a heading, and for each member a line with its name and the flags to start etcd
    with."""
    yield f"recording to {path} until Ctrl-C; start each member with its flags:"
    for count, member in enumerate(members, start=1):
        # Spares come last, and are taken to join in their order.
        known = [*members[:count], *(peer for peer in members[count:] if not peer.is_spare)]
        flags = {
            "name": member.name,
            "listen-peer-urls": f"http://{member.peer}",
            "initial-advertise-peer-urls": member.advertised_url,
            "initial-cluster": ",".join(f"{peer.name}={peer.advertised_url}" for peer in known),
            **({"initial-cluster-state": "existing"} if member.is_spare else {}),
        }
        yield f"{member.name}: " + " ".join(f"--{name}={value}" for name, value in flags.items())


def summary(counts: RecordedCounts, path: Path) -> Iterator[str]:
    """Yield the totals of the recording, and the command that checks it."""
    if not counts.messages:
        yield "inconclusive: no message was recorded; do the members advertise the proxy's ports?"
        return
    verdict = "inconclusive: recorded with gaps" if counts.gaps else "recorded"
    yield (
        f"{verdict}: messages {counts.messages:,}, servers {counts.servers}, "
        f"restarts {counts.restarts:,}"
    )
    yield f"next: raft-ref wire {shlex.quote(str(path))}"
