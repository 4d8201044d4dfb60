"""The notes that list the allowed deviations from Raft's rules, each with its statement.

Real libraries deviate from the paper in ways that are known to be safe. A `Profile` is the set of
such deviations that a check does not report. A pass must name them; `allowed` has its caveat.
"""

from collections.abc import Collection, Iterator

from model_check.explain.notes import Note
from raft_ref.support.text import abridged
from spec.monitor.profiles import REPLACING, Profile


def notes_on_deviations(profile: Profile, harmful: Collection[str] = ()) -> Iterator[Note]:
    """Yield a note for each deviation that ``profile`` allows, whether or not a step used it.

    The note argues why the deviation is safe, unless its rule is among the ``harmful`` rules, which
    a run of this check broke on its way to a consequence. Further notes name the properties that
    the profile replaces with other properties.
    """
    for deviation in profile.deviations:
        text = f"tolerates {deviation.id}, a deviation from {deviation.rule.id}"
        if deviation.rule.id not in harmful:
            purpose = ", which serves only liveness" if deviation.rule.serves_liveness else ""
            text = abridged(f"{text}{purpose}: {deviation.statement}", 2000)
        yield Note(text, is_verbose_only=True)  # the default output has the row "allowed"
    for name in sorted(profile.replaced_properties):
        yield Note(f"{name} is checked as {REPLACING[name]}")
