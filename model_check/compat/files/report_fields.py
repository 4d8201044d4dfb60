"""The fields that reports had in earlier releases, which are still written for scripts that read
them. The schemas mark them as deprecated."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple


class DeprecatedFields(NamedTuple):
    """Fields that are added to one kind of object in a report."""

    command: str
    place: str
    """The path to the objects, with dots between fields. An array stands for all its items."""
    part: str
    """The name of their type in the schema."""
    copies: Mapping[str, str] = {}
    """By field: the path, from the object, of the field that has its value."""
    constants: Mapping[str, object] = {}
    """By field: its value."""


def _from(part: str, names: str) -> dict[str, str]:
    return {name: f"{part}.{name}" for name in names.split()}


DEPRECATED_FIELDS: Sequence[DeprecatedFields] = (
    DeprecatedFields("trace", "", "TraceReport", {"offence": "violation", "doubt": "inconclusive"}),
    DeprecatedFields(
        "rules", "rules.necessity", "NecessityPart", {"proved_needless": "proved_redundant"}
    ),
    DeprecatedFields("cluster simulate", "scale", "SimulationScale", {"weather": "network"}),
    # In d06e224, other systems were measured, too.
    DeprecatedFields(
        "bench cluster",
        "measurements",
        "ClusterMeasurement",
        constants={"system": "raft-ref", "times_ours": 1.0},
    ),
    # In d06e224, plain `check` was one exploration, and plain `conform` one campaign.
    DeprecatedFields(
        "check ladder",
        "",
        "CorePlanReport",
        _from(
            "representative",
            "engine orbits renamings core_calls states transitions depth frontier seconds workers "
            "reduced beam shortest state_bytes memory_bytes reached mutant network bounds "
            "properties rules vacuous violation",
        ),
    ),
    DeprecatedFields(
        "conform ladder",
        "",
        "AdapterPlanReport",
        _from(
            "played",
            "servers schedules walks seed runs actions left_out steps_judged seconds properties",
        ),
    ),
)


_OFFENCES = {
    "a message that was not sent": "what arrives was sent",
    "the initial state": "what a server is like at first",
    "a state within the step": "what is seen within the step",
}
"""By the present ``name`` of a violation in a trace, the one that ``offence`` has."""


def add_deprecated_fields(report: dict[str, Any]) -> None:
    """Add the `DEPRECATED_FIELDS` to a report, which is JSON data."""
    for fields in DEPRECATED_FIELDS:
        if fields.command == report["command"]:
            for part in _at(report, fields.place):
                part.update(fields.constants)
                for name, source in fields.copies.items():
                    *parents, last = source.split(".")
                    for parent in _at(part, ".".join(parents)):
                        if last in parent:  # the report of malformed input has fewer fields
                            part[name] = parent[last]
    if (offence := report.get("offence")) is not None:
        report["offence"] = offence | {"name": _OFFENCES.get(offence["name"], offence["name"])}


def _at(data: object, path: str) -> Iterator[dict[str, Any]]:
    """The objects at a path."""
    first, _, rest = path.partition(".")
    if isinstance(data, list | tuple):
        for item in data:
            yield from _at(item, path)
    elif isinstance(data, dict):
        yield from _at(data.get(first), rest) if path else (data,)
