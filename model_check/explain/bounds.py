"""The bounds of an exploration in words, such as "3 servers, terms up to 2, no restarts".

An *exploration* visits all states of a cluster within some bounds, so its verdict says nothing
beyond them. Its answer therefore lists them in a row, which `bounds_caveat` makes.
"""

from collections.abc import Iterator

from model_check.output.answer import Row
from model_check.output.rows import count
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.feature_bounds import SWITCHES
from model_check.stepped.describe import server_name
from raft_ref.features import FEATURES, WAYS_TO_SEND
from spec.property_forms import AtMost

_SWITCHES = {
    # The ways to send, and the variants of membership, are described with their numbers.
    **{
        name: FEATURES[name].title
        for name in SWITCHES
        if FEATURES[name].topic not in ("sending", "membership")
    },
    "leader_timeouts": "timeouts of leaders",
}
"""The words for each on/off field of `Bounds`, which are listed if the field is on."""


NETWORK_FAULTS = {
    "replayable": "messages may be lost, late or repeated",
    "once": "messages may be lost or late, but not repeated",
    "fifo": "messages arrive in order",
}
"""What each value of ``--network`` lets happen to messages, in plain words."""


def describe_servers(setup: Setup) -> str:
    """Return the number of servers and of initial voters, and the name of the network."""
    voters = f" ({count(setup.bounds.voters, 'voter')} at first)" if setup.bounds.voters else ""
    return f"{setup.bounds.servers}{voters}, {setup.network} network"


def bounds_caveat(setup: Setup, *, of_our_core: bool = True, has_disk: bool = False) -> Row:
    """Return the row on the bounds; see `describe_bounds`."""
    return "bounds", describe_bounds(setup, of_our_core=of_our_core, has_disk=has_disk)


def describe_bounds(setup: Setup, *, of_our_core: bool = True, has_disk: bool = False) -> str:
    """Return the bounds of an exploration as a list: "3 servers, terms up to 2, ...".

    ``of_our_core`` is false for another implementation, which decides by itself how it sends
    entries; ``has_disk`` says that it reports asynchronous writes.
    """
    bounds = setup.bounds
    parts = [
        count(bounds.servers, "server"),
        f"terms up to {bounds.max_term}",
        f"logs of up to {count(bounds.max_log, 'entry', 'entries')}",
        count(bounds.values, "distinct command"),
    ]
    if of_our_core:
        parts.append(f"{count(bounds.max_entries, 'entry', 'entries')} a message")
        parts += [f"{bounds.max_size} characters a message"] if bounds.max_size else []
        sending = (name for name in SWITCHES if name in WAYS_TO_SEND and getattr(bounds, name))
        parts += [FEATURES[name].title for name in sending]
        parts += [f"a window of {bounds.window}"] if bounds.window is not None else []
    parts += [text for name, text in _SWITCHES.items() if getattr(bounds, name)]
    parts += _describe_reads(bounds)
    parts += _describe_membership(bounds)
    if has_disk or bounds.disk == "async":
        writes = count(bounds.max_writes, "outstanding write")
        parts.append(f"asynchronous disks with {writes}")
    if not bounds.restarts or bounds.max_restarts is None:
        parts.append("any restarts" if bounds.restarts else "no restarts")
    if not bounds.heartbeats:
        parts.append("no heartbeat timer")
    if bounds.redirects:
        parts.append("redirects")
    if bounds.only_timeout:
        parts.append(f"only {' and '.join(map(server_name, bounds.only_timeout))} timing out")
    parts += [
        "at most " + count(limit.most, " ".join(limit.name.split("_")[1:]).removesuffix("s"))
        for limit in bounds.limits
        if isinstance(limit, AtMost)
    ]
    if bounds.script:
        script = map(_describe_scripted_event, bounds.script)
        parts.append(f"nothing but {', '.join(script)}, in this order")
    parts.append(NETWORK_FAULTS[setup.network])
    if setup.network == "fifo":
        parts.append(f"{count(setup.max_in_flight, 'message')} a link")
        parts.append("with loss" if setup.loss else "without loss")
    return ", ".join(parts)


def _describe_scripted_event(line: str) -> str:
    """Return a line of a script with its server named.

    >>> _describe_scripted_event("timeout 1")
    'timeout at S1'
    """
    event, _, arguments = line.partition(" ")
    return f"{event} at S{arguments}" if arguments else event


def _describe_reads(bounds: Bounds) -> Iterator[str]:
    if bounds.reads != "none":
        yield f"reads by {bounds.reads} with {count(bounds.max_rounds, 'round')} a term"
    if bounds.reads == "lease":
        yield "bounded clock drift assumed" if bounds.assumptions else "arbitrary clocks"


def _describe_membership(bounds: Bounds) -> Iterator[str]:
    if bounds.membership == "none":
        return
    kind = {"single": "single-server", "joint": "joint", "both": "single-server and joint"}
    yield f"{kind[bounds.membership]} changes effective on {bounds.effective}"
    yield f"{count(len(bounds.initial_voters), 'voter')} at first"
    if bounds.configurations:
        yield f"changes only to the voters {' or '.join(bounds.configurations)}"
    elif bounds.disk == "async":
        yield "at least 2 voters"
    if bounds.auto_leave:
        yield "auto-leave"
    if bounds.learners:
        yield "1 learner at most"
