"""Decides which source of a Raft under test is its *protocol code*: the Raft algorithm itself.

Only that code counts for coverage, and is ranked when the checker looks for the place of a bug. A
library's manifest or a user's project file declares what to leave out. Tests, generated code and
raft-ref's own files are also known by their names and texts.
"""

import re
from collections.abc import Mapping
from fnmatch import fnmatchcase
from pathlib import PurePosixPath

import msgspec

_OTHERS_CODE = re.compile(r"(?:^|/)(?:\.\w[^/]*|vendor|(?:site|dist)-packages|raft_ref)/")
_TEST = re.compile(
    r"(?:^|/)(?:tests?|testdata|testing|test_?utils?|benches)/"
    r"|(?:^|/)(?:test_[^/]*|conftest|tests?|testing)\.\w+$|(?:_tests?|Tests?)\.\w+$"
)
_GENERATED = re.compile(
    r"(?im)^\s*(?://|#|/?\*).*(?:generated.*do not (?:edit|modify)|@generated\b)"
    r"|^@(?:[\w.]+\.)?Generated\b"
)
_PROTOCOL_FILE = "The adapter protocol of raft-ref"
_ADAPTER = re.compile(
    r'"raftref/(?:kit|goroutines)'
    r"|\bCluster\) \((?:\w+\.)?Adapter, error\)|\bEvent\) (?:\w+\.)?Outputs\b"
    r"|\braft_ref_kit\b|\bResult<\((?:\w+::)?About\b|\bProtocol\.(?:serve|Server)\b"
    r"|\braft_ref(?:\.| import )(?:adapter|aio)\b"
)


class ProtocolCode(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The part of a target whose coverage is measured: all but generated code, printing, test
    helpers, transports and file stores. Nothing is left out for being hard to reach."""

    without_files: tuple[str, ...] = ()
    """Patterns for paths in the library's package, or the project. A ``*`` also matches ``/``."""
    without_functions: tuple[str, ...] = ()
    """Patterns for names such as ``Status.String`` or ``Vote::fmt``."""

    def has(self, file: str, function: str) -> bool:
        """Return whether the function of this name in this file is protocol code."""
        return not (
            any(fnmatchcase(file, pattern) for pattern in self.without_files)
            or any(fnmatchcase(function, pattern) for pattern in self.without_functions)
        )


def is_adapter(text: str) -> bool:
    """Return whether a source file speaks the adapter protocol, itself or by raft-ref's code."""
    return bool(_ADAPTER.search(text)) or ("in_reply_to" in text and "fingerprint" in text)


def handwritten(sources: Mapping[str, str]) -> dict[str, str]:
    """Return ``sources`` without dependencies, tests, generated code and raft-ref's own files. An
    adapter may be among the tests."""
    ours = tuple(
        str(PurePosixPath(file).with_name(stem)).lower()
        for file, text in sources.items()
        if _PROTOCOL_FILE in text[:200]
        for stem in (PurePosixPath(file).name, "simulation")
    )
    return {
        file: text
        for file, text in sources.items()
        if not (
            _OTHERS_CODE.search(file) or file.lower().startswith(ours) or _GENERATED.search(text)
        )
        and (not _TEST.search(file) or is_adapter(text))
    }
