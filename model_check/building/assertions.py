"""Recognizes the assertion helpers in the source of a Raft under test, such as ``must``.

When that Raft crashes, the checker names the innermost function on its stack as the place of the
bug. A helper that only fails for its caller would be the wrong answer, so `probed` looks past it. A
function counts as one by its name, or if its body does nothing but fail.
"""

import re
from functools import lru_cache

from model_check.building.source_code import code_lines, functions_in

_NAME = re.compile(
    r"(?i)(?:.*\W)?_*(?:d?assert|must|check|require|ensure|fatal|panic|die|recover(?=_?(?:err|pan)))"
    r"_?(?:f|ln|true|that|eq|equal|nil|panic|(?:no|on)?_?err(?:or)?)?"
)
_FAILS = re.compile(r"(?i)\s*(?:[\w.]*(?:panic|fatal|exit|abort)\w*!?\(|raise|throw)")
_IS_PLAIN = re.compile(r"\s*(?:if\(?(?:!|not)?\w+(?:[!=]=nil)?\)?[{:]|return\w*;?|}|)")
"""Matches a line, without its blanks, that at most tests or returns an argument."""


@lru_cache(maxsize=1024)
def failing_functions(file: str, text: str) -> frozenset[str]:
    """Return the names of the functions in a file that have a usual name for an assertion, or that
    do nothing but fail, perhaps if an argument says so."""
    lines = code_lines(file, text) if text else []
    names = set[str]()
    for function in functions_in(file, text) if text else ():
        body = lines[function.line : function.last_line]
        work = [line for line in body if not _IS_PLAIN.fullmatch(line)]
        if _NAME.fullmatch(function.name) or (work and all(map(_FAILS.match, work))):
            names.add(function.name)
    return frozenset(names)
