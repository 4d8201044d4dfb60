"""Tells the checker, at the start, what it may do to a user's Python Raft and what it can observe.

Besides Raft's own events, an adapter may declare *custom events*, such as "a call times out" or "a
thread is preempted". They are defined here. `Declarations`, the base class of `AsyncioAdapter`,
offers only those that matter to this Raft: one without threads gets no preemption. It decides by
the user's settings, and by the `Traits` that `calibration` has observed.

In a declaration, ``like`` names the standard event that it is a variant of, ``max`` is its largest
argument, and ``weight`` says how often a random run chooses it. A ``listed_only`` event happens
only where a server's state lists it. One that ``arms`` has its effect in a later event.
"""

from collections.abc import Collection, Iterator

from raft_ref.adapter import AdapterServer, Json, Unsupported
from raft_ref.aio import choices, election_timer
from raft_ref.aio.client_reports import left_out_of_clients
from raft_ref.aio.clients import compares, shows_clients
from raft_ref.aio.disk_faults import left_out_of_disk
from raft_ref.aio.losses import PowerLoss
from raft_ref.aio.machine import Machine, Setup
from raft_ref.aio.messages import OTHER
from raft_ref.aio.server import Server, defines
from raft_ref.aio.threads.preemption import LAST_NUMBER
from raft_ref.aio.unconfirmed import unconfirmed
from raft_ref.aio.values import LARGE_SIZES

CALL_TIMEOUT = {
    "name": "CallTimeout",
    "description": "its oldest open call to that server times out",
    "like": "request_timeout",
    "argument": "server",
    "listed_only": True,
    "weight": 2,
}
EXECUTOR_DONE = {
    "name": "ExecutorDone",
    "description": "work in a thread, or a short sleep, ends",
    "argument": "number",
    "max": 7,
    "listed_only": True,
}
PREEMPT = {
    "name": "Preempt",
    "description": "its next few threads will stop at a lock or at their start",
    "argument": "number",
    "max": LAST_NUMBER,
    "arms": True,
    "weight": 6,
}
PREEMPT_APPLY = {
    "name": "PreemptApply",
    "description": "the thread that applies its entries will stop a few times",
    "arms": True,
    "weight": 2,
}
THREAD_RESUMES = {
    "name": "ThreadResumes",
    "description": "a preempted thread goes on",
    "argument": "number",
    "max": 7,
    "listed_only": True,
}
NEXT_TASK = {
    "name": "NextTask",
    "description": "its next ready task or thread runs",
    "listed_only": True,
}
POWER_LOSS = {
    "name": "PowerLoss",
    "description": "it restarts, and its files lose what had no fsync",
    "like": "restart",
    "argument": "number",
    "max": int(max(PowerLoss)),
}
SHORT_WAIT = {
    "name": "ShortWait",
    "description": "a short time passes for tasks that poll",
    "listed_only": True,
}
LATE_READ = {
    "name": "LateRead",
    "description": "a client reads so late that no lease may be left",
    "like": "read",
    "roles": ["leader"],
    "weight": 4,
}
LARGE_COMMAND = "raft.large_command"
CLIENT_WAIT = "raft.client_wait"
COMPARE_AND_SET = "raft.compare_and_set"
CLOCK_JUMP = "raft.clock_jump"
DEAD_CONNECTIONS = "raft.dead_connections"
LONG_WAIT = "raft.long_wait"
CLOCK_STEPS = -30.0, 30.0, -1.0, 1.0
"""In seconds, by the argument of `CLOCK_JUMP`."""
_SWITCHES = "clock_jumps", "large_commands", "dead_connections", *choices.SWITCHES
_FOR_COMPACTIONS = ["last_included", "take_snapshot"]


def check_switches(server: type[Server]) -> None:
    """Raise `Unsupported` if `Server.without` is misspelt, or `Server.clock_drift` is no share."""
    given: object = server.without
    name = server.__name__
    drift = server.clock_drift
    if not isinstance(given, Collection) or {*given} - {*_SWITCHES}:
        raise Unsupported(f"{name}.without must list some of {', '.join(_SWITCHES)}, not {given!r}")
    if type(drift) not in (int, float) or not 0 <= drift < 1:
        raise Unsupported(f"{name}.clock_drift must be a share such as 0.01, not {drift!r}")
    if defines(server, "client_compare_and_set") and not defines(server, "client_write"):
        raise Unsupported(f"{name}.client_compare_and_set() needs client_write(key, value), too")


