"""The kinds of outputs, each with the way in which its files have begun in every release."""

import re
from typing import NamedTuple


class OutputKind(NamedTuple):
    """A kind of file that a command writes."""

    name: str
    """As in "it is not a ..."."""
    suffixes: tuple[str, ...]
    beginning: str
    """A regular expression for the start of such a file."""
    is_editable: bool = False
    """Whether users edit such files. One is then replaced only while it is as it was written."""

    def begins(self, text: str) -> bool:
        """Return whether a file of this kind may begin with ``text``."""
        return re.match(self.beginning, text.replace("\r\n", "\n")) is not None


_VERSIONED = r'\{\s*"schema_version":\s*1,\s*'
_COMMANDS = (
    "adapter|bench|check|cluster|conform|lab|linearizable|liveness|maelstrom|mutants|prove|rules|"
    "schedule|trace|vectors|wire"
)

REPORT = OutputKind("JSON report", (".json",), rf'{_VERSIONED}"command":\s*"({_COMMANDS})[ "]')
REPLAY_REPORT = OutputKind(
    "report of a replay",
    (".json",),
    rf'(?!{_VERSIONED}"command":\s*"check( ladder)?"){REPORT.beginning}',
)
"""For a command that reads the reports of ``check``: to that, they are the user's files."""
PAGE = OutputKind(
    "page",
    (".html", ".htm"),
    r'<!DOCTYPE html>\n<html lang="en">\n<head>\n(<meta [^>]*>\n)+'
    r"<title>[^<]* · raft-ref</title>\s*<(style|link)",
)
JUNIT = OutputKind("JUnit report", (".xml",), r'(<\?xml [^>]*>\s*)?<testsuite name="raft-ref"')
SAVED_RUN = OutputKind(
    "saved run",
    (".txt", ".json"),
    # A schedule that the user has written does not begin with the id of what it violates.
    r"# ([A-Z][a-z]+[A-Z]\w+|[A-Z]+(-[A-Z0-9]+)+|REJOIN|Totality|Progress): .*\n"
    r"(\w+ .*\n)*?servers \d+\n(\w+ .*\n)*?network "
    rf'|{_VERSIONED}"servers":\s*\d+,(?s:.*)"network":'
    r'|\{\s*"format":\s*"raft-ref run \d+"',
    is_editable=True,
)
COVERAGE = OutputKind(
    "coverage profile",
    (".out", ".info", ".lcov", ".xml"),
    # Other tools write a test's name (TN) or a session, which raft-ref leaves out.
    r"mode: (set|count|atomic)\n(.+:\d+\.\d+,\d+\.\d+ \d+ \d+\n|\Z)"
    r"|SF:.+\n(?s:.*?)end_of_record"
    r"|<\?xml [^>]*>\s*<!DOCTYPE report [^>]*JACOCO[^>]*>\s*<report [^>]*>(?!\s*<sessioninfo)",
)
GRAPH = OutputKind(
    "state graph",
    (".graphml", ".dot", ".json"),
    r'(\{"directed": true|digraph|<\?xml [^>]*>\s*<graphml)(?s:.*?)in_flight(?s:.*?)voted for',
)
VECTORS = OutputKind(
    "file of test vectors",
    (".json",),
    r'\{\s*"kind":\s*"\w+",\s*"schema":\s*"(path_)?vectors\.schema\.json"',
)
VECTORS_SCHEMA = OutputKind(
    "schema of test vectors", (".json",), r'\{(?s:.*?)"title":\s*"A file of the vector suite'
)
VECTORS_README = OutputKind("description of test vectors", (".md",), r"# The vector suite, version")
PROFILE_LOCK = OutputKind("lock file", (".lock",), r"# Written by .*: the properties hold in these")
DETECTION_MATRIX = OutputKind("detection matrix", (".ndjson",), r'\{"rung":"[^"]*","mutant":')
STEP_TABLE = OutputKind(
    "table of steps", (".db", ".sqlite"), r"(?s:.{0,4096})CREATE TABLE identity"
)
