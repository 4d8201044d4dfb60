"""Finds the simplest settings with which a saved run still shows its violation.

A run that was written by hand, or saved before settings were drawn, has the adapter's fixed
settings. Most of these are not the library's defaults, and have nothing to do with its bug.
"""

from contextlib import closing
from dataclasses import replace

from model_check.findings.settings import SettingValue, changed_settings
from model_check.simulator.shorten import shortened_within
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.observed import settings_of
from model_check.stepped.protocol.settings import BASE, options_for
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import repeated_on
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline


def simplest_settings(
    setup: AdapterSetup, finding: ReplayedViolation, deadline: Deadline
) -> tuple[SettingValue, ...]:
    """Return the simplest settings with which a shortened run still shows ``finding``. Return none
    if they are the run's own, or if the run was saved with explicitly chosen settings.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    own = settings_of(finding.run.initial)
    options = setup.adapter.options
    if BASE in dict(options) or not changed_settings(own):
        return ()
    declared = {setting.option for setting in own}
    others = tuple(option for option in options if option[0] not in declared)
    adapter = replace(setup.adapter, options=others, settings=options_for(own))
    with closing(AdapterServers(replace(setup, adapter=adapter))) as servers:
        if (run := repeated_on(servers, finding)) is None:
            return ()
        simplest = shortened_within(run, deadline)[0].servers.settings
    return () if simplest == own else simplest
