"""Notices a record that is printed with one field a line, and without quotes around the names.

Node's ``console.log``, Rust's ``{:#?}``, Go's spew, Python's ``pprint`` and YAML print so. No such
line has enough to be taken for a record, so the fields of neighbouring lines are put together.
"""

import re
from collections import deque

from model_check.inputs.signs import RecordSigns, may_be_record

_FIELD = (
    r"(?::(?P<keyword>[\w-]++)(?:\s*+=>|\s)|(?P<name>[\w-]++)\s*+(?:=>|[:=]))\s*+"
    r"(?:\([^()]*+\) )*+"  # spew's types and lengths
    r"""(?P<value>"[^"]*+"|'[^']*+'|[^\s,{(\[]*+(?:\s?[{(\[](?=(?P<nested>.?)))?)"""
    r"(?(nested)|(?:,|[\s})\]]*+$))"
)
"""A name with one value, or the beginning of a nested one. A sentence is no value."""
_AT_START = re.compile(rf"\s*+(?:- )?(?:[\w.:]*+\s?[{{(\[]\s*+)?{_FIELD}")
_AFTER_PREFIX = re.compile(rf"(?<=[\s{{(\[]){_FIELD}")
_MESSAGE = re.compile(r'"(?:log|message|msg|MESSAGE)":\s*"((?:[^"\\]++|\\.)*+)"')
"""The text of a line that Docker, journalctl or a logger has put in an object."""
_GOES_ON = ("{", "(", "[", ",", ":", "---")
_NEAR = 8
"""The most lines from one field of a record to another."""


class PrintedFields:
    """The fields in the latest skipped lines of a file."""

    def __init__(self) -> None:
        self._fields: deque[tuple[int, str]] = deque(maxlen=_NEAR)
        self._continued = 0
        """The number of the line that goes on with a printed value."""

    def complete_record(self, number: int, text: str, signs: RecordSigns) -> bool:
        """Take note of a skipped line, and return whether its fields complete a record."""
        if text.startswith('{"') and (message := _MESSAGE.search(text)):
            lines = message[1].replace('\\"', '"').replace("\\t", " ").split("\\n")
            return any(self._completes(number, line, signs) for line in lines if line)
        return self._completes(number, text, signs)

    def _completes(self, number: int, text: str, signs: RecordSigns) -> bool:
        goes_on = text.rstrip().endswith(_GOES_ON)
        found = _AT_START.match(text)
        # Lines for people also end with a field, so after a prefix one counts only within a value.
        is_within = number == self._continued
        if goes_on or is_within:
            found = found or _AFTER_PREFIX.search(text)
        if goes_on or (found and is_within):
            self._continued = number + 1
        if not found:
            return False
        self._fields.append((number, f"{found['name'] or found['keyword']}: {found['value']}"))
        near = [field for line, field in self._fields if number - line <= _NEAR]
        return len(near) > 1 and may_be_record(", ".join(near), signs, is_whole=True)
