"""The record of a measurement: a line for each mutant."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Literal, get_args

import msgspec

from tests.detection.harm import Harm
from tests.mutation.faults import Change

HELD_OUT = Path(__file__).parent / "held-out.ndjson"
"""The measurement that the manual cites."""
REGRESSIONS = HELD_OUT.with_name("regressions.ndjson")
"""Harmful mutants that are no longer held out. The slow parts must still find or refute them."""

Trial = Literal["check", "conform with no-ops", "conform without no-ops"]
TRIALS: tuple[Trial, ...] = get_args(Trial)
type Effect = Literal["none", "harmless", "raises", "harmful"]


class Line(msgspec.Struct, omit_defaults=True, forbid_unknown_fields=True):
    """The results for one mutant."""

    key: str
    change: Change
    effect: Effect
    """As far as the search for harm has shown. ``none``: every step was the core's."""
    harm: dict[Trial, Harm] = {}
    """The trials in which it is harmful."""
    exit_codes: dict[Trial, int] = {}


def read(path: Path) -> list[Line]:
    return msgspec.json.Decoder(Line).decode_lines(path.read_bytes())


def write(path: Path, lines: Iterable[Line]) -> None:
    draft = path.with_suffix(".new")
    draft.write_bytes(msgspec.json.Encoder().encode_lines(lines))
    draft.replace(path)


def rate(lines: Sequence[Line], trial: Trial) -> tuple[int, int]:
    """How many mutants the trial has found, and on how many it was run."""
    codes = [each.exit_codes[trial] for each in lines if trial in each.exit_codes]
    return codes.count(1), len(codes)
