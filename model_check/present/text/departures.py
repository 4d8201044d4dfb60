"""The lines of the ``--verbose`` output that list the allowed deviations from Raft's rules.

Real libraries deviate from the paper in ways that are known to be safe. A `Profile` is the set of
such deviations (`Departure` in the code) that a check does not report. A pass must name them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from model_check.present.text.notes import Note
from raft_ref.files.text import abridged
from spec.monitor.profiles import REPLACING, Profile


def describe_departures(profile: Profile) -> str:
    """Return the clause that ends the headline of a pass by naming the rules that ``profile``
    weakens; empty if it weakens none."""
    rules = ", ".join(dict.fromkeys(departure.rule.id for departure in profile.departures))
    return rules and f", with departures from {rules} tolerated"


def notes_on_departures(profile: Profile, harmful: Collection[str] = ()) -> Iterator[Note]:
    """Yield a note for each deviation that ``profile`` allows, whether or not a step used it.

    The note argues why the deviation is safe, unless its rule is among the ``harmful`` rules, which
    a run of this check broke on its way to harm. Further notes name the properties that the
    profile replaces with other properties.
    """
    for departure in profile.departures:
        text = f"tolerates {departure.id}, a departure from {departure.rule.id}"
        if departure.rule.id not in harmful:
            purpose = ", which serves only liveness" if departure.rule.serves_liveness else ""
            text = abridged(f"{text}{purpose}: {departure.statement}", 2000)
        yield Note(text, is_verbose_only=True)  # the default output has the row "allowed"
    for name in sorted(profile.replaced_properties):
        yield Note(f"{name} is checked as {REPLACING[name]}")
