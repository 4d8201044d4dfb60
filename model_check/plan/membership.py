"""The table of the small exhaustive searches that look for bugs in membership changes.

Each search has a script that fixes the order of local events, while all message deliveries are
explored. In ``timeout 1, change 1, timeout 2``, server 1 starts an election and is asked for a
change, and then server 2 starts an election. A plural, such as ``reads``, allows that event at any
time. ``configurations`` lists the voters that a change may ask for: ``1+2`` is servers 1 and 2.
"""

from dataclasses import replace
from functools import partial

from model_check.plan.search import ExhaustiveSearch
from model_check.raft.bounds import following

_single = partial(following, membership="single", configurations=("1+2", "1"))
"""Bounds with single-server changes, which take effect when they are appended."""
_joint = partial(following, membership="joint", configurations=("1", "2"))
"""Bounds with joint consensus."""
_on_apply = partial(_single, effective="apply")
"""Bounds with single-server changes that take effect only when they are applied, as in etcd."""

_TWO_CHANGES = "timeout 1, change 1, change 1, timeout 2"
_SNAPSHOT = "timeout 1, change 1, compact 1, heartbeat 1, timeout 3"
_JOINT_SNAPSHOT = _joint(_SNAPSHOT, snapshots=True, configurations=("1",))

OF_MEMBERSHIP = (
    ExhaustiveSearch(
        "changes",
        "changes that are too large, or overlap",
        _single("timeout 1, request 1, change 1, change 1, restart 2, timeout 2"),
    ),
    ExhaustiveSearch(
        "early-changes",
        "a change by a new leader",
        _single("timeout 1, request 1, timeout 2, changes", servers=2, max_log=2),
    ),
    ExhaustiveSearch(
        "learners",
        "learners that count, or are promoted too soon",
        _single(
            "timeout 1, request 1, change 1, change 1, timeout 2",
            learners=True,
            configurations=("1+2", "1+2+3"),
        ),
    ),
    ExhaustiveSearch(
        "lost-changes",
        "a configuration that is truncated",
        _single(
            "timeout 1, request 1, change 1, timeout 2, request 2",
            max_log=2,
            configurations=("1+3",),
        ),
    ),
    ExhaustiveSearch(
        "joint",
        "one half of a joint configuration taken for both",
        _joint(
            "timeout 1, timeout 2, change 1, change 1",
            max_term=1,
            learners=True,
            configurations=("2",),
        ),
    ),
    ExhaustiveSearch(
        "joint-elections",
        "an election in a joint configuration",
        _joint("timeout 1, change 1, timeout 2", learners=True, configurations=("1",)),
    ),
    ExhaustiveSearch(
        "auto-leave",
        "a joint configuration that is left too soon",
        _joint("timeout 1, change 1, timeout 2", servers=2, auto_leave=True),
    ),
    ExhaustiveSearch(
        "on-apply",
        "members that lag behind the log",
        _on_apply(
            "timeout 1, change 1, change 1, restart 2, restart 1, timeout 2",
            configurations=("1+2", "2"),
        ),
    ),
    ExhaustiveSearch(
        "on-apply-leaders",
        "a change that a new leader inherits",
        _on_apply(
            "timeout 1, change 1, heartbeat 1, timeout 2, change 2",
            servers=2,
            configurations=("1+2", "2"),
        ),
    ),
    ExhaustiveSearch(
        "on-apply-joint",
        "a joint configuration that is not applied",
        _joint(_TWO_CHANGES, servers=2, effective="apply"),
    ),
    ExhaustiveSearch(
        "on-apply-transfer",
        "a transfer to a server that has not applied a change",
        _on_apply(
            "timeout 1, change 1", servers=2, max_term=2, configurations=("2",), transfer=True
        ),
    ),
    ExhaustiveSearch(
        "changes-snapshots",
        "the members of a snapshot",
        _single(
            "timeout 1, request 1, change 1, compact 1, heartbeat 1, timeout 3",
            voters=2,
            configurations=("1+2+3",),
            snapshots=True,
        ),
    ),
    ExhaustiveSearch("joint-snapshots", "a joint configuration in a snapshot", _JOINT_SNAPSHOT),
    ExhaustiveSearch(
        "on-apply-snapshots",
        "the members of a snapshot, on apply",
        _on_apply(
            "timeout 1, change 1, change 1, compact 1, heartbeat 1, timeout 3",
            configurations=("1+3", "1"),
            snapshots=True,
        ),
    ),
    ExhaustiveSearch(
        "on-apply-joint-snapshots",
        "a joint configuration in a snapshot, on apply",
        replace(_JOINT_SNAPSHOT, effective="apply"),
    ),
    ExhaustiveSearch(
        "changes-leases",
        "a lease that outlasts its voters",
        _single(
            "timeout 1, request 1, change 1, change 1, reads",
            voters=1,
            configurations=("1+2", "1+2+3"),
            reads="lease",
        ),
    ),
)
