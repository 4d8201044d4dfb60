"""Departures from the rules, as verdicts name them."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from raft_ref.files.text import abridged
from spec.monitor.profiles import REPLACING, Profile


def describe_departures(profile: Profile) -> str:
    """The end of a headline that says ``conforms``; empty without departures."""
    rules = ", ".join(dict.fromkeys(each.rule.id for each in profile.departures))
    return rules and f", with departures from {rules} tolerated"


def notes_on_departures(profile: Profile, harmful: Collection[str] = ()) -> Iterator[str]:
    """Each departure with its reason, whether or not a step has used it. A reason says why it
    is safe, so it is left out for the rules that are broken in ``harmful`` runs."""
    for each in profile.departures:
        if each.rule.id in harmful:
            yield f"note: tolerates {each.id}, a departure from {each.rule.id}"
            continue
        rule = each.rule.id + (", which serves only liveness" if each.rule.serves_liveness else "")
        note = f"note: tolerates {each.id}, a departure from {rule}: {each.statement}"
        yield abridged(note, 2000)
    for name in sorted(profile.replaced_properties):
        yield f"note: {name} is checked as {REPLACING[name]}"
