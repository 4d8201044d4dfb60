"""Groups violations by presumed bug, so that a check reports each bug once.

One bug shows in many ways: a server votes twice in one run, and there are two leaders in another.
Every check starts with one `ViolationGroup` for each violation, and passes them to `grouped`. The
checks differ only in their evidence that two groups are one bug, which they give as a function:

- for a stepped Raft, the violations are blamed on the same rule (`simulator.consequences.causes`);
- in the world, they need the same fault (`world.examples.merging`);
- in a library, they match the same known bug (`conform.known_bugs`).

>>> def same_rule(new, groups):
...     return [group for group in groups if group.blamed_on == new.blamed_on]
>>> blames = {"second vote": "VOTE-ONCE", "lost entry": "RESTART-LOG", "two leaders": "VOTE-ONCE"}
>>> alone = [ViolationGroup(findings=(it,), blamed_on=(blames[it],)) for it in blames]
>>> [group.findings for group in grouped(alone, same_rule)]
[('second vote', 'two leaders'), ('lost entry',)]

Later steps add to each group its consequence, its known bugs and its location. The answer of the
check then shows it as one cause.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import reduce
from typing import cast

from model_check.findings.consequence import Consequence
from model_check.findings.known import KnownMatch
from model_check.findings.location import CauseLocation


@dataclass(frozen=True, kw_only=True)
class ViolationGroup[ViolationT]:
    """The violations that one presumed bug explains, and all that is known of that bug."""

    findings: tuple[ViolationT, ...]
    """The violations. A group that is reported has at least one, and the worst comes first."""
    blamed_on: tuple[str, ...] = ()
    """The names of the rules, or of other violations, that are blamed; empty if the check blames
    none."""
    number: int = 1
    """Its place in the report, from 1."""
    consequence: Consequence | None = None
    """Its consequences; None if the check does not search for them."""
    known: tuple[KnownMatch, ...] = ()
    """The target's known bugs that it matches."""
    candidates: tuple[str, ...] = ()
    """The names of the known races among which its runs do not decide. `known` is then empty."""
    resembles_old: bool = False
    """Whether the base has each of its kinds of violation, as a known bug or in other runs."""
    why_new: str = ""
    """The evidence that the base lacks it, if that is more than a replay of its runs."""
    location: CauseLocation | None = None
    """The places in the target's source at which to look for it."""

    @property
    def worst(self) -> ViolationT:
        """The finding that stands for the cause in an answer."""
        return self.findings[0]

    @property
    def fails(self) -> bool:
        """Whether it fails the check. Only ``--fail-on`` tolerates a cause, by its consequences."""
        return self.consequence is None or self.consequence.fails

    def with_findings[OtherT](self, findings: Iterable[OtherT]) -> ViolationGroup[OtherT]:
        """Return the same cause with evidence of another type."""
        return replace(cast("ViolationGroup[OtherT]", self), findings=tuple(findings))

    def merged(self, other: ViolationGroup[ViolationT]) -> ViolationGroup[ViolationT]:
        """Return this group with the violations, blames and consequences of ``other``, too."""
        consequence = self.consequence
        if consequence and other.consequence:
            consequence = consequence.including(other.consequence)
        return replace(
            self,
            findings=(*self.findings, *other.findings),
            blamed_on=tuple(dict.fromkeys((*self.blamed_on, *other.blamed_on))),
            consequence=consequence,
        )


type SameBug[ViolationT] = Callable[
    [ViolationGroup[ViolationT], Sequence[ViolationGroup[ViolationT]]],
    Sequence[ViolationGroup[ViolationT]],
]
"""Given a new group and the groups so far, returns those that are the same bug as the new one.

If it returns several, they all become one group. That can hide one bug behind another, so weak
evidence returns at most one.
"""


def grouped[ViolationT](
    new_groups: Iterable[ViolationGroup[ViolationT]],
    same_bug: SameBug[ViolationT],
    known_groups: Iterable[ViolationGroup[ViolationT]] = (),
) -> list[ViolationGroup[ViolationT]]:
    """Return the ``known_groups`` after each of the ``new_groups`` has been added in turn.

    A new group joins those that ``same_bug`` chooses, and the result takes the place of the first.
    If none is chosen, it goes to the end. So groups that come worst first stay worst first.
    """
    groups = [*known_groups]
    for new in new_groups:
        chosen = same_bug(new, groups)
        if not chosen:
            groups.append(new)
            continue
        first, *others = chosen
        union = reduce(ViolationGroup.merged, [*others, new], first)
        remaining = (group for group in groups if all(group is not it for it in others))
        groups = [union if group is first else group for group in remaining]
    return groups


def sharing_blame[ViolationT](
    new: ViolationGroup[ViolationT], groups: Sequence[ViolationGroup[ViolationT]]
) -> list[ViolationGroup[ViolationT]]:
    """Return the ``groups`` that are blamed on a name on which ``new`` is, too."""
    return [group for group in groups if not {*group.blamed_on}.isdisjoint(new.blamed_on)]


def numbered[ViolationT](
    causes: Iterable[ViolationGroup[ViolationT]],
) -> tuple[ViolationGroup[ViolationT], ...]:
    """Return ``causes``, numbered in their order."""
    return tuple(replace(cause, number=number) for number, cause in enumerate(causes, start=1))
