"""Reads the traces that etcd's Raft writes if it is built with the tag ``with_tla``.

They were made for validation against a TLA+ model, and each line shows less than it seems to:

- ``Receive...`` shows the state *before* the message is handled. ``Become...``, ``Commit`` and
  ``Send...`` show the state at that moment, within the step. The state in other lines is not
  reliable. A vote is recorded only after the reply that grants it.
- Only the number of entries is logged. Logs are inferred from it, since all entries that a leader
  appends have its term.
- A log may begin with a snapshot whose term is not logged. The first message that names the
  snapshot's last entry gives it.
- Messages of a server to itself are logged, too.
- A crash shows as a second ``InitState``. The steps since the last ``Ready`` were not durable by
  then, and their messages had not been sent. Nor need those before it be; see `crashes`.
- Snapshots are append requests of type ``MsgSnap``, with their last index as the number of entries.
  The term of that entry is taken from the sender's log. Compactions have no lines.
- Pre-votes show only in the role; their messages and ``MsgTimeoutNow`` have no lines. The election
  that they start, and the term that a server learns from a refused pre-vote, count as effects of an
  election timeout. The rules of these features cannot be checked.
- A configuration takes effect when it is applied. For how its entry is inferred, see `changes` and
  `configurations`. Learners are not named.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from model_check.inputs.records import Loose
from model_check.trace.claims import ALL_CLAIMS
from model_check.trace.etcd.applying import AppliedConfigurations
from model_check.trace.etcd.changes import with_explicit_changes
from model_check.trace.etcd.configurations import Configurations
from model_check.trace.etcd.crashes import LostWrites
from model_check.trace.etcd.lines import MAX_DIGITS, EtcdEvent, PlacedEvent, number_of
from model_check.trace.etcd.steps import StepAssembler
from model_check.trace.etcd.variants import EtcdWords, event_in
from model_check.trace.reading import Reading
from model_check.trace.spilling import SpillingDict, SpillingList
from model_check.trace.steps import EmptyTrace, Place, PlacedLines, TraceStep
from model_check.trace.whole import Trace, TraceSteps
from raft_ref import Index, NodeId, Term
from raft_ref.features import MEMBERSHIP

_CLAIMS = replace(ALL_CLAIMS, complete=ALL_CLAIMS.complete - {"apply"}, ignores_apply_order=True)
"""The guarantees of etcd's logging: every step has its lines, but applied entries have none."""


def read(lines: PlacedLines) -> Trace:
    """The trace in ``lines``, each a JSON object. Lines without events are skipped.

    Raises:
        TraceError: if there are no events, or they contradict each other.
    """
    return read_records((place, event_in(place, line)) for place, line in lines if b'"nid"' in line)


def read_records(records: Iterable[tuple[Place, EtcdEvent | Loose]]) -> Trace:
    """The trace of these events.

    Raises:
        TraceError: if there are none, or they contradict each other.
    """
    words = EtcdWords()
    found = SpillingList((place, words.event(place, record)) for place, record in records)
    if not found:
        raise EmptyTrace(
            "no line has an event of etcd's, which writes them if it is built with the tag with_tla"
        )
    servers = _first_configuration(event for _, event in found)
    steps = TraceSteps()
    addresses = set(servers)
    for step in _steps(SpillingList(with_explicit_changes(found))):
        steps.append(step)
        addresses |= {step.server, *step.addresses}
    return Trace(
        servers,
        steps,
        len(found),
        names={server: str(server) for server in sorted(addresses)},
        claims=dict.fromkeys(steps.by_server, _CLAIMS),
        features=MEMBERSHIP | {"members_on_apply"},
        joining=frozenset(steps.by_server) - servers,
        reading=Reading(other_kinds=words.unknown, doubt=words.doubt),
    )


def _steps(found: SpillingList[PlacedEvent]) -> Iterator[TraceStep]:
    lost = LostWrites(found)
    if lost.void:
        # Without its ``Ready``, a batch that a crash has lost whole is discarded at the restart.
        found = SpillingList(each for each in found if each[0] not in lost.void)
    term_at = _snapshot_terms(event for _, event in found)
    configurations = Configurations(found)
    assemblers: dict[NodeId, StepAssembler] = {}
    for place, event in found:
        server = number_of(place, event.nid)
        if server not in assemblers:
            applied = AppliedConfigurations(configurations)
            assemblers[server] = StepAssembler(server, applied, term_at, lost)
        assembler = assemblers[server]
        assembler.add(place, event)
        yield from assembler.take_steps()
    for assembler in assemblers.values():
        yield from assembler.take_steps(at_end=True)


def _first_configuration(events: Iterable[EtcdEvent]) -> frozenset[NodeId]:
    """The voters that the cluster has before any message is sent."""
    servers: set[str] = set()
    for event in events:
        if event.msg is not None:
            break
        servers.update(event.change.newconf)
    numbers = (server for server in servers if server.isdecimal() and len(server) <= MAX_DIGITS)
    return frozenset(map(int, numbers))


def _snapshot_terms(events: Iterable[EtcdEvent]) -> Callable[[str, Index], Term]:
    """Return the terms of the snapshots' last entries, by server and index.

    A term comes from the first message that names the entry. The server's own messages are
    preferred.
    """
    own: SpillingDict[tuple[str, Index], Term] = SpillingDict()
    any_server: SpillingDict[Index, Term] = SpillingDict()
    for event in events:
        message = event.msg
        if message is not None and message.type in ("MsgVote", "MsgApp"):
            any_server.setdefault(message.index, message.log_term)
            own.setdefault((message.source, message.index), message.log_term)
    return lambda server, index: own.setdefault((server, index), any_server.get(index) or 0)
