"""The places that handle messages, by name, each with a check of what it leaves out.

Each consumer says of a kind and its samples what it does not handle, as ``Kind`` or ``Kind.field``;
an exception is a refusal, and says it of the kind.
"""

import json
import re
from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, replace
from functools import cache
from itertools import product
from typing import Any

import msgspec
import pytest
from hypothesis import strategies as st

from model_check.encoding.messages import AdapterMessage, understood
from model_check.pages.captions import brief
from model_check.raft import strategies
from model_check.raft.strategies.steps import MESSAGE_TYPES
from model_check.stepped.describe import describe_way
from model_check.stepped.vectors import values
from model_check.trace.native.lines import ObservedMessagePart
from model_check.trace.native.parts import Parts
from model_check.trace.steps import Place
from raft_ref import (
    Candidate,
    Config,
    Entry,
    Follower,
    IndexMap,
    Leader,
    Log,
    Message,
    NodeState,
    PersistentState,
    Receive,
    Role,
    Send,
)
from raft_ref.cluster.io.wire import LENGTH_SIZE, decode_frame, encode_frame
from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.frames import RaftFrame
from raft_ref.cluster.server.tracing import lines_of
from raft_ref.codec import decode_message, encode
from raft_ref.schema import Array, Field, Kind, Nullable, Record, Scalar, SetOf, Shape, fields_of
from raft_ref.tracing import kind_name
from raft_ref.types import Members
from raft_ref.wellformed import MalformedEvent, check_message
from spec.most_general.messages import AllowedMessages
from spec.most_general.scope import Scope
from spec.most_general.server import GUARDS
from spec.observation.evidence import NO_EVIDENCE, READ_EVIDENCE, Evidence
from spec.observation.extensions.reads import ReadEvidence
from spec.observation.monitor_state import MonitorState, updated_evidence
from spec.proof import vocabulary
from spec.properties import RaftStep
from spec.property_forms import Renaming, Step
from spec.renaming import rename
from tests.support.every_kind import COMMANDS, PERSISTENT, SERVERS, named, unread, untold
from tests.support.examples import examples
from tests.support.malformed_messages import _faults
from tests.support.paths import ROOT
from tests.support.trace_writer import recorded

type Samples = tuple[Any, ...]
type Consumer = Callable[[type, Samples], Iterable[str]]

_SPECIFICATION = (ROOT / "spec" / "tla" / "raft.tla").read_text()
TLA = re.sub(r"\\\*.*|\(\*[\s\S]*?\*\)", "", _SPECIFICATION)
"""The specification in TLA+, without its comments."""
CONFIG = Config(id=1, servers=frozenset({1, 2, 3}))
EXTENDED = replace(
    CONFIG,
    noop=True,
    pre_vote=True,
    sticky=True,
    check_quorum=True,
    transfer=True,
    snapshots=True,
    lease_reads=True,
    follower_reads=True,
    single_server_changes=True,
    joint_consensus=True,
)
STATE = NodeState(PERSISTENT)


def codec(kind: type, samples: Samples) -> list[str]:
    return unread(lambda message: decode_message(encode(message)), samples)


def wire(kind: type, samples: Samples) -> list[str]:
    def again(message: Message) -> Message:
        frame = decode_frame(encode_frame(RaftFrame(message))[LENGTH_SIZE:], CONFIG, 2, 3)
        assert isinstance(frame, RaftFrame)
        return frame.message

    forgotten = untold(lambda message: encode_frame(RaftFrame(message)), kind, samples)
    return [*forgotten, *(kind.__name__ for sample in samples if again(sample) != sample)]


def wellformed(kind: type, samples: Samples) -> list[str]:
    """Each sample is well-formed, but not with a bad value in any of its fields."""
    for sample in samples:
        check_message(sample, receiver=1, known=CONFIG.servers)
    return [
        f"{kind.__name__}.{field.name}"
        for field in fields_of(kind)
        if not any(_is_refused(sample, field) for sample in samples)
    ]


def _is_refused(sample: Any, field: Field) -> bool:
    """Whether a message is refused that has a bad value in this field."""
    try:
        bad = replace(sample, **{field.name: _bad(field.shape)})
        check_message(bad, receiver=1, known=CONFIG.servers)
    except MalformedEvent:
        return True
    return False


