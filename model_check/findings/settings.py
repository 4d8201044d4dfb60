"""The settings of a library in the run of a finding, and their description in a report.

The description says how the run was configured. `model_check.simulator.settings_reduction` resets
the settings that this run does not need. The bug itself may need even fewer: another run may show
it with more settings at their defaults.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace


@dataclass(frozen=True)
class SettingValue:
    """A setting with its value at each server."""

    option: str
    """The setting's name in ``--option`` and in saved runs."""
    name: str
    """The library's own name for it; empty for a choice of the application."""
    default: str
    values: tuple[str, ...]

    @property
    def is_default(self) -> bool:
        """Whether all servers have the default."""
        return {*self.values} == {self.default}

    @property
    def is_mixed(self) -> bool:
        """Whether the servers differ."""
        return len({*self.values}) > 1

    @property
    def as_option(self) -> tuple[str, str]:
        """The name and value of the option that sets it so."""
        return self.option, ",".join(self.values) if self.is_mixed else self.values[0]

    def everywhere(self, value: str) -> SettingValue:
        """Return the setting with ``value`` at all servers."""
        return replace(self, values=(value,) * len(self.values))

    def __str__(self) -> str:
        """Return the values that are not the default, with their servers if these differ.

        >>> str(SettingValue("window", "MaxInflightMsgs", "256", ("2", "256", "2", "1")))
        'MaxInflightMsgs=2 at S1/S3 and 1 at S4'
        """
        if not self.is_mixed:
            return f"{self.name or self.option}={self.values[0]}"
        servers: dict[str, list[str]] = {}
        for node, value in enumerate(self.values, start=1):
            if value != self.default:
                servers.setdefault(value, []).append(f"S{node}")
        places = (f"{value} at {'/'.join(names)}" for value, names in servers.items())
        return f"{self.name or self.option}={' and '.join(places)}"


def changed_settings(settings: Iterable[SettingValue]) -> list[SettingValue]:
    """Return the ``settings`` that are not at their defaults."""
    return [setting for setting in settings if not setting.is_default]


def settings_phrase(settings: Iterable[SettingValue], most: int | None = None) -> str:
    """Return a phrase that names the non-default ``settings`` of a run; empty if the adapter
    declares no settings.

    The application's choices follow the library's settings. With ``most``, both form one list of at
    most that length.

    >>> disk = SettingValue("slow_disk", "", "false", ("true",))
    >>> settings_phrase([SettingValue("pre_vote", "PreVote", "false", ("false",)), disk])
    'with default settings; in the application, slow_disk=true'
    >>> settings_phrase([disk], most=1)
    'with slow_disk=true'
    """
    if not (settings := [*settings]):
        return ""
    changed = changed_settings(settings)
    own = [str(setting) for setting in changed if setting.name]
    choices = [str(setting) for setting in changed if not setting.name]
    if most is not None:
        named = [*own, *choices]
        more = f" and {len(named) - most} more" if len(named) > most else ""
        return f"with {', '.join(named[:most]) or 'default settings'}{more}"
    application = f"; in the application, {', '.join(choices)}" if choices else ""
    return f"with {', '.join(own) or 'default settings'}{application}"
