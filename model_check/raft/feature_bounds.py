"""Translates between the options of a search (`Bounds`) and Raft's extensions
(`raft_ref.features`).

For example, ``reads="lease"`` turns on the feature ``lease_reads``, and an implementation that
declares this feature is searched with that bound. Most features have a Boolean bound of their own
name, a *switch*, and need no entry here.
"""

from collections.abc import Container, Mapping
from typing import Any

from raft_ref.features import FEATURES

CHOICES: Mapping[str, Mapping[str, tuple[str, ...]]] = {
    "reads": {"none": (), "index": ("read_index",), "lease": ("lease_reads",)},
    "membership": {
        "none": (),
        "single": ("single_server_changes",),
        "joint": ("joint_consensus",),
        "both": ("single_server_changes", "joint_consensus"),
    },
    "effective": {"append": (), "apply": ("members_on_apply",)},
}
"""The bounds that choose among features: by bound and value, the features that are on."""

SIZES: Mapping[str, str] = {"max_size_per_append": "max_size", "pipelining": "window"}
"""By feature: the number that turns it on."""

_CHOSEN = {name for values in CHOICES.values() for names in values.values() for name in names}

SWITCHES = tuple(name for name in FEATURES if name not in _CHOSEN and name not in SIZES)
"""The features that a Boolean bound of their own name turns on."""

DECLARED_BOUNDS = (*(name for name in SWITCHES if FEATURES[name].has_rules), *CHOICES)
"""The bounds that follow from the features which an adapter declares."""


def settings_for(features: Container[str]) -> dict[str, Any]:
    """The values of the switches and choices that turn on exactly these features."""
    settings: dict[str, Any] = {name: name in features for name in SWITCHES}
    for bound, values in CHOICES.items():
        fitting = {
            value: len(names)
            for value, names in values.items()
            if all(name in features for name in names)
        }
        # Of the values that turn on no unwanted feature, take the one that turns on most.
        settings[bound] = max(fitting, key=fitting.__getitem__)
    return settings


def switched_on(bounds: object) -> dict[str, Any]:
    """The fields of `Config` that the switches and choices of a `Bounds` set."""
    fields = {name: getattr(bounds, name) for name in SWITCHES}
    for bound, values in CHOICES.items():
        for name in values.get(getattr(bounds, bound), ()):
            fields[name] = True
    return fields