class Declarations(AdapterServer):
    """The part of the adapter that no event changes."""

    _machine: Machine

    def __init__(self, setup: Setup, node: int) -> None:
        self._setup = setup
        self._node = node
        self._shows_clients = shows_clients(setup.server_type, setup.traits.clients)
        self.quick_share = _quick_share(setup)
        self._offers = {each["name"]: each for each in _offered_events(setup)}

    def sample_election_timeouts(self) -> list[float]:
        return election_timer.sample_timeouts(self._setup, self._node)

    def provides(self, method: str) -> bool:
        if method == "restart":
            restarts = self._setup.server_type.restarts
            return self._setup.traits.stores if restarts is None else restarts
        if method == "propose":
            return self._setup.traits.shows_log
        if method == "request_timeout":
            return self._setup.traits.awaits_replies
        if method == "write_answers":
            return self._shows_clients
        if needed := {"read": ["client_read"], "compact": _FOR_COMPACTIONS}.get(method):
            return all(defines(self._setup.server_type, each) for each in needed)
        return super().provides(method)

    def custom_events(self) -> list[Json]:
        timeouts = [CALL_TIMEOUT] if self.provides("request_timeout") else []
        crashes = [POWER_LOSS] if self._loses_power() else []
        clients = self._setup.traits.clients
        waits = [SHORT_WAIT] if clients.applies_late or clients.answers_late else []
        reads = [LATE_READ] if clients.has_lease else []
        switches = [PREEMPT, THREAD_RESUMES] if self._setup.traits.uses_threads else []
        switches += [PREEMPT_APPLY] if switches and self._shows_clients else []
        faults = [*self._machine.faults.events()] if self._machine.faults else []
        faults += self._offers.values()
        return [*timeouts, EXECUTOR_DONE, NEXT_TASK, *crashes, *waits, *reads, *switches, *faults]

    def _loses_power(self) -> bool:
        is_wanted = self._setup.server_type.power_loss and self.provides("restart")
        storage = self._setup.traits.storage
        # If the Raft may sync where the kit cannot see it, a loss could take durable data.
        return is_wanted and (storage.needs_syncs or storage.syncs_keys) and not storage.unseen

    def features(self) -> list[str]:
        has_feature = {
            "noop": self._setup.traits.appends_noop,
            "snapshots": defines(self._setup.server_type, "last_included"),
            "read_index": self.provides("read"),
            "key_value": self._shows_clients,
        }
        return [name for name in has_feature if has_feature[name]]

    def progress_capabilities(self) -> list[str]:
        server = self._setup.server_type
        claims = ("recovers_from_errors", "repairs_damage") if server.disk_faults else ()
        claimed = (name for name in claims if getattr(server, name))
        return ["partial_fingerprints", "no_unknown_fetches", "slow_start", *claimed]

    def harmless_kinds(self) -> list[str]:
        return [OTHER]

    def unconfirmed(self) -> list[str]:
        return [*unconfirmed(self._setup.server_type, self._setup.traits)]

    def slow_part(self) -> str:
        return self._setup.slow_part

    def left_out(self) -> list[str]:
        setup = self._setup
        restarts = self.provides("restart")
        crashes_in_writes = "reordered_writes" in setup.server_type.disk_faults
        faults = {
            "the terms in entries, as none is found (add entry)": setup.traits.lacks_terms,
            "crashes during a write": restarts and not crashes_in_writes,
            "a missing fsync": restarts and not self._loses_power(),
            "a switch of threads between two plain lines": setup.traits.uses_threads,
        }
        return [
            *left_out_of_clients(setup.server_type, setup.traits),
            *(fault for fault in faults if faults[fault]),
            *_left_out_of_switches(setup),
            *left_out_of_disk(setup.server_type, setup.traits),
        ]


def _offered_events(setup: Setup) -> Iterator[Json]:
    """The events for commands, clocks and connections. A state offers them where they matter."""
    server = setup.server_type
    traits = setup.traits

    def rare(name: str, description: str, **more: object) -> Json:
        return {"name": name, "description": description, "listed_only": True, "weight": 0.2} | more

    if shows_clients(server, traits.clients):
        yield rare(CLIENT_WAIT, "time passes for a client without an answer")
    if compares(server, traits):
        yield rare(COMPARE_AND_SET, "it writes if the key is unchanged", like="propose", weight=1)
    if sizes := traits.large_sizes:
        yield rare(LARGE_COMMAND, "dots pad it", like="propose", argument="number", max=sizes - 1)
    if "clock_jumps" not in server.without:
        yield rare(CLOCK_JUMP, "its wall clock steps", argument="number", max=len(CLOCK_STEPS) - 1)
    if traits.dials and "dead_connections" not in server.without:
        yield rare(DEAD_CONNECTIONS, "its open connections swallow all data, and none is reset")
    yield rare(LONG_WAIT, "time passes for its timeouts, or for a clock that is behind", weight=1)


def _left_out_of_switches(setup: Setup) -> Iterator[str]:
    without = setup.server_type.without
    traits = setup.traits
    yield from (f"{name.replace('_', ' ')} (in without)" for name in _SWITCHES if name in without)
    if traits.why_no_larger:
        above = f" above {LARGE_SIZES[traits.large_sizes - 1]} bytes" if traits.large_sizes else ""
        yield f"large commands{above} ({traits.why_no_larger})"
    if not (traits.dials or traits.uses_datagrams or "dead_connections" in without):
        yield "dead connections (only for TCP with a reply to the server that has dialed)"


def _quick_share(setup: Setup) -> float:
    """The share of the usual random steps that ``--depth quick`` takes. It is larger for a Raft
    with parts whose bugs show late in a run."""
    if (share := setup.server_type.quick_share) is not None:
        return share
    server = setup.server_type
    traits = setup.traits
    has_more = shows_clients(server, traits.clients) or defines(server, "last_included")
    return 0.4 if has_more or traits.uses_threads or server.disk_faults else 0.125
