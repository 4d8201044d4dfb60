"""Gives a saved run a checksum, by which a later command sees whether the user has edited it."""

import re
from hashlib import sha256

_IN_TEXT = b"# checksum %b: once you edit this run, raft-ref no longer replaces it\n"
_IN_JSON = b',\n "checksum": "%b"\n}\n'
_JSON_END = b"\n}\n"
_CHECKSUM = re.compile(rb'# checksum \w+: .*\n\Z|(?P<json>,\n "checksum": "\w+"\n\}\n)\Z')


def with_checksum(run: bytes) -> bytes:
    """Return the text of a run with a last comment, or its JSON with a last field."""
    checksum = sha256(run).hexdigest()[:16].encode()
    if run.endswith(_JSON_END):
        return run.removesuffix(_JSON_END) + _IN_JSON % checksum
    return run + _IN_TEXT % checksum


def is_unedited(content: bytes) -> bool:
    """Return whether a file is a result of `with_checksum`, whatever its line ends are."""
    content = content.replace(b"\r\n", b"\n")
    found = _CHECKSUM.search(content)
    if found is None:
        return False
    return with_checksum(content[: found.start()] + _JSON_END * bool(found["json"])) == content