def _bad(shape: Shape) -> object:
    """A value that no message may have in a field of this shape; any value if all are valid."""
    match shape:
        case Scalar(kind=Kind.SERVER):
            return 4
        case Scalar(scalar_type, least=least):
            return scalar_type(least - 1)
        case Nullable(item):
            return _bad(item)
        case Array(item):
            return (_bad(item),)
        case SetOf():
            return frozenset({4})
        case Record(kind):
            return kind(**{field.name: _bad(field.shape) for field in fields_of(kind)})
        case _:
            raise AssertionError(f"tests.support.consumers lacks a bad value of {shape}")


def generated(kind: type, samples: Samples) -> list[str]:
    if kind not in MESSAGE_TYPES:
        return [kind.__name__]
    return _constant(kind, examples(strategies.messages(EXTENDED, among=[kind]), 40))


def malformed(kind: type, samples: Samples) -> list[str]:
    """Each field is spoilt in some malformed message of the kind."""
    spoilt = set()
    messages = (
        replace(sample, **wrong)
        for sample in samples
        for wrong in _one_of_each(_faults(EXTENDED, sample))
    )
    for message in messages:
        with pytest.raises(MalformedEvent) as refused:
            check_message(message, receiver=1, known=CONFIG.servers)
        spoilt.add(refused.value.field)
    return [
        name
        for name in named(kind)
        if not any(each.startswith(name.split(".")[1]) for each in spoilt)
    ]


def _one_of_each(faults: Iterable[Any]) -> tuple[dict[str, Any], ...]:
    return examples(st.tuples(*map(st.fixed_dictionaries, faults)), 1)[0]


def _constant(kind: type, found: Iterable[object]) -> list[str]:
    """The fields of ``kind`` that are the same in all that was found; the kind if none was."""
    own = [each for each in found if type(each) is kind]
    if not own:
        return [kind.__name__]
    return [
        name
        for field, name in zip(fields(kind), named(kind), strict=True)
        if len({getattr(each, field.name) for each in own}) < 2
    ]


def rendering(kind: type, samples: Samples) -> list[str]:
    return untold(describe_way, kind, samples)


def drawing(kind: type, samples: Samples) -> list[str]:
    return untold(brief, kind, samples)


def written_type(kind: type, name: str) -> str:
    """The annotation of a field, as it stands in the source."""
    owners = (get_annotations(each, format=Format.STRING) for each in kind.__mro__)
    return next(each[name] for each in owners if name in each)


def renaming(kind: type, samples: Samples) -> list[str]:
    """Only servers and commands are renamed."""
    wrong = []
    swapped = Renaming((2, 1, 3), (("a", "b"), ("b", "a")))
    for sample in samples:
        renamed = rename(sample, swapped)
        if rename(renamed, swapped) != sample:
            wrong.append(kind.__name__)
        for field, name in zip(fields(kind), named(kind), strict=True):
            is_renamed = getattr(renamed, field.name) != getattr(sample, field.name)
            has_names = any(
                word in written_type(kind, field.name) for word in (*SERVERS, *COMMANDS)
            )
            wrong += [name] if is_renamed != has_names else []
    return wrong


def cluster_traces(kind: type, samples: Samples) -> list[str]:
    def line(message: Message) -> bytes:
        return lines_of(1, [ServerStep(Receive(message), STATE, STATE, ())])

    return untold(line, kind, samples)


def traces(kind: type, samples: Samples) -> list[str]:
    def again(message: Message) -> object:
        step: RaftStep = Step(1, STATE, Receive(message), STATE, (Send(message),))
        received, sent = (json.loads(line) for line in list(recorded((STATE,), [step]))[2:])
        assert received["message"] == sent["message"]
        part = msgspec.json.decode(
            msgspec.json.encode(received["message"]), type=ObservedMessagePart
        )
        return Parts((1, 2, 3, 4)).message(Place(1), part)

    return unread(again, samples)


