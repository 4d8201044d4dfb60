"""Starts the servers behind an adapter, causes events at them, and returns the replies.

An `Adapter` is a command with its options. `Adapter.start` gives a `Cluster`: one process with all
servers, which has answered ``init``. `Cluster.perform` causes events at one server. `repeat` and
`catch_up` restore earlier states, by a reset and the same events. A reset returns a server to the
cluster's *age*: the term and index at which it starts.

Each call sends its requests in one batch. A restart is two requests, so each request is paired with
the *position* of its event, by which `StepFailed` names the event on which a server crashed or
hung. A violation of the protocol raises `AdapterFailed`.

``init.reports`` and ``init.provided`` name the optional requests that the adapter supports, such as
``repeat``, which takes many events and has only one reply.
"""

import hashlib
import os
import shutil
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import count
from pathlib import Path

from msgspec import UNSET, structs

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.values import age_part
from model_check.raft.age import ClusterAge
from model_check.stepped.protocol.declarations import DECODE, INITIAL_SNAPSHOT, REPEAT, WIDE_LIMITS
from model_check.stepped.protocol.kept_entries import completed
from model_check.stepped.protocol.observed import AdapterEvent, Arrival, adapter_message
from model_check.stepped.protocol.old_start import (
    AgeRefused,
    campaigns_at_once,
    starts_at,
    wrong_start,
)
from model_check.stepped.protocol.process import AdapterFailed, AdapterProcess, Unanswered
from model_check.stepped.protocol.replies import (
    AnyReply,
    DecodeOk,
    ErrorReply,
    EventReply,
    ImpossibleReply,
    InitialState,
    InitOk,
    SimulateOk,
    WideInitOk,
)
from model_check.stepped.protocol.reported_outputs import reported_outputs
from model_check.stepped.protocol.reported_state import observed_state
from model_check.stepped.protocol.requests import (
    PROTOCOL_VERSION,
    CrashRequest,
    DecodeRequest,
    DeliverAgain,
    DeliverRequest,
    InitRequest,
    NodeRequest,
    RepeatRequest,
    ResetRequest,
    SimulateRequest,
    event_request,
    repeated_event,
)
from model_check.stepped.protocol.settings import ChosenSettings, unmet_options
from model_check.stepped.protocol.speed import SPEED
from model_check.stepped.protocol.step_failure import IN_REPEAT, RESET, StepFailed
from raft_ref import NodeId, Restart
from raft_ref.entry import CLASS_ADAPTER
from raft_ref.features import MEMBERSHIP
from raft_ref.support.text import printable


@dataclass(frozen=True, kw_only=True)
class Adapter:
    """The command and the options that start an adapter."""

    command: tuple[str, ...]
    servers: int
    options: tuple[tuple[str, str], ...] = ()
    step_timeout: float
    """Seconds within which each request must be answered."""
    voters: int | None = None
    """The number of servers that are members at the start; by default, all."""
    age: ClusterAge | None = None
    """The term and index at which the cluster starts; by default, it is new."""
    settings: ChosenSettings = ()
    """The options that a search has chosen. The user's `options` overrule them."""
    project_file: str = ""
    """The project file from which the check has its adapter or some settings, if any."""
    runs_test_class: bool = False
    """Whether it serves a class of a user's test, as for `raft_ref.testing.assert_conforms`. Such
    an adapter starts slowly, since it imports pytest, and its user wants a failure soon."""

    def __post_init__(self) -> None:
        # Only the command says so, also in the replay command that a failed test has printed.
        if CLASS_ADAPTER in self.command:
            object.__setattr__(self, "runs_test_class", True)

    @property
    def arguments(self) -> tuple[str, ...]:
        """The last words of a raft-ref command line that starts this adapter."""
        return "--", *self.command

    @property
    def named_files(self) -> list[Path]:
        """The words of the adapter's command, each read as the path of a file."""
        return [Path(shutil.which(word) or word) for word in self.command]

    @property
    def all_options(self) -> dict[str, str]:
        """The options that the adapter gets."""
        return dict((*self.settings, *self.options))

    @property
    def reuses_processes(self) -> bool:
        """Whether searches share the adapter's processes; see
        `model_check.stepped.protocol.reuse`."""
        return self.runs_test_class

    @property
    def is_shipped(self) -> bool:
        """Whether it is raft-ref's own adapter for a library, and not the user's."""
        return False

    @property
    def initial_voters(self) -> frozenset[NodeId]:
        """The voters at the start."""
        return frozenset(range(1, (self.voters or self.servers) + 1))

    def start(self) -> Cluster:
        """Start a new process.

        Raises:
            AdapterFailed: if it does not start, or violates the protocol at ``init``.
        """
        return Cluster(self)

    def identity(self, init: InitOk) -> dict[str, str]:
        """Return what identifies the implementation and its setup. Learnt steps are valid only
        while it stays the same. It includes the contents of the files that the command names."""
        files = filter(os.path.isfile, self.named_files)
        digests = [_python_digest() if str(it) == sys.executable else _digest(it) for it in files]
        return {
            "adapter": init.name,
            "command": " ".join(self.command),
            "contents": " ".join(digests),
            "servers": str(self.servers),
            "voters": str(len(self.initial_voters)),
            "options": " ".join(map("=".join, sorted(self.all_options.items()))),
            **({"age": str(self.age)} if self.age else {}),
        }


