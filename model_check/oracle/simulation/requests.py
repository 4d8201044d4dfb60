"""Sends the request ``simulate``, and recovers the run in which a server hangs or exits.

A process that has ended returns nothing. But its runs follow from its requests alone. So a new
process gets the same requests, and *traces* the last: it prints each move before it takes it.
"""

from __future__ import annotations

from math import inf

from msgspec import Raw, structs

from model_check.drive.failures import HANG_COST, RESTART_COST
from model_check.findings.crashes import NO_ANSWER
from model_check.oracle.adapter.process import AdapterFailed, Unanswered
from model_check.oracle.adapter.replies import SimulateOk
from model_check.oracle.adapter.requests import SimulateRequest
from model_check.oracle.adapter.simulation import ReturnedRun
from model_check.oracle.guided.adapter import AdapterServers


class SimulationRequests:
    """The requests of one search. All their servers must share one process."""

    def __init__(self) -> None:
        self._history: list[tuple[AdapterServers, SimulateRequest]] = []
        """The requests whose kinds of steps the process has counted."""
        self._counting: object = None
        """That process."""
        self._traces = False
        self._moves: list[bytes] = []
        """The traced moves of the present run."""

    def reply_to(self, request: SimulateRequest, servers: AdapterServers) -> SimulateOk:
        """Return the reply of ``servers``; or the run in which their process has ended.

        Raises:
            AdapterFailed: if the adapter is at fault.
        """
        try:
            return self._exchange(request, servers)
        except Unanswered as unanswered:
            servers.process.replace()
            if self._traces:
                return self._last_run(unanswered, servers)
            how = unanswered.how
        # A slow machine may be the only reason. With a trace, each move has the whole timeout.
        self._traces = True
        for earlier_servers, earlier in [*self._history]:
            self.reply_to(earlier, earlier_servers)
        process, reply = servers.process.cluster, self.reply_to(request, servers)
        if process is servers.process.cluster and not how.startswith(NO_ANSWER):
            raise AdapterFailed(f"{how} during a simulation, but not when that was repeated")
        return reply

    def _exchange(self, request: SimulateRequest, servers: AdapterServers) -> SimulateOk:
        servers.restore((), servers.initial)
        cluster, self._moves = servers.process.cluster, []
        if cluster is not self._counting:
            self._counting, self._history = cluster, []
        sent = structs.replace(request, forget=not self._history, trace=self._traces)
        reply = cluster.simulate(sent, self._note_move if self._traces else None)
        self._history.append((servers, request))
        return reply

    def _note_move(self, line: bytes) -> None:
        if line.strip() == b"null":
            self._moves.clear()
        else:
            self._moves.append(line)

    def _last_run(self, unanswered: Unanswered, servers: AdapterServers) -> SimulateOk:
        if not self._moves:
            reason = f"{unanswered.how}, at the start of a simulated run"
            raise AdapterFailed(reason, unanswered.request, stderr=unanswered.stderr)
        servers.process.waste += HANG_COST if unanswered.how.startswith(NO_ANSWER) else RESTART_COST
        run = ReturnedRun(moves=Raw(b"[%s]" % b",".join(self._moves)), reason="crash", surprise=inf)
        return SimulateOk(in_reply_to=0, steps=len(self._moves), runs=1, returned=[run])
