"""Dataclass fields that users set on the command line.

Each is declared once, at its field. The option of a command, its help text and the check of its
least value follow from the declaration.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from numbers import Real
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


@dataclass(frozen=True, slots=True, kw_only=True)
class Option:
    """How a field is declared, besides its type and default."""

    help: str
    """The help text of the option."""
    least: int | None = None
    """The least value of a number."""
    choices: tuple[str, ...] = ()
    """The words to choose from."""
    needs: tuple[str, ...] = ()
    """The options without which this one has no effect: such as ``restarts``, or with a value, such
    as ``network fifo`` or ``network replayable or once``."""
    is_of_core: bool = False
    """Whether it configures the reference core; another implementation decides that itself."""


def option[T](
    default: T,
    *,
    help: str,  # noqa: A002 - as click calls it
    least: int | None = None,
    choices: tuple[str, ...] = (),
    needs: tuple[str, ...] = (),
    is_of_core: bool = False,
) -> T:
    """A dataclass field that is also an option."""
    declared = Option(help=help, least=least, choices=choices, needs=needs, is_of_core=is_of_core)
    made: T = field(default=default, metadata={"option": declared})
    return made


def options_of(settings: type[DataclassInstance]) -> Mapping[str, Option]:
    """The fields of a dataclass that are options, by name."""
    return {
        each.name: each.metadata["option"] for each in fields(settings) if "option" in each.metadata
    }


def check_least(settings: DataclassInstance) -> None:
    """Check the numbers among the options of a dataclass.

    Raises:
        ValueError: if one is below its least value.
        TypeError: if one is no number.
    """
    for name, declared in options_of(type(settings)).items():
        value = getattr(settings, name)
        if declared.least is None or value is None:
            continue
        if not isinstance(value, Real):
            raise TypeError(f"{name} must be a number, not {value!r}")
        if value < declared.least:
            raise ValueError(f"{name} must be at least {declared.least}, not {value}")
