"""Sends the request ``simulate``, and recovers the run in which a server hangs or exits.

On that request, an adapter takes random runs by itself, and returns the unusual runs. A process
that has ended returns nothing. But its runs follow from its requests alone. So a new process gets
the same requests, and *traces* the last: it prints each move before it takes it.
"""

import zlib
from math import inf

from msgspec import Raw, json, structs

from model_check.findings.crashes import NO_ANSWER
from model_check.simulator.failures import HANG_COST, RESTART_COST
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.process import AdapterFailed, Unanswered
from model_check.stepped.protocol.replies import SimulateOk
from model_check.stepped.protocol.requests import SimulateRequest
from model_check.stepped.protocol.settings import ChosenSettings
from model_check.stepped.protocol.simulation import ReturnedRun
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.process import SharedProcess

TRACED = inf
"""The *surprise*, or priority for a replay, of a run that was read from a trace. JSON has no such
number, so no reply has it."""
MOST_REMEMBERED = 2_000
"""The number of requests after which the adapter forgets their steps. It bounds the memory of both
processes, and the work that is repeated after a hang or an exit."""
MOST_EXTRA_LINES = 1_000_000
"""The lines that a trace may have beyond the requested steps. Each line renews the timeout."""


class SimulationRequests:
    """Sends the ``simulate`` requests of one search. All their servers must share one process."""

    def __init__(self) -> None:
        self._history: list[bytes] = []
        """The compressed requests, with their settings, since the process last forgot its counts of
        steps. Later runs depend on these counts."""
        self._counting: Cluster | None = None
        """The process that has received the requests in `_history`."""
        self._traces = False
        """Whether requests ask for a trace: while one is repeated, and from a hang on."""
        self._moves: list[bytes] = []
        """The traced moves of the present run."""
        self._lines_left = 0
        """The lines that the trace may still print before it counts as endless."""

    def reply_to(self, request: SimulateRequest, servers: AdapterServers) -> SimulateOk:
        """Return the reply of ``servers``; or the run in which their process has ended.

        Raises:
            AdapterFailed: if the adapter is at fault.
        """
        process = servers.process
        try:
            return self._exchange(request, servers)
        except Unanswered as unanswered:
            process.replace()
            if self._traces:
                return self._last_run(unanswered, process)
            first = unanswered
        # A slow machine may be the only reason. With a trace, each move has the whole timeout.
        self._traces = True
        self._repeat_history(process)
        cluster = process.cluster
        reply = self.reply_to(request, servers)
        # The process has survived the repetition. That excuses a timeout, but not an exit.
        if cluster is process.cluster and not first.how.startswith(NO_ANSWER):
            raise _failed(first, "during a simulation, but not when that was repeated")
        return reply

    def _exchange(self, request: SimulateRequest, servers: AdapterServers) -> SimulateOk:
        servers.restore((), servers.initial)
        cluster = servers.process.cluster
        if cluster is not self._counting or len(self._history) >= MOST_REMEMBERED:
            self._counting = cluster
            self._history = []
        request = structs.replace(request, forget=not self._history)
        reply = self._send(request, cluster, traces=self._traces)
        self._history.append(zlib.compress(json.encode((cluster.settings, request)), 1))
        return reply

    def _repeat_history(self, process: SharedProcess, *, traces: bool = False) -> None:
        """Send the earlier requests to a new process, so that it has the counts of steps that the
        ended process had."""
        try:
            for earlier in map(zlib.decompress, self._history):
                settings, request = json.decode(
                    earlier, type=tuple[ChosenSettings, SimulateRequest]
                )
                if settings != process.cluster.settings:
                    process.cluster.configure(settings)
                self._send(request, process.cluster, traces=traces)
        except Unanswered as unanswered:
            if traces or not unanswered.how.startswith(NO_ANSWER):
                raise _failed(unanswered, "in a simulation that had not failed before") from None
            process.replace()
            self._repeat_history(process, traces=True)
        self._counting = process.cluster

    def _send(self, request: SimulateRequest, cluster: Cluster, *, traces: bool) -> SimulateOk:
        self._moves = []
        self._lines_left = request.steps + MOST_EXTRA_LINES
        return cluster.simulate(request, self._note_line if traces else None)

    def _note_line(self, line: bytes) -> None:
        self._lines_left -= 1
        if self._lines_left < 0:
            raise AdapterFailed("a simulation does not end: begin no run after the requested steps")
        # This line begins a new run.
        if line.strip() == b"null":
            self._moves.clear()
        else:
            self._moves.append(line)

    def _last_run(self, unanswered: Unanswered, process: SharedProcess) -> SimulateOk:
        """Return a reply with the traced run in which the process has hung or exited."""
        if not self._moves:
            raise _failed(unanswered, "before the first move of a simulated run")
        has_hung = unanswered.how.startswith(NO_ANSWER)
        process.waste += HANG_COST if has_hung else RESTART_COST
        self._traces = has_hung  # a trace halves the speed, but saves a timeout at the next hang
        moves = Raw(b"[%s]" % b",".join(self._moves))
        run = ReturnedRun(moves=moves, reason=unanswered.how, surprise=TRACED)
        return SimulateOk(in_reply_to=0, steps=len(self._moves), runs=1, returned=[run])


def _failed(unanswered: Unanswered, when: str) -> AdapterFailed:
    return AdapterFailed(f"{unanswered.how}, {when}", unanswered.request, stderr=unanswered.stderr)
