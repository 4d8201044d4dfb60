"""Reads a directory of test vectors, as ``raft-ref vectors`` has written it, into the types of
`format`.

The vectors are inputs with the answers of raft-ref's own Raft. They are read back to be checked
(`check`), and to play their runs on another Raft.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from model_check.encoding.decoding import AdapterProtocolError
from model_check.inputs.documents import read_document, read_json, require_json
from model_check.kernel.actions import Deliver, Occur
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction
from model_check.stepped.vectors.format import (
    README,
    SCHEMA,
    STEP_FILE,
    TRACE_FILE,
    StepCaseFile,
    TraceCase,
    TraceCaseFile,
    VectorFile,
    data_of,
    parse_file,
)
from raft_ref import Event, NodeId, Receive
from raft_ref.codec import CodecError, decode_event
from raft_ref.support.errors import InputError
from raft_ref.support.limits import MAX_SUITE
from raft_ref.support.text import abridged


class NoSuite(ValueError):
    """A directory does not hold a suite. The message says which file is wrong, and how."""


@dataclass(frozen=True)
class Written:
    """A suite that has been read."""

    files: Mapping[str, VectorFile]
    texts: Mapping[str, bytes]
    """The text of each file, including the schema and the page for readers."""

    @property
    def bounds(self) -> Bounds:
        """The bounds of the suite, as its first file gives them."""
        return next(iter(self.files.values())).bounds.as_bounds()


@dataclass(frozen=True)
class Problem:
    """A fault in a suite."""

    file: str
    case: str | None
    """The id of the case; None for the file itself."""
    what: str

    def __str__(self) -> str:
        place = self.file if self.case is None else f"{self.file}: {self.case}"
        return abridged(f"{place}: {self.what}", 2000)


def read_suite(directory: Path) -> Written:
    """The suite in ``directory``.

    Raises:
        NoSuite: if a file is missing, or is not a part of a suite that this version knows.
    """
    texts = {name: _read(directory / name) for name in (STEP_FILE, TRACE_FILE, SCHEMA, README)}
    files: dict[str, VectorFile] = {
        STEP_FILE: _parse(STEP_FILE, texts[STEP_FILE], StepCaseFile),
        TRACE_FILE: _parse(TRACE_FILE, texts[TRACE_FILE], TraceCaseFile),
    }
    for name, file in files.items():
        try:
            file.bounds.as_bounds()
        except ValueError as error:
            raise NoSuite(f"{name}: $.bounds: {error}") from None
    return Written(files, texts)


def read_traces(directory: Path, servers: int) -> tuple[tuple[RaftAction, ...], ...]:
    """The actions of each trace case in ``directory`` that has this number of ``servers``.

    Raises:
        NoSuite: as `read_suite`, or if there is no such case.
    """
    traces = []
    for case in _parse(TRACE_FILE, _read(directory / TRACE_FILE), TraceCaseFile).cases:
        try:
            run = run_of(case)
        except CodecError as error:
            raise NoSuite(f"{TRACE_FILE}: {case.id}: {error}") from None
        if len(case.configs) == servers:
            traces.append(run)
    if not traces:
        raise NoSuite(f"{directory} has no trace of {servers} servers")
    return tuple(traces)


def run_of(case: TraceCase) -> tuple[RaftAction, ...]:
    """The actions of a trace case."""
    return tuple(_action_of(each.node, decode_event(data_of(each.event))) for each in case.actions)


def _read(path: Path) -> bytes:
    packed = path.with_name(f"{path.name}.gz")
    found = packed if packed.exists() and not path.exists() else path
    try:
        return read_json(found, MAX_SUITE) if path.suffix == ".json" else read_document(found)
    except OSError as error:
        raise NoSuite(f"cannot read {path}: {error.strerror}") from None
    except InputError as error:
        raise NoSuite(str(error)) from None


def _parse[F: (StepCaseFile, TraceCaseFile)](name: str, text: bytes, kind: type[F]) -> F:
    try:
        file = parse_file(text)
    except AdapterProtocolError as error:
        try:
            require_json(text, Path(name))
        except InputError as cause:
            raise NoSuite(str(cause)) from None
        raise NoSuite(f"{name}: {error}") from None
    if not isinstance(file, kind):
        raise NoSuite(f"{name}: $.kind: this is the kind of another file")
    return file


def _action_of(node: NodeId, event: Event) -> RaftAction:
    """The action by which ``event`` happens at ``node``."""
    return Deliver(event.message) if isinstance(event, Receive) else Occur(node, event)
