"""The format of the test vectors that ``raft-ref prove paths`` writes, and their reader.

They have a case for each execution path through the step function of raft-ref's own Raft: a state
and an event that take the path, and the expected result. Other implementations run them as tests.
"""

from pathlib import Path
from typing import Literal

import msgspec

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.encoding.values import Natural
from model_check.inputs.documents import read_json, require_json
from model_check.stepped.vectors.format import GeneratorPart
from model_check.stepped.vectors.reading import NoSuite
from model_check.stepped.vectors.values import (
    ConfigPart,
    EventPart,
    NodeStatePart,
    OutputPart,
    VectorPart,
)
from raft_ref.support.errors import InputError
from raft_ref.support.limits import MAX_SUITE


class PathCase(VectorPart, frozen=True, kw_only=True):
    """The answer of the core to one event at one server."""

    id: str
    path: Natural
    """The number of the case's path through the source. Cases on one path have equal numbers."""
    config: ConfigPart
    pre: NodeStatePart
    event: EventPart
    post: NodeStatePart
    outputs: list[OutputPart]


class PathCaseFile(VectorPart, frozen=True, kw_only=True):
    """For each path of the core, a case with small numbers and a case with large numbers."""

    kind: Literal["path"]
    schema: Literal["path_vectors.schema.json"]
    schema_version: Literal[1]
    features: tuple[str, ...]
    """The features that some cases use. A case uses a feature if its configuration has the field of
    that name."""
    generator: GeneratorPart
    cases: list[PathCase]


def read_path_file(path: Path) -> tuple[PathCaseFile, int]:
    """A file, and the number of its bytes.

    Raises:
        NoSuite: if it cannot be read, is of another kind, or has no case.
    """
    try:
        text = read_json(path, MAX_SUITE)
        require_json(text, path)
        file = decode_strictly(text, msgspec.json.Decoder(PathCaseFile))
    except OSError as error:
        raise NoSuite(f"cannot read it: {error.strerror}") from None
    except (InputError, AdapterProtocolError) as error:
        raise NoSuite(str(error)) from None
    if not file.cases:
        raise NoSuite("$.cases: there are none")
    return file, len(text)
