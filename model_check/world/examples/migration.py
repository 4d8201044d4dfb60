"""Finds the settings of a run that 0.7.0 or 0.8.0 has saved, whose seed may name a scene."""

from model_check.world.judges.notes import RunSettings

_SHIFT = 56
_MASK = 31
_NEVER = 100_000
_NUMBERS = {
    RunSettings(3, _NEVER, hard_disks=True): (1, 30),
    RunSettings(3, 5): (2, 3, 5, 6, 8, 11, 22, 23, 27, 31),
    RunSettings(3, _NEVER): (4, 10, 12, 26, 29),
    RunSettings(5, 20): (7,),
    RunSettings(3, 20): (9, 14, 15, 16, 17, 18, 19, 20, 21),
    RunSettings(3, 2): (13,),
    RunSettings(3, 20, seeks_leaks=True): (24,),
    RunSettings(4, _NEVER): (25,),
    RunSettings(3, 14): (28,),
}
"""The numbers of the scenes that had each of the settings."""


def settings_in_seed(seed: int) -> RunSettings | None:
    """Return the settings of a run that was saved without any; None if its seed draws them.

    >>> settings_in_seed(25 << 56).servers, settings_in_seed(7)
    (4, None)
    """
    number = seed >> _SHIFT & _MASK
    return next((settings for settings, numbers in _NUMBERS.items() if number in numbers), None)
