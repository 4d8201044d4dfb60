"""Draws the settings of a run from those that an adapter declares.

A run has one of five kinds of settings: the adapter's *fixed* values, the library's *defaults*, a
named *preset*, random values that are *uniform* across the servers, or random values that may be
*mixed* among them.
"""

from collections.abc import Sequence
from dataclasses import replace
from random import Random

from model_check.findings.settings import SettingValue
from model_check.stepped.protocol.settings import DEFAULTS, SettingPart, preset_names

SHARES = {"fixed": 15, "default": 8, "preset": 12, "uniform": 30, "mixed": 35}
"""The percentage of the runs with each kind of settings. The defaults and presets get few: a short
run reaches none of their limits, and shortening tries each finding with the defaults anyway."""
MIXED_SHARE = 0.6
"""The probability that a setting of a mixed cluster is drawn for each server separately, if servers
may differ in it."""
VARIED_APPLICATION_SHARE = 0.7
"""The share of the runs with the defaults or a preset that still draw the application's choices,
such as a slow disk."""


def draw_settings(declared: Sequence[SettingPart], chance: Random) -> list[SettingValue] | None:
    """Return values for the ``declared`` settings, or None for the adapter's fixed values."""
    (kind,) = chance.choices([*SHARES], [*SHARES.values()])
    if kind == "fixed":
        return None
    if kind in ("uniform", "mixed"):
        return [_drawn(setting, chance, may_differ=kind == "mixed") for setting in declared]
    presets = preset_names(declared) if kind == "preset" else []
    preset = chance.choice(presets or [DEFAULTS])
    is_varied = chance.random() < VARIED_APPLICATION_SHARE
    return [
        _drawn(setting, chance, may_differ=False)
        if is_varied and not setting.name and preset not in setting.presets
        else setting.in_force.everywhere(setting.presets.get(preset, setting.default))
        for setting in declared
    ]


def uniform_settings(
    declared: Sequence[SettingPart], chance: Random, preset: str = ""
) -> list[SettingValue]:
    """Return the same values for all servers: those of ``preset``, or else random values."""
    return [
        setting.in_force.everywhere(setting.presets.get(preset, setting.default))
        if preset
        else _drawn(setting, chance, may_differ=False)
        for setting in declared
    ]


def _drawn(setting: SettingPart, chance: Random, *, may_differ: bool) -> SettingValue:
    values = setting.draw or [setting.default]
    if may_differ and setting.per_server and chance.random() < MIXED_SHARE:
        return replace(setting.in_force, values=(*chance.choices(values, k=len(setting.values)),))
    return setting.in_force.everywhere(chance.choice(values))
