"""Writes the inputs that ``raft-ref prove paths`` has found as test vectors for other Rafts.

The solver finds a concrete state and event, a *witness*, for each execution path of the core's step
function. Each becomes a test case, with the core's result as the expected one.
``spec/formats/vectors.md`` has the format.
"""

import json
from collections.abc import Iterable
from importlib.metadata import version

import msgspec

from model_check.proof.core.models import StepInputs
from model_check.proof.core.paths import CasePaths
from model_check.proof.core.scope import ProofCase
from model_check.proof.core.side_cases import SideCase
from model_check.stepped.vectors.format import GeneratorPart, part_of, step_id
from model_check.stepped.vectors.paths import PathCase, PathCaseFile
from raft_ref import node
from raft_ref.codec import encode
from raft_ref.event_kinds import KINDS_BY_TYPE
from raft_ref.events import ExtensionEvent
from raft_ref.features import FEATURES, features_of, features_with
from raft_ref.schema import members_of


def has_effect(case: ProofCase | SideCase) -> bool:
    """Whether the event of a case is one of Figure 2, or of one of its features. Another
    implementation need not have the others."""
    if isinstance(case, SideCase):
        return False
    if case.event not in members_of(ExtensionEvent):
        return True
    return not case.features.isdisjoint(features_with(KINDS_BY_TYPE[case.event].name))


def _case(path: int, inputs: StepInputs) -> PathCase:
    taken = node.step(*inputs)
    (config, pre, event) = map(encode, inputs)
    data = {"config": config, "pre": pre, "event": event, "post": encode(taken.state)}
    outputs = [encode(each) for each in taken.outputs]
    return part_of(
        {"id": step_id(config, pre, event), "path": path, **data, "outputs": outputs}, PathCase
    )


def vector_text(cases: Iterable[CasePaths]) -> bytes:
    """The file of vectors, with one case a line."""
    paths = [each for case in cases if has_effect(case.question.case) for each in case.steps]
    used = {name for several in paths for each in several for name in features_of(each.config)}
    head = PathCaseFile(
        kind="path",
        schema="path_vectors.schema.json",
        schema_version=1,
        features=tuple(name for name in FEATURES if name in used),
        generator=GeneratorPart(name="raft-ref", version=version("raft-ref")),
        cases=[],
    )
    found = (_case(number, each) for number, path in enumerate(paths) for each in path)
    # A witness for Figure 2 may be one for all features, too.
    lines = map(msgspec.json.encode, {each.id: each for each in found}.values())
    start = json.dumps(msgspec.to_builtins(head), indent=2).removesuffix("]\n}").encode()
    return start + b"\n" + b",\n".join(lines) + b"\n  ]\n}\n"