def adapters(kind: type, samples: Samples) -> list[str]:
    def again(message: Message) -> object:
        text = encode(message)
        assert isinstance(text, dict)
        _, source, destination = (text.pop(key) for key in ("type", "source", "destination"))
        assert isinstance(source, int)
        assert isinstance(destination, int)
        of_adapter = AdapterMessage(source, destination, kind_name(kind), json.dumps(text), "")
        return understood(of_adapter)

    return unread(again, samples)


def vectors(kind: type, samples: Samples) -> list[str]:
    part = values.FORMAT.union((kind,))
    known = {field.name for field in msgspec.structs.fields(part)}
    return [name for name in named(kind) if name.split(".")[1] not in known]


def monitor(kind: type, samples: Samples) -> list[str]:
    """Each kind changes the evidence, and each field makes a difference.

    The server has more entries than a request of one entry brings, or a second would be left out.
    """
    state = NodeState(replace(PERSISTENT, log=PERSISTENT.log.append(*PERSISTENT.log.entries)))

    known = NO_EVIDENCE.recording(READ_EVIDENCE | {"pre_votes"})

    def learnt(message: Message) -> Evidence:
        return updated_evidence(
            MonitorState(1, Members.all_voting(CONFIG.servers), state, known),
            Receive(message),
            state,
        )

    if all(learnt(sample) == known for sample in samples):
        return [kind.__name__]
    return untold(learnt, kind, samples)


def most_general(kind: type, samples: Samples) -> list[str]:
    return _constant(kind, _said())


@cache
def _said() -> frozenset[Message]:
    """All that the most general server says, in the states of a small scope."""
    scope = Scope(
        servers=3,
        max_term=2,
        max_log=2,
        election_extensions=True,
        snapshots=True,
        rounds=1,
        leases=True,
        transfers=True,
    )
    guards = [each for each in GUARDS if each.id != "LEASE-TRANSFER"]  # which restricts TimeoutNow
    allowed, servers = AllowedMessages(scope, guards), frozenset({1, 2, 3})
    roles: tuple[Role, ...] = (Follower(), Candidate(frozenset()), Leader(IndexMap(), IndexMap()))
    logs = Log(), Log((Entry(1, "v1"), Entry(1, "v1"))), Log((), 1, 2)
    return frozenset(
        message
        for server, term, vote, log, role, index in product(
            (1, 2), (1, 2), (1, 2), logs, roles, (0, 2)
        )
        for message in allowed.messages(
            MonitorState(
                server,
                Members.all_voting(servers),
                NodeState(PersistentState(term, vote, log), role, index, index),
                Evidence(confirmed_index=index, reads=ReadEvidence(received=index)),
            )
        )
    )


_SYMBOLS = {
    "term": "message_term",
    "entries": "sent_entry",
    "round": "message_round",
    "members": "names_other_members",
}


def proof(kind: type, samples: Samples) -> list[str]:
    if not hasattr(vocabulary, _separated(kind.__name__, "_").upper()):
        return [kind.__name__]
    return [
        name
        for field, name in zip(fields(kind), named(kind), strict=True)
        if not hasattr(vocabulary, _SYMBOLS.get(field.name, field.name))
    ]


def tla(kind: type, samples: Samples) -> list[str]:
    if f'kind |-> "{kind.__name__}"' not in TLA:
        return [kind.__name__]
    return [name for name in named(kind) if not names(TLA, camel_case(name.split(".")[1]))]


def names(text: str, word: str) -> bool:
    """Whether ``text`` has ``word`` as a word."""
    return re.search(rf"\b{word}\b", text) is not None


def camel_case(name: str) -> str:
    """A name in TLA+'s spelling."""
    first, *others = name.split("_")
    return first + "".join(map(str.capitalize, others))


def _separated(name: str, separator: str) -> str:
    return re.sub(r"(?<=[a-z])(?=[A-Z])", separator, name)


CONSUMERS: Mapping[str, Consumer] = {
    consumer.__name__: consumer
    for consumer in (
        adapters,
        cluster_traces,
        codec,
        drawing,
        generated,
        malformed,
        monitor,
        most_general,
        proof,
        renaming,
        rendering,
        tla,
        traces,
        vectors,
        wellformed,
        wire,
    )
}
"""By name. A consumer that is new belongs here."""