def _digest(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


@lru_cache
def _python_digest() -> str:
    """The digest of the running interpreter, whose file may have dozens of megabytes."""
    return _digest(Path(sys.executable))


LOCAL_COMMANDS: dict[tuple[str, ...], Callable[[], tuple[str, ...]]] = {}
"""In a remote worker: for another machine's command, a function that returns the local command."""

INIT_TIMEOUT = 60.0
"""The minimum timeout of ``init`` in seconds, which may include the start of a virtual machine."""
MOST_PREFETCHED = 256
"""The most steps in one exchange. It bounds the memory for replies, the time between two checks of
the deadline, and the work that is lost if the run takes other steps."""
_MOST_REPEATED = 256
"""The maximum number of events in one ``repeat``, to which one step timeout applies."""
_repeated = lru_cache(maxsize=1 << 13)(repeated_event)


class OptionsRefused(AdapterFailed):
    """The adapter does not support the options of ``init``."""


class Cluster(AdapterProcess):
    """An adapter process, and its servers.

    Raises:
        AdapterFailed: if the process does not start, or violates the protocol at ``init``.
    """

    def __init__(self, adapter: Adapter) -> None:
        local = LOCAL_COMMANDS.get(adapter.command)
        super().__init__(local() if local else adapter.command, adapter.step_timeout)
        self._msg_ids = count(1)
        self.begin(adapter)

    def begin(self, adapter: Adapter) -> None:
        """Start the servers of ``adapter`` in this process. If that fails, close the process."""
        self.age: ClusterAge | None = None
        """The age to which a reset returns a server."""
        self._adapter = adapter
        self.settings: ChosenSettings | None = None
        """The settings that were chosen for the present servers; None after a refusal."""
        try:
            self.configure(adapter.settings)
            if adapter.age is not None and not starts_at(self.init.states[0].state, adapter.age):
                self.begin_at(adapter.age)
        except BaseException:
            self.close()
            raise

    def discard(self) -> None:
        """Close a process that may be damaged, and so must not be reused."""
        self.close()

    def configure(self, settings: ChosenSettings) -> None:
        """Send ``init``, which replaces all servers by new ones with these ``settings``.

        Raises:
            OptionsRefused: if the adapter does not support them. It may be given others.
            AdapterFailed: if it fails, or violates the protocol.
        """
        adapter = replace(self._adapter, settings=settings)
        nodes = list(range(1, adapter.servers + 1))
        voters = sorted(adapter.initial_voters)
        init = InitRequest(
            msg_id=next(self._msg_ids),
            protocol_version=PROTOCOL_VERSION,
            nodes=nodes,
            options=adapter.all_options,
            voters=UNSET if voters == nodes else voters,
        )
        self.settings = None
        self.init = self._start_servers(init)
        self.settings = settings

    def _start_servers(self, init: InitRequest) -> InitOk:
        timeout = self._adapter.step_timeout
        self._timeout = max(timeout, INIT_TIMEOUT)
        try:
            (reply,) = self.exchange([init])
            self._timeout = timeout
        except Unanswered as unanswered:
            raise AdapterFailed(
                f"{unanswered.how}, at init", unanswered.request, stderr=unanswered.stderr
            ) from None
        if isinstance(reply, ErrorReply):
            fault = self.failed(f"error {reply.code} at init: {reply.text}", reply)
            raise OptionsRefused(*fault.args) if reply.code == ErrorReply.NOT_SUPPORTED else fault
        assert isinstance(reply, InitOk)
        SPEED.explanation = printable(reply.slow) or SPEED.explanation
        if fault_of_options := unmet_options(reply.settings, init.options):
            raise OptionsRefused(fault_of_options)
        if [each.node for each in reply.states] != init.nodes:
            raise self.failed(f"init_ok must give the states of {init.nodes}, in this order", reply)
        if init.voters is not UNSET and MEMBERSHIP.isdisjoint(reply.features):
            needed = " or ".join(sorted(MEMBERSHIP))
            raise self.failed(f"only some servers are voters, so init_ok must list {needed}", reply)
        self._logs = {each.node: each.state.log or () for each in reply.states}
        """The log in each server's last reply."""
        # The reply does not repeat the options, so its type records that large batches are on.
        if WIDE_LIMITS in reply.reports and init.options.get(WIDE_LIMITS) == "true":
            return WideInitOk(**structs.asdict(reply))
        return reply

    def begin_at(self, age: ClusterAge | None) -> None:
        """Set `age`, and reset all servers. `init` is updated as if they had started at that age.

        Raises:
            AgeRefused: if the adapter does not support this age.
            AdapterFailed: if a server fails, or has another state afterwards.
        """
        if age is not None and INITIAL_SNAPSHOT not in self.init.provided:
            raise AgeRefused(f"the run begins in {age}, so init_ok must list {INITIAL_SNAPSHOT}")
        self.age = age
        try:
            replies = self.repeat(len(self.init.states), [])
        except StepFailed as failed:
            raise failed.as_adapters_fault() from None
        for node, reply in replies.items():
            if age is not None and campaigns_at_once(reply.state, age):
                raise AgeRefused(f"no run can begin in {age}: server {node} campaigns as it starts")
            if age is not None and (wrong := wrong_start(reply.state, age)):
                raise self.failed(f"after a reset of server {node} to {age}, {wrong}", reply)
        states = [
            InitialState(node=node, state=reply.state, fingerprint=reply.fingerprint)
            for node, reply in replies.items()
        ]
        self.init = structs.replace(self.init, states=states, in_reply_to=replies[1].in_reply_to)

    def perform(
        self, node: NodeId, events: Sequence[AdapterEvent], *, from_start: bool
    ) -> list[EventReply]:
        """Reset ``node`` if ``from_start``, then cause ``events``. Return a reply for each.

        Raises:
            AdapterFailed: if the adapter violates the protocol.
            StepFailed: if the server fails on one of the events, or on the reset.
        """
        if len(events) == 1 and not from_start and type(events[0]) is not Restart:
            return self._perform([self._request_for(node, events[0])], [0])
        reset = (node,) if from_start else ()
        return self._perform(*self._requests_for(reset, [(node, each) for each in events]))

    def perform_all(self, events: Sequence[tuple[NodeId, AdapterEvent]]) -> list[EventReply]:
        """Cause ``events`` at their servers, in one exchange. Return a reply for each.

        Raises:
            AdapterFailed, StepFailed: as `perform` does.
        """
        return self._perform(*self._requests_for((), events))

    def repeat(
        self, servers: int, events: Sequence[tuple[NodeId, AdapterEvent]]
    ) -> dict[NodeId, EventReply]:
        """Reset all ``servers``, then cause ``events`` in order. Return each server's last reply.

        Raises:
            AdapterFailed, StepFailed: as `perform` does.
        """
        nodes = range(1, servers + 1)
        if REPEAT not in self.init.reports:
            return self._last_replies(*self._requests_for(nodes, events))
        return self.catch_up(nodes, {it: [each for at, each in events if at == it] for it in nodes})

    def catch_up(
        self, reset: Sequence[NodeId], histories: Mapping[NodeId, Sequence[AdapterEvent]]
    ) -> dict[NodeId, EventReply]:
        """Reset some servers, then repeat earlier steps. Return each server's last reply.

        Raises:
            AdapterFailed, StepFailed: as `perform` does.
        """
        if REPEAT not in self.init.reports:
            events = [(node, each) for node, history in histories.items() for each in history]
            return self._last_replies(*self._requests_for(reset, events))
        requests, positions = self._requests_for(reset, ())
        for node, history in histories.items():
            for start in range(0, len(history), _MOST_REPEATED):
                parts = [
                    DeliverAgain(source=each.message.source, payload=each.message.payload)
                    if isinstance(each, Arrival)
                    else _repeated(each)
                    for each in history[start : start + _MOST_REPEATED]
                ]
                requests.append(RepeatRequest(msg_id=next(self._msg_ids), node=node, events=parts))
                positions.append(IN_REPEAT)
        return self._last_replies(requests, positions)

    def simulate(
        self, request: SimulateRequest, on_trace: Callable[[bytes], None] | None
    ) -> SimulateOk:
        """Number and send ``request``. With ``on_trace``, ask for a trace, and pass its lines on.

        Raises:
            AdapterFailed, Unanswered: as `exchange` does.
        """
        request = structs.replace(request, msg_id=next(self._msg_ids), trace=bool(on_trace))
        self._on_other_line = on_trace
        try:
            (reply,) = self.exchange([request])
        finally:
            self._on_other_line = None
        if isinstance(reply, ErrorReply):
            where = "a simulation, outside a new step"
            raise self.failed(f"error {reply.code} in {where}: {reply.text}", reply)
        assert isinstance(reply, SimulateOk)
        if fault := request.unmet_by(reply):
            raise self.failed(f"{fault}: correct that, or declare no simulation_speed", reply)
        return reply

    def decoded(self, payload: str) -> object:
        """Return the message in ``payload`` as JSON data. This only serves to explain a failure, so
        return the payload itself if the adapter cannot decode it."""
        if DECODE in self.init.reports:
            with suppress(AdapterFailed, Unanswered):
                (reply,) = self.exchange(
                    [DecodeRequest(msg_id=next(self._msg_ids), payload=payload)]
                )
                if isinstance(reply, DecodeOk):
                    return reply.message
        return payload

    def _last_replies(
        self, requests: list[NodeRequest], positions: list[int]
    ) -> dict[NodeId, EventReply]:
        answering = [each.node for each in requests if not isinstance(each, CrashRequest)]
        return dict(zip(answering, self._perform(requests, positions), strict=True))

    def _perform(self, requests: list[NodeRequest], positions: list[int]) -> list[EventReply]:
        try:
            replies = self.exchange(requests)
        except Unanswered as unanswered:
            position = positions[unanswered.position]
            raise StepFailed(
                position,
                requests[unanswered.position].node,
                unanswered.how,
                is_last=position == positions[-1],
                is_alive=False,
                request=unanswered.request,
                stderr=unanswered.stderr,
            ) from None
        # This includes the replies after an error, since later ones may refer to their logs.
        for number, reply in enumerate(replies):
            if isinstance(reply, EventReply):
                replies[number] = self._with_whole_logs(requests[number].node, reply)
            elif isinstance(reply, ImpossibleReply):
                repaired = self._with_whole_logs(requests[number].node, reply.repaired)
                replies[number] = structs.replace(reply, repaired=repaired)
        return self._event_replies(requests, positions, replies)

    def _with_whole_logs(self, node: NodeId, reply: EventReply) -> EventReply:
        try:
            state = completed(reply.state, self._logs[node])
        except AdapterProtocolError as error:
            raise self.failed(str(error), reply) from None
        self._logs[node] = state.log or ()
        return reply if state is reply.state else structs.replace(reply, state=state)

    def _event_replies(
        self, requests: list[NodeRequest], positions: list[int], replies: list[AnyReply]
    ) -> list[EventReply]:
        """The replies, without those to ``crash``, which is only the first half of a restart."""
        wanted: list[EventReply] = []
        for number, reply in enumerate(replies):
            if isinstance(reply, EventReply):
                wanted.append(reply)
            elif isinstance(reply, ErrorReply):
                position = positions[number]
                node = requests[number].node
                if self.age and position == RESET:
                    fault = self.failed(f"at a reset to {self.age}: {reply.text}", reply)
                    is_refusal = reply.code == ErrorReply.NOT_SUPPORTED
                    raise AgeRefused(*fault.args) if is_refusal else fault
                # Only a crash on an event is the Raft's failure. Any other error is the adapter's.
                if reply.code != ErrorReply.CRASH or position == RESET:
                    raise self.failed(f"error {reply.code}: {reply.text}", reply)
                if isinstance(reply, ImpossibleReply):
                    self._require_shape(node, reply)
                is_last = position == positions[-1]
                raise StepFailed(position, node, reply.text, is_last=is_last, is_alive=True)
        return wanted

    def _require_shape(self, node: NodeId, reply: ImpossibleReply) -> None:
        """Raise `AdapterFailed` if a reply with an impossible number is also malformed. The server
        is blamed for the number only if the rest of the reply is valid."""
        repaired = reply.repaired
        provided = self.init.provided
        try:
            observed_state(repaired.state, repaired.fingerprint, provided, custom=self.init.custom)
            for message in repaired.messages:
                adapter_message(message, node)
            reported_outputs(repaired, provided)
        except AdapterProtocolError as error:
            raise self.failed(str(error), reply) from None

    def _requests_for(
        self, reset: Sequence[NodeId], events: Sequence[tuple[NodeId, AdapterEvent]]
    ) -> tuple[list[NodeRequest], list[int]]:
        """The requests, and for each the position of its event."""
        ids = self._msg_ids
        requests: list[NodeRequest] = [
            ResetRequest(msg_id=next(ids), node=each, snapshot=age_part(self.age)) for each in reset
        ]
        positions = [RESET] * len(reset)
        for position, (node, event) in enumerate(events):
            positions.append(position)
            if type(event) is Restart:  # a custom event may shut down cleanly
                positions.append(position)
                requests.append(CrashRequest(msg_id=next(ids), node=node))
            requests.append(self._request_for(node, event))
        return requests, positions

    def _request_for(self, node: NodeId, event: AdapterEvent) -> NodeRequest:
        if isinstance(event, Arrival):
            source = event.message.source
            payload = event.message.payload
            return DeliverRequest(
                msg_id=next(self._msg_ids), node=node, source=source, payload=payload
            )
        return event_request(event, next(self._msg_ids), node)
