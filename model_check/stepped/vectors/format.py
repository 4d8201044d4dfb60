"""The files of a vector suite as types; see ``spec/formats/vectors.md``.

The types are the schema: files are checked against them when they are written or read, and
``spec/formats/schemas/vectors.schema.json`` is generated from them.
"""

import hashlib
import json
from collections.abc import Iterable
from dataclasses import asdict
from typing import TYPE_CHECKING, Annotated, Literal, Protocol, cast, get_type_hints

import msgspec
from msgspec import UNSET, Meta, Struct

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.encoding.values import Natural, NodeNumber
from model_check.kernel.option import options_of
from model_check.raft.bounds import Bounds, bounds_in_file
from model_check.raft.feature_bounds import DECLARED_BOUNDS
from model_check.stepped.vectors.values import (
    ConfigPart,
    EventPart,
    NodeStatePart,
    OutputPart,
    VectorPart,
)
from raft_ref import Transition
from raft_ref.codec import JSON, decode_transition
from raft_ref.features import FEATURES

FORMAT_VERSION: Literal[1] = 1
SCHEMA: Literal["vectors.schema.json"] = "vectors.schema.json"

MOST_SERVERS = 7
"""The most servers of a suite. Its local steps are compared under all permutations of servers."""


Positive = Annotated[int, Meta(ge=1, le=2**53 - 1)]

# --- the envelope ----------------------------------------------------------------------------


class GeneratorPart(VectorPart, frozen=True, kw_only=True):
    """The program that wrote a file."""

    name: str
    version: str


class _BasicBoundsPart(VectorPart, frozen=True, kw_only=True, omit_defaults=True):
    """The bounds within which all local steps are covered; see ``raft-ref check --help``."""

    servers: Annotated[int, Meta(ge=1, le=MOST_SERVERS)]
    max_term: Natural
    max_log: Natural
    values: Positive
    max_entries: Positive
    restarts: bool

    def as_bounds(self) -> Bounds:
        """The bounds for an engine."""
        return bounds_in_file(msgspec.structs.asdict(self))


def _with_features(basic: type[Struct]) -> type[Struct]:
    """``basic`` with the bounds of features, which a file omits if they have their defaults."""
    types = {name: kind for name, kind in get_type_hints(Bounds).items() if name in DECLARED_BOUNDS}
    types |= {"max_rounds": Positive, "voters": Positive | None, "learners": bool}
    defaults = Bounds()
    return msgspec.defstruct(
        "BoundsPart",
        [(it, types[it], getattr(defaults, it)) for it in options_of(Bounds) if it in types],
        bases=(basic,),
        namespace={"__doc__": basic.__doc__},
        module=__name__,
        frozen=True,
        kw_only=True,
    )


if TYPE_CHECKING:
    BoundsPart = _BasicBoundsPart
else:
    BoundsPart = _with_features(_BasicBoundsPart)


class VectorRulePart(VectorPart, frozen=True, kw_only=True):
    """A rule that cases exercise, or that forbidden answers break."""

    statement: str
    citation: str


class FlagPart(VectorPart, frozen=True, kw_only=True):
    """A mutant: a typical bug, planted in the core."""

    title: str
    """The behaviour of a server with this bug."""
    explanation: str
    """The consequence of this."""
    figure_2: str
    """The rule of Figure 2 that is broken, or the section of the paper."""
    breaks: str | None
    """The id of the rule that it breaks first."""
    violates: list[str]
    """The properties that it may violate first."""
    seen_in: list[str]
    """Implementations that had it, with references."""


class CountsPart(VectorPart, frozen=True, kw_only=True):
    """Numbers of cases."""

    cases: Natural
    covering: Natural
    """The number of cases from the covering runs. They come first; the others are from runs of
    bugs."""
    rules: dict[str, Natural]
    """The number of cases that exercise each rule."""
    flags: dict[str, Natural]
    """The number of cases that have each flag."""


class Envelope(VectorPart, frozen=True, kw_only=True, tag_field="kind"):
    """A file of vectors, without its cases."""

    schema: Literal["vectors.schema.json"]
    schema_version: Literal[1]
    features: tuple[str, ...] = ()
    """The features that some cases use. A case uses a feature if its configuration has the field of
    that name."""
    generator: GeneratorPart
    bounds: BoundsPart
    counts: CountsPart
    flags: dict[str, FlagPart]
    rules: dict[str, VectorRulePart]


# --- cases -----------------------------------------------------------------------------------


class PlacePart(VectorPart, frozen=True, kw_only=True):
    """An action of a trace."""

    trace: str
    """The id of the trace."""
    action: Natural
    """The number of the action in the trace, from 0."""


class ForbiddenPart(VectorPart, frozen=True, kw_only=True):
    """An answer that breaks rules."""

    post: NodeStatePart
    outputs: list[OutputPart]
    flags: list[str]
    """The mutants that give this answer."""
    breaks: list[str]
    """The rules that it breaks."""


class StepCase(VectorPart, frozen=True, kw_only=True):
    """The answer of the core to one event at one server."""

    id: str
    config: ConfigPart
    pre: NodeStatePart
    event: EventPart
    post: NodeStatePart
    outputs: list[OutputPart]
    rules: list[str]
    """The rules that it exercises, by id."""
    flags: list[str]
    """The mutants that give another answer."""
    forbidden: list[ForbiddenPart]
    taken_in: PlacePart
    """The action of a trace that takes this step. The actions before it are the history that
    decides which rules another answer breaks."""


