"""Records a *limit of availability*, together with a schedule that repeats it.

That is a stall under a permanent fault, such as a cut link, which the Raft under test has not
promised to survive. It is shown to the user, but is no violation; see
`model_check.simulator.availability.search`.
"""

from dataclasses import replace

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.settings import settings_phrase
from model_check.findings.stall import Stall
from model_check.stepped.protocol.observed import AdapterReplay, settings_of
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.setup import AdapterSetup


def limit_in(setup: AdapterSetup, run: AdapterReplay, stall: Stall) -> AvailabilityLimit:
    """Return the limit that ``stall``, at the end of ``run``, shows."""
    return AvailabilityLimit(
        name=stall.symptom,
        fault=str(stall.fault),
        outcome=f"{stall.goal}, although {stall.evidence}",
        mechanism=stall.obstacle,
        cure=stall.cure,
        settings=settings_phrase(settings_of(run.initial)),
        schedule=schedule_text(setup, replace(run, violation=stall)),
    )
