"""Notes and warnings: remarks that a user should read before relying on a verdict.

`note_rows` turns notes into *caveats*, the labelled rows of an answer that weaken its verdict, and
merges those of one kind into a single row. `notes_section` has each note without a row of its own.
"""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Literal

from model_check.explain.wording import name_list
from model_check.output.answer import Row, Section
from model_check.output.rows import as_line


@dataclass(frozen=True)
class Note:
    """A remark on a verdict. As a string, it is a line of `notes_section` and of JSON reports."""

    text: str
    level: Literal["note", "warning"] = "note"
    _: KW_ONLY
    label: str = ""
    """The label of its row among the caveats, such as ``left out``; if empty, its level."""
    is_verbose_only: bool = False
    """Whether the note needs no caveat, because another row already covers it."""

    def __str__(self) -> str:
        return ": ".join(filter(None, (self.level, self.label, self.text)))


@dataclass(frozen=True, kw_only=True)
class UntestedNote(Note):
    """A warning that no run got far enough for some properties or rules to be able to fail."""

    names: Sequence[str]


@dataclass(frozen=True, kw_only=True)
class HarmfulDeviationNote(Note):
    """A warning that a run with a consequence breaks a rule in a way that the check allows."""

    rule: str
    cause: int
    """The number under which the output lists the defect that this run shows."""


def notes_on_unsent(rules: Iterable[str], *named: Container[str]) -> Iterator[Note]:
    """Yield a warning on the ``rules`` that saw no message of their kind, without those that other
    warnings have ``named``."""
    if names := [rule for rule in rules if not any(rule in warned for warned in named)]:
        text = f"nothing could have broken {', '.join(names)}: no message of their kind was sent"
        yield UntestedNote(text, "warning", names=names)


def note_rows(notes: Iterable[Note], allowed: Mapping[str, str] | None = None) -> Iterator[Row]:
    """Yield the caveats that stand for ``notes`` in the default output.

    ``allowed`` maps the id of a rule to a description of the allowed deviations from that rule.
    """
    untested: list[str] = []
    causes_by_behaviour: dict[str, list[int]] = {}
    for note in notes:
        if isinstance(note, UntestedNote):
            untested += note.names
        elif isinstance(note, HarmfulDeviationNote):
            behaviour = (allowed or {}).get(note.rule, f"breaking {note.rule}")
            causes_by_behaviour.setdefault(behaviour, []).append(note.cause)
        elif not note.is_verbose_only:
            yield note.label or note.level, note.text
    if causes_by_behaviour:
        yield _harmful_deviations_caveat(causes_by_behaviour)
    if untested:
        yield "not tested", f"no run got far enough to test {name_list(untested)}"


def notes_section(notes: Iterable[Note]) -> Section:
    """Return the lines of those ``notes`` whose whole text is in no row of `note_rows`."""
    merged = UntestedNote | HarmfulDeviationNote
    summed_up = (it for it in notes if it.is_verbose_only or isinstance(it, merged))
    lines = [as_line(str(note)) for note in summed_up]
    return Section(title="Notes" if lines else "", lines=lines)


def _numbers(causes: Iterable[int]) -> str:
    return ", ".join(f"[{cause}]" for cause in causes)


def _harmful_deviations_caveat(causes_by_behaviour: Mapping[str, Sequence[int]]) -> Row:
    """Return one warning for all allowed deviations that occur in harmful runs."""
    uses = "; ".join(
        f"{behaviour} in {_numbers(causes)}" for behaviour, causes in causes_by_behaviour.items()
    )
    text = "these are faults, but an allowed deviation may add to the consequence"
    return "warning", f"{text}: {uses}"
