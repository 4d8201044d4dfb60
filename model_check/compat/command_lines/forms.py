"""The kinds of old forms. Each declares its options, and rewrites a command line that has them."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import TypeAlias

import click

from model_check.cli.options.values import POSITIVE
from model_check.cli.output import announce
from model_check.cli.output_files import OutputFile
from model_check.compat.command_lines.line import CommandLine, Token
from model_check.compat.command_lines.reports import in_old_terms
from model_check.compat.command_lines.time_limit import SearchDeadline
from model_check.outputs.kinds import PLOT

CommandLookup: TypeAlias = Callable[[str], click.Command]
"""Finds a command by its words."""

FILE = click.Path(dir_okay=False, path_type=Path)
DIRECTORY = click.Path(file_okay=False, path_type=Path)


class OldOption(click.Option):
    """An option of an earlier release, which help texts leave out."""

    def get_help_record(self, ctx: click.Context) -> None:
        """None."""


class OldForm(ABC):
    """A row of the table."""

    def options(self, lookup: CommandLookup) -> Iterable[OldOption]:
        """The options that the command accepts only because of this row."""
        return ()

    @abstractmethod
    def rewrite(self, line: CommandLine) -> None:
        """Replace this form in ``line``, if it is there.

        Raises:
            click.ClickException: if it is there, but the earlier release refused it, too.
        """


def _checked(line: CommandLine, option: OldOption) -> str:
    """The value of ``option``, which must be of its type."""
    value = line.value_of(option.opts[0])
    if value is None:
        raise click.UsageError(f"Option {option.opts[0]!r} requires an argument.")
    option.type.convert(value, option, None)
    return value


@dataclass(frozen=True)
class NowSubcommand(OldForm):
    """An option that has become a subcommand."""

    option: str
    command: str
    argument: click.Path | None = None
    """The type of the option's value, which is now an argument; None for a flag."""
    takes_along: Sequence[str] = ()
    """The options that only the subcommand has now."""
    remark: str | None = None

    @property
    def _declared(self) -> OldOption:
        return OldOption([self.option], type=self.argument, is_flag=self.argument is None or None)

    def options(self, lookup: CommandLookup) -> Iterable[OldOption]:
        """The option, and those that it takes along, as the subcommand declares them."""
        yield self._declared
        for each in lookup(self.command).params if self.takes_along else ():
            if isinstance(each, click.Option) and each.opts[0] in self.takes_along:
                spelling = "/".join([*each.opts, *each.secondary_opts])
                if each.is_flag:
                    yield OldOption([spelling], is_flag=True, default=each.default)
                else:
                    yield OldOption(
                        [spelling], type=each.type, multiple=each.multiple, default=each.default
                    )

    def rewrite(self, line: CommandLine) -> None:
        """Choose the subcommand."""
        if self.option not in line.given:
            return
        if line.outdated:  # these rows come first in the table
            raise click.UsageError(f"{self.option} does not go with {line.outdated[0]}")
        if self.argument is not None:
            path = _checked(line, self._declared)
            line.words.insert(0, Token(f"./{path}" if path.startswith("-") else path))
        line.remove(self.option)
        line.command = self.command
        # The subcommand writes its files as the option did.
        line.adjustments = replace(line.adjustments, report=in_old_terms, has_exact_schedules=True)
        line.outdated.append(self.option)
        line.remarks += [self.remark] if self.remark else []


@dataclass(frozen=True)
class MaxSeconds(OldForm):
    """``--max-seconds``, which is now ``--budget``."""

    is_per_search: bool = False
    """Whether it limited each of several searches, as ``--budget`` limits all together."""
    option = "--max-seconds"

    def options(self, lookup: CommandLookup) -> Iterable[OldOption]:
        """The option."""
        return (self._declared,)

    @property
    def _declared(self) -> OldOption:
        return OldOption([self.option], type=POSITIVE)

    def rewrite(self, line: CommandLine) -> None:
        """Rename the option."""
        if self.option not in line.given:
            return
        if "--budget" in line.given:
            raise click.UsageError(f"{self.option} does not go with --budget, its present form")
        seconds = _checked(line, self._declared)
        line.remove(self.option)
        line.words.append(Token("--budget", seconds))
        line.outdated.append(self.option)
        whole, each = (None, float(seconds)) if self.is_per_search else (float(seconds), None)
        deadline = partial(SearchDeadline, whole, on_phase=announce)
        line.adjustments = replace(line.adjustments, deadline=deadline, seconds_per_search=each)
        if self.is_per_search:
            line.remarks.append(f"--budget limits the whole command, {self.option} each search")


@dataclass(frozen=True)
class RenamedValues(OldForm):
    """Values of an option that have another name now."""

    option: str
    present: Mapping[str, str]
    choices: Sequence[str] = ()
    """All that the option took, if these were fixed."""
    remark: str | None = None
    may_be_file: bool = False
    """Whether the option now also takes files. A file of the old name keeps that meaning."""

    def options(self, lookup: CommandLookup) -> Iterable[OldOption]:
        """The option with its old choices."""
        return [OldOption([self.option], type=click.Choice(self.choices))] if self.choices else ()

    def rewrite(self, line: CommandLine) -> None:
        """Rename the values."""
        for place, (option, value) in enumerate(line.words):
            if option != self.option or value is None or value not in self.present:
                continue
            if not (self.may_be_file and Path(value).is_file()):
                line.words[place] = Token(option, self.present[value])
                line.outdated.append(f"{option} {value}")
                line.remarks += [self.remark] if self.remark else []


@dataclass(frozen=True)
class WithoutEffect(OldForm):
    """An option that was ignored where it is now refused."""

    option: str
    where: Callable[[CommandLine], bool]
    remark: str

    def rewrite(self, line: CommandLine) -> None:
        """Leave it out."""
        if line.value_of(self.option) is not None and self.where(line):
            line.remove(self.option)
            line.outdated.append(self.option)
            line.remarks.append(f"{self.option} has no effect {self.remark}")


class PlotOption(OldForm):
    """``bench --plot``, which has no present form."""

    _declared = OldOption(["--plot"], type=FILE)

    def options(self, lookup: CommandLookup) -> Iterable[OldOption]:
        """The option."""
        return (self._declared,)

    def rewrite(self, line: CommandLine) -> None:
        """Have the plot drawn from the report."""
        if "--plot" not in line.given:
            return
        if line.command != "bench":
            raise click.UsageError(f"--plot does not go with {line.outdated[0]}")
        path = Path(_checked(line, self._declared))
        if path.suffix != ".svg":
            raise click.BadParameter(f"{path} must end in .svg", param=self._declared)
        OutputFile(PLOT).require_usable(path)
        if find_spec("matplotlib") is None:
            from raft_ref.entry.installation import how_to_add  # slow to import

            raise click.ClickException(f"--plot needs matplotlib: {how_to_add('plot')}")
        # Imported here, since it takes a second and is optional.
        from model_check.compat.command_lines.plot import plot

        line.remove("--plot")
        line.adjustments = replace(line.adjustments, on_report=partial(plot, path=path))
        line.outdated.append("--plot")
        line.remarks.append("with --json it writes the samples that --plot draws")
