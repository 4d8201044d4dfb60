"""Escapes text in a reply that is not Unicode, such as a Latin-1 file name in an exception."""

import json


def with_escaped_text(line: bytes) -> bytes:
    r"""Return the JSON ``line`` with an escape for each lone surrogate or byte that is no UTF-8.

    A payload stays as it is, since the adapter must get it back exactly. So does a line that has
    no such text, or is no JSON.

    >>> print(with_escaped_text(b'{"text": "caf\xe9", "payload": "\\udce9"}').decode())
    {"text": "caf\\udce9", "payload": "\udce9"}
    """
    try:
        data = json.loads(line.decode(errors="surrogateescape"))
        escaped = _escaped(data)
        return line if escaped == data else json.dumps(escaped).encode()
    except ValueError, RecursionError:
        return line


def _escaped(value: object) -> object:
    match value:
        case str():
            return value.encode(errors="backslashreplace").decode()
        case list():
            return [*map(_escaped, value)]
        case dict():
            return {
                _escaped(key): each if key == "payload" else _escaped(each)
                for key, each in value.items()
            }
        case _:
            return value
