"""Playing the text of a schedule."""

from model_check.conform.replay import scheduled_setup
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.schedules.interpreter import PlayedSchedule, play_once
from model_check.stepped.schedules.parser import parse_text_schedule
from model_check.stepped.setup import AdapterSetup
from spec.monitor.profiles import PAPER, Profile


def played(text: str, command: tuple[str, ...], profile: Profile = PAPER) -> PlayedSchedule:
    schedule = parse_text_schedule(text)
    adapter = Adapter(command=command, servers=schedule.servers, step_timeout=30)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True), profile=profile)
    return play_once(scheduled_setup(schedule, setup), schedule)