class SentPart(VectorPart, frozen=True, kw_only=True):
    """An output of an action."""

    action: Natural
    output: Natural


class TraceActionPart(VectorPart, frozen=True, kw_only=True):
    """An event at one server of a cluster, and its answer."""

    node: NodeNumber
    event: EventPart
    sent_in: SentPart | None
    """For a message that arrives: the last output before this action that sent it."""
    post: NodeStatePart
    outputs: list[OutputPart]


class TraceCase(VectorPart, frozen=True, kw_only=True):
    """A run of a cluster of cores."""

    id: str
    configs: list[ConfigPart]
    initial: list[NodeStatePart]
    actions: list[TraceActionPart]
    rules: list[str]
    """The rules that it exercises, by id."""
    flags: list[str]
    """The mutants that give another answer to some step of the trace."""


class StepCaseFile(Envelope, frozen=True, kw_only=True, tag="step"):
    """``step.json``."""

    cases: list[StepCase]


class TraceCaseFile(Envelope, frozen=True, kw_only=True, tag="trace"):
    """``trace.json``."""

    cases: list[TraceCase]


VectorFile = StepCaseFile | TraceCaseFile
Case = StepCase | TraceCase

STEP_FILE = "step.json"
TRACE_FILE = "trace.json"
README = "README.md"
"""A copy of ``spec/formats/vectors.md``."""

_FILES: msgspec.json.Decoder[VectorFile] = msgspec.json.Decoder(VectorFile)


class _FeaturesOfFile(Struct, frozen=True):
    """The features that a file of any version names."""

    features: tuple[str, ...] = ()


_FEATURES = msgspec.json.Decoder(_FeaturesOfFile)

# --- writing and reading ---------------------------------------------------------------------


def part_of[P](data: JSON, kind: type[P]) -> P:
    """JSON data of the codec, as a part of this ``kind``."""
    return msgspec.convert(data, kind)


def bounds_part(bounds: Bounds) -> BoundsPart:
    """``bounds`` as a part of the envelope."""
    known = asdict(bounds)
    return BoundsPart(**{name: known[name] for name in BoundsPart.__struct_fields__})


class _WithAnswer(Protocol):
    @property
    def post(self) -> object: ...

    @property
    def outputs(self) -> object: ...


def answer_of(case: _WithAnswer) -> Transition:
    """The answer in a case.

    Raises:
        CodecError: if these are not values of the core.
    """
    return decode_transition(data_of({"state": case.post, "outputs": case.outputs}))


def data_of(part: object) -> JSON:
    """A part as JSON data for the codec."""
    return cast(JSON, msgspec.to_builtins(part))


def step_id(config: object, pre: object, event: object) -> str:
    """The id of a step case. It depends on nothing else in the suite."""
    return f"step-{_digest([config, pre, event])}"


def trace_id(configs: object, initial: object, events: list[tuple[int, object]]) -> str:
    """The id of a trace case. It depends on nothing else in the suite."""
    return f"trace-{_digest([configs, initial, events])}"


def id_of(case: Case) -> str:
    """The id that ``case`` should have."""
    if isinstance(case, StepCase):
        return step_id(case.config, case.pre, case.event)
    events: list[tuple[int, object]] = [(action.node, action.event) for action in case.actions]
    return trace_id(case.configs, case.initial, events)


def _digest(data: object) -> str:
    text = json.dumps(msgspec.to_builtins(data), sort_keys=True, separators=(",", ":"))
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def text_of(file: VectorFile) -> bytes:
    """The text of a file, with one case a line, so that a diff is readable."""
    envelope = msgspec.to_builtins(file)
    del envelope["cases"]
    head = json.dumps(envelope, indent=2, ensure_ascii=False).removesuffix("\n}")
    lines = b",\n".join(map(msgspec.json.encode, file.cases))
    return head.encode() + b',\n  "cases": [\n' + lines + b"\n  ]\n}\n"


def parse_file(text: bytes) -> VectorFile:
    """The file with this text.

    Raises:
        AdapterProtocolError: if it is not a file of vectors of version 1, or a case uses an unknown
            feature.
    """
    try:
        return decode_strictly(text, _FILES)
    except AdapterProtocolError as error:
        unknown = [name for name in _features_named(text) if name not in FEATURES]
        if not unknown:
            raise
        raise AdapterProtocolError(
            f"{error}; the file uses features that this version does not know: {', '.join(unknown)}"
        ) from None


def _features_named(text: bytes) -> tuple[str, ...]:
    try:
        return decode_strictly(text, _FEATURES).features
    except AdapterProtocolError:
        return ()


def features_in(cases: Iterable[Case]) -> tuple[str, ...]:
    """The features that ``cases`` use."""
    configs = [config for case in cases for config in _configs_of(case)]
    return tuple(
        name for name in FEATURES if any(getattr(each, name) is not UNSET for each in configs)
    )


def _configs_of(case: Case) -> list[ConfigPart]:
    return [case.config] if isinstance(case, StepCase) else case.configs
