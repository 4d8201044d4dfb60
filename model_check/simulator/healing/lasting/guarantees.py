"""Decides whether a Raft that stalls under a permanent fault, such as a cut link, has a bug.

Plain Raft may stall there, although a majority is healthy. For example, a server that cannot hear
the leader may keep deposing it. So a stall is a violation only if progress is *owed*: the library's
documentation promises it, or the servers use the features that prevent such stalls. Otherwise
`phase` reports it as a limit of availability.
"""

from typing import Any

from model_check.findings.lasting_fault import SURVIVES, LastingFault
from model_check.findings.promises import LibraryPromise
from model_check.simulator.run import Run
from model_check.simulator.servers import Servers

AVAILABILITY_FEATURES = frozenset({"pre_vote", "check_quorum"})
"""Together, they keep a faulty minority from holding the leadership and from disrupting it."""


def promise_against(servers: Servers[Any], fault: LastingFault) -> LibraryPromise | None:
    """Return the library's documented promise of progress under ``fault``, if it has one."""
    return servers.promises.get(SURVIVES + fault.kind)


def why_promised(servers: Servers[Any], fault: LastingFault) -> str:
    """Return which declaration of ``servers`` promises progress under ``fault``; empty if none."""
    if promise := promise_against(servers, fault):
        return f"the library promises progress ({promise.source})"
    # A cluster declares a feature even if only some of its servers have it.
    has_both = servers.checks.checker.features >= AVAILABILITY_FEATURES and servers.are_alike
    if has_both and not fault.kind.endswith("disk"):
        return "pre_vote with check_quorum promises progress"
    return ""


def why_owed(run: Run[Any], fault: LastingFault) -> str:
    """Return why the servers of ``run`` owe progress under ``fault``; empty if they do not."""
    healthy = fault.healthy(run.nodes)
    others = [node for node in run.nodes if node not in healthy]
    # The faulty servers are cut off in both directions, just as if they had crashed.
    if all({(one, other), (other, one)} <= {*fault.cut} for one in healthy for other in others):
        return "any Raft must go on without a minority (§2)"
    if promised := why_promised(run.servers, fault):
        return promised
    return "progress is required, as where a base makes it" if fault.is_required else ""
