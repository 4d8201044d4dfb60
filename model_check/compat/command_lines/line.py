"""A command line as words that can be rewritten."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import click

from model_check.cli.adjustments import Adjustments


class Token(NamedTuple):
    """An option with its value. A flag, an argument and an unknown option have none."""

    text: str
    value: str | None = None


@dataclass
class CommandLine:
    """A command line, on its way to the present form."""

    command: str
    """The command, such as ``conform explore``."""
    words: list[Token]
    verbatim: Sequence[str]
    """``--`` and all that follows it, which is never rewritten."""
    given: frozenset[str]
    """The options and arguments before any was rewritten."""
    outdated: list[str] = field(default_factory=list)
    """The old forms that were found, as they were written."""
    remarks: list[str] = field(default_factory=list)
    """More that the user should know about the present form."""
    adjustments: Adjustments = field(default_factory=Adjustments)
    """How the command must deviate from its present form to keep the old meaning."""

    @classmethod
    def split(
        cls, command: str, arguments: Sequence[str], params: Iterable[click.Parameter]
    ) -> CommandLine:
        """Split ``arguments`` as click would for a command with these parameters."""
        options = [each for each in params if isinstance(each, click.Option)]
        with_value = {name for each in options if not each.is_flag for name in each.opts}
        words, rest = [], list(arguments)
        while rest and rest[0] != "--":
            text = rest.pop(0)
            name, equals, value = text.partition("=")
            if name in with_value and (equals or rest):
                words.append(Token(name, value if equals else rest.pop(0)))
            else:
                words.append(Token(text))
        return cls(command, words, rest, frozenset(each.text for each in words))

    def value_of(self, option: str) -> str | None:
        """The value of ``option``; the last one counts."""
        return next((each.value for each in reversed(self.words) if each.text == option), None)

    def remove(self, option: str) -> None:
        """Leave out ``option``, however often it is given."""
        self.words = [each for each in self.words if each.text != option]

    @property
    def arguments(self) -> list[str]:
        """All that follows the command."""
        return [*(part for word in self.words for part in word if part is not None), *self.verbatim]

    @property
    def notice(self) -> str:
        """One line that names the old forms and the present one."""
        arguments = self.arguments
        shown = arguments[: len(arguments) - len(self.verbatim)]
        present = shlex.join(["raft-ref", *self.command.split(), *shown])
        return self.notice_of(f"{present} -- ..." if self.verbatim else present)

    def notice_of(self, present: str) -> str:
        """The notice, with this as the ``present`` form."""
        parts = [", ".join(dict.fromkeys(self.outdated)), f"the present form is: {present}"]
        text = "; ".join([*parts, *dict.fromkeys(self.remarks)])
        return " ".join(f"raft-ref: deprecated: {text}".splitlines())
