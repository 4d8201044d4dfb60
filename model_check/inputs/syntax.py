"""Parses JSON within a text, and says in plain words why a text is not valid JSON.

The readers of users' logs and reports come here when their fast decoder has failed. The value may
then stand among other text. If it is really damaged, the user needs the place and the likely cause,
which `NotJson` has.
"""

import json
import re
from typing import Any

from raft_ref.support.limits import MAX_NESTING, is_too_deep

PARSER = json.JSONDecoder(strict=False)
CUT_AND_CONTINUED = (
    "a line is cut off and another goes on from there, as after a crash and a restart",
    "remove the part that is cut off",
)
"""A cause and its remedy."""
_CUT_TOKEN = re.compile(r"(?:t|tr|tru|f|fa|fal|fals|n|nu|nul|-|\.|[eE][-+]?|\\?u[0-9a-fA-F]{0,4})?")
_NEW_LINE = re.compile(r'\{\s*"')


class NotJson(ValueError):
    """A text is no JSON."""

    def __init__(
        self, cause: str, remedy: str = "", text: str = "", index: int = 0, *, is_cut: bool = False
    ) -> None:
        super().__init__(cause)
        self.cause = cause
        self.remedy = remedy
        self.is_cut = is_cut
        """Whether it is the beginning of valid JSON."""
        self._text = text
        self._index = index

    @property
    def place(self) -> tuple[int, bytes, int]:
        """The number of lines before the one with the error, that line, and the index in it."""
        before, after = self._text[: self._index], self._text[self._index :]
        begun = before.rpartition("\n")[2].encode(errors="replace")
        rest = after.partition("\n")[0].encode(errors="replace")
        return before.count("\n"), begun + rest, len(begun)


def parse_at(text: str, start: int, parser: json.JSONDecoder = PARSER) -> tuple[Any, int]:
    """The JSON value that begins at an index, and the index after it.

    Raises:
        NotJson: if there is none.
        RecursionError: if it is nested too deep.
    """
    try:
        value, end = parser.raw_decode(text, start)
    except json.JSONDecodeError as error:
        raise _explained(text, start, error) from None
    except ValueError:
        raise NotJson("a number has thousands of digits", "correct it", text, start) from None
    if end - start > 2 * MAX_NESTING and is_too_deep(text[start:end].encode(errors="replace")):
        raise RecursionError
    return value, end


def _explained(text: str, start: int, error: json.JSONDecodeError) -> NotJson:
    index = error.pos
    before = text[max(start, index - 200) : index].rstrip()
    rest = text[index : index + 200].strip()
    cause = f"it is not valid JSON: {error.msg[0].lower()}{error.msg[1:]}"
    remedy = "correct it"
    if error.msg.startswith("Unterminated") or _CUT_TOKEN.fullmatch(rest):
        cause = "the JSON ends too early"
        remedy = "complete it, or remove it"
        return NotJson(cause, remedy, text, len(text.rstrip()), is_cut=True)
    if "trailing comma" in error.msg or (before.endswith(",") and rest[0] in "]}"):
        cause = "JSON allows no trailing comma"
        remedy = "remove it"
        index = text.rfind(",", start, index + 1)
    elif rest[0] == "'" or rest.startswith(("None", "True", "False")):
        cause = "it is a value as Python prints it"
        remedy = "write it with json.dumps"
    elif rest[0] in "“”„":
        cause = "it has typographic quotes"
        remedy = 'write " in their place'
    elif rest.startswith(("//", "/*", "#")):
        cause = "JSON allows no comments"
        remedy = "remove them"
    elif _has_later_object(text, start, index):
        cause, remedy = CUT_AND_CONTINUED
    return NotJson(cause.removesuffix(" at"), remedy, text, index)


def _has_later_object(text: str, start: int, index: int) -> bool:
    """Whether an object begins near an error, and ends with the text."""
    last = text.rfind("{", start + 1, index + 1)
    near = _NEW_LINE.search(text, index, index + 200)
    for begin in (last, near.start() if near else -1):
        try:
            if begin > start and not text[PARSER.raw_decode(text, begin)[1] :].strip():
                return True
        except ValueError:
            continue
    return False
