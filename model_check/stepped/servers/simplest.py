"""Finds the simplest settings with which a saved run still shows its violation.

A run that was written by hand, or saved before settings were drawn, has the adapter's fixed
settings. Most of these are not the library's defaults, and have nothing to do with its bug.
"""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from typing import Any, cast

from model_check.findings.promises import is_promise
from model_check.findings.settings import SettingValue, changed_settings
from model_check.findings.stall import Stall
from model_check.kernel.deadline import Deadline
from model_check.runs.healing.phase import with_phase_of
from model_check.runs.run import Run
from model_check.runs.shorten import shortened_within
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.protocol.observed import settings_of
from model_check.stepped.protocol.settings import BASE, options_for
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import ForeignSetup


def simplest_settings(
    setup: ForeignSetup, finding: Finding, deadline: Deadline
) -> tuple[SettingValue, ...]:
    """Return the simplest settings with which a shortened run still shows ``finding``. Return none
    if they are the run's own, or if the run was saved with explicitly chosen settings.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    own, options = settings_of(finding.run.initial), setup.adapter.options
    if BASE in dict(options) or not changed_settings(own):
        return ()
    declared = {setting.option for setting in own}
    others = tuple(option for option in options if option[0] not in declared)
    adapter = replace(setup.adapter, options=others, settings=options_for(own))
    violation = finding.violation
    stall = violation if isinstance(violation, Stall) else None
    name = finding.label if is_promise(finding.label) else violation.property
    actions = [moment.action for moment in finding.run.moments[: stall.begins if stall else None]]
    with closing(AdapterServers(replace(setup, adapter=adapter))) as servers:
        run = Run.of(servers, cast("list[Any]", actions), name)
        run = with_phase_of(stall, run)
        if run.violated != name:
            return ()
        simplest = shortened_within(run, deadline)[0].servers.settings
    return () if simplest == own else simplest
