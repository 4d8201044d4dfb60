"""The fields of reports, and the values that they list, according to the JSON schemas."""

import json
from collections import defaultdict


def fields_in(schemas):
    """Triples of a command, the path of an object in its report, and a field or ``field=value``.

    ``schemas`` is the directory of the schemas. The reports of a failed adapter are the same for
    all commands, and stand under ``adapter-failed``.
    """
    found = set()
    for path in schemas.glob("*_report.schema.json"):
        schema = json.loads(path.read_text("utf-8"))
        for report in _alternatives(schema, schema, until="command"):
            properties = report.get("properties", {})
            if "command" not in properties:
                continue
            is_failure = _values(properties.get("verdict", {})) == ["adapter-failed"]
            for command in ["adapter-failed"] if is_failure else _values(properties["command"]):
                found |= {(command, *each) for each in _fields(schema, report, "$")}
    return {each for each in found if not each[2].startswith("command=")}


def as_text(fields):
    """One line for each object."""
    grouped = defaultdict(list)
    for command, path, field in sorted(fields):
        grouped[command, path].append(field)
    return "".join(f"{key[0]}\t{key[1]}\t{' '.join(names)}\n" for key, names in grouped.items())


def from_text(text):
    lines = (line.split("\t") for line in text.splitlines())
    return {(command, path, name) for command, path, names in lines for name in names.split()}


def _alternatives(schema, node, until=None):
    """``node`` and all that it may be, but not below one that has the property ``until``."""
    if not isinstance(node, dict):
        return
    yield node
    if until in node.get("properties", {}):
        return
    if "$ref" in node:
        yield from _alternatives(schema, schema["$defs"][node["$ref"].split("/")[-1]], until)
    for key in ("anyOf", "oneOf", "allOf"):
        for each in node.get(key, ()):
            yield from _alternatives(schema, each, until)


def _values(node):
    return [node["const"]] if "const" in node else node.get("enum", [])


def _fields(schema, node, path):
    for each in _alternatives(schema, node):
        for name, inner in each.get("properties", {}).items():
            yield path, name
            for option in _alternatives(schema, inner):
                values = (str(value).replace(" ", "_") for value in _values(option) if value)
                yield from ((path, f"{name}={value}") for value in values)
            yield from _fields(schema, inner, f"{path}.{name}")
        yield from _fields(schema, each.get("items"), f"{path}[]")
        yield from _fields(schema, each.get("additionalProperties"), f"{path}.*")
