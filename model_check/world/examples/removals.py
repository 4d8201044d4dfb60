"""Chooses which items of a schedule to remove next, so that few runs find those that are needed.

This is probabilistic delta debugging (G. Wang and others, ESEC/FSE 2021). Each item has a chance
that the finding needs it. The next removal is the set with the greatest expected gain, and a
failure raises the chances of that set by Bayes' rule. A failure is no proof, since any removal
shifts the timing of a run. The chances only steer the search: no verdict rests on them.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from math import inf, prod
from typing import NamedTuple

from model_check.world.examples.attempts import schedule_of
from model_check.world.judges.notes import CHOICES, COMMANDS
from model_check.world.tally import SimilarViolations

_LUCK = 0.75
"""The chance that a finding outlasts the removal of items that it does not need."""
_LEAST_GAIN = 0.14
"""The expected gain, in commands, below which a removal is not worth its run."""
_GAIN_TO_GO_FIRST = 0.6
"""The expected gain from which a removal of faults comes before any of commands."""
_FAULT_GAIN = 2
"""The gain from the removal of a fault or a load, which takes several steps of a story, and of a
choice, which would mislead its reader."""
_USUAL_FAULTS = 2
_USUAL_COMMANDS = 1.5
"""The numbers of items that a finding is first taken to need. Low ones make bold attempts."""
_OF_FAULT = 0.25
_OF_COMMAND = 0.15
_OF_CHOICE = 0.1
_OF_EVIDENCE = 0.8
"""The greatest first chances; the last is for a write whose value the finding names."""


class _Guess(NamedTuple):
    number: int
    """The item's place in the first schedule."""
    chance: float
    gain: int


class Removals:
    """The chance that a finding needs each item of its schedule, given the attempts so far."""

    def __init__(self, group: SimilarViolations) -> None:
        self._guesses = [*_first_guesses(group)]
        self._failed: list[frozenset[int]] = []
        self._tried: set[frozenset[int]] = set()
        """The failed sets of the present schedule, which would only fail again."""

    def most_promising(self) -> set[int]:
        """Return the places of the items to remove next; none if no removal is worth a run."""
        chances = self._chances()
        # Of equal items, the later one goes first, since that leaves more of the run as it is.
        order = sorted(self._guesses, key=lambda it: (chances[it.number], -it.number))
        # Faults go first: while a run has many commands, a bug has many ways to show.
        faults = [it for it in order if it.gain == _FAULT_GAIN]
        best = self._best_stretch(faults, chances, _GAIN_TO_GO_FIRST)
        best = best or self._best_stretch(order, chances, _LEAST_GAIN)
        return {place for place, it in enumerate(self._guesses) if it.number in best}

    def note_failure(self, places: Collection[int]) -> None:
        """Note that the finding was gone without the items at these ``places``."""
        numbers = frozenset(self._guesses[place].number for place in places)
        self._failed.append(numbers)
        self._tried.add(numbers)

    def note_success(self, places: Collection[int], length: int) -> None:
        """Note that the items at these ``places`` are gone, and that ``length`` items are left."""
        self._guesses = [it for at, it in enumerate(self._guesses) if at not in places][:length]
        self._tried.clear()

    def _best_stretch(
        self, order: Sequence[_Guess], chances: Mapping[int, float], least_gain: float
    ) -> frozenset[int]:
        """Return the numbers of the untried stretch of ``order`` with the most expected gain."""
        best = frozenset[int]()
        most = least_gain
        for first in range(min(len(order), len(self._tried) + 1)):
            success = _LUCK
            gain = 0
            for last, guess in enumerate(order[first:], start=first + 1):
                success *= 1 - chances[guess.number]
                gain += guess.gain
                if success * gain > most:
                    numbers = frozenset(it.number for it in order[first:last])
                    if numbers not in self._tried:
                        best = numbers
                        most = success * gain
        return best

    def _chances(self) -> dict[int, float]:
        """Return the chance of each remaining item, by its number."""
        chances = {it.number: it.chance for it in self._guesses}
        # A small set that has failed explains the failure of those that contain it.
        for failed in sorted((it & chances.keys() for it in self._failed), key=len):
            failure = 1 - _LUCK * prod(1 - chances[it] for it in failed)
            chances |= {it: chances[it] / failure for it in failed}
        return chances


def _first_guesses(group: SimilarViolations) -> Iterator[_Guess]:
    """Yield a guess for each item of the example. A command is likelier to be needed if the finding
    names its value or its key, or if it comes before all faults, and so sets their timing."""
    schedule = schedule_of(group)
    findings = [it for it in (group.finding, group.finding.harm) if it]
    texts = [it.summary for it in findings] + [each.text for it in findings for each in it.moments]
    named = {*re.findall(r"\w+", " ".join(texts))}
    first_fault = min((it["at"] for it in schedule.faults), default=inf)
    commands = [it for it in schedule.items if it["kind"] in COMMANDS]
    early = [it for it in commands if it["at"] < first_fault]
    for number, item in enumerate(schedule.items):
        kind = item["kind"]
        if kind in CHOICES:
            yield _Guess(number, _OF_CHOICE, _FAULT_GAIN)
        elif kind == "load":
            yield _Guess(number, _OF_FAULT, _FAULT_GAIN)
        elif kind not in COMMANDS:
            yield _Guess(number, min(_USUAL_FAULTS / len(schedule.faults), _OF_FAULT), _FAULT_GAIN)
        elif item.get("value") in named:
            yield _Guess(number, _OF_EVIDENCE, 1)
        elif item.get("key") in named:
            yield _Guess(number, _OF_FAULT, 1)
        else:
            rivals = early if item["at"] < first_fault else commands
            yield _Guess(number, min(_USUAL_COMMANDS / len(rivals), _OF_COMMAND), 1)
