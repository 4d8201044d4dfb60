"""What ``raft-ref record etcd`` prints."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from model_check.wiretap.proxy.members import ProxiedMember
from model_check.wiretap.proxy.recorder import RecordedCounts


def instructions(members: Sequence[ProxiedMember], path: Path) -> Iterator[str]:
    """The flags of each member, in a line that begins with its name."""
    yield f"recording to {path} until Ctrl-C; start each member with its flags:"
    for count, member in enumerate(members, start=1):
        # Spares come last, and are taken to join in their order.
        known = [*members[:count], *(each for each in members[count:] if not each.is_spare)]
        flags = {
            "name": member.name,
            "listen-peer-urls": f"http://{member.peer}",
            "initial-advertise-peer-urls": member.advertised_url,
            "initial-cluster": ",".join(f"{each.name}={each.advertised_url}" for each in known),
            **({"initial-cluster-state": "existing"} if member.is_spare else {}),
        }
        yield f"{member.name}: " + " ".join(f"--{name}={value}" for name, value in flags.items())


def summary(counts: RecordedCounts, path: Path) -> Iterator[str]:
    """What was recorded, and what to do next."""
    if not counts.messages:
        yield "inconclusive: no message was recorded; do the members advertise the proxy's ports?"
        return
    verdict = "inconclusive: recorded with gaps" if counts.gaps else "recorded"
    yield (
        f"{verdict}: messages {counts.messages:,}, servers {counts.servers}, "
        f"restarts {counts.restarts:,}"
    )
    yield f"next: raft-ref wire {shlex.quote(str(path))}"
