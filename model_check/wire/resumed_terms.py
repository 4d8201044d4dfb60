"""Checks the recorded messages of a server that restarts, and then leads without a new election.

In the paper, a server starts as a follower (Figure 4). Some libraries, such as openraft, let a
leader resume its term. That is safe only if it has kept every entry that it has sent. Otherwise it
creates another entry with the same index and term, and its requests need not show the difference.

So the verdict depends on ``keeps_role`` in the record of the server's start. If that is false, a
resumed term violates ELECT-CANDIDATE. If it is absent, and entries are at risk, the verdict is
inconclusive. In every case, the server must hold those entries from then on.

A *life* is one run of a server, from a start to a crash. ``late_start`` is None unless the
recording began in a running cluster.
"""

from dataclasses import dataclass

from model_check.wire.acknowledgements import RequiredEntry
from model_check.wire.calls import TappedRequest, TappedStart
from model_check.wire.checks import ELECTION_REMARK, Citation, WireFindings
from model_check.wire.format import ServerLabel
from model_check.wire.late_start import LateStart
from model_check.wire.tally import VoteTally


@dataclass(slots=True)
class _LedTerm:
    """The requests that a leader has sent in its term."""

    first: TappedRequest
    """The server's first request in the latest life in which it has led."""
    furthest: TappedRequest | None = None
    """The request that shows its last entry of that term."""


class ResumedTermChecks:
    """Checks the first request of a leader in each of its lives."""

    def __init__(
        self, tally: VoteTally, late_start: LateStart | None, findings: WireFindings
    ) -> None:
        self._tally = tally
        self._late_start = late_start
        self._findings = findings
        self._restarts: dict[ServerLabel, TappedStart | None] = {}
        """The latest restart of each server; None in its first life."""
        self._led: dict[tuple[ServerLabel, int], _LedTerm] = {}

    def started(self, start: TappedStart) -> None:
        """Record the start of a server."""
        self._restarts[start.server] = start if start.server in self._restarts else None

    def send(self, request: TappedRequest) -> RequiredEntry | None:
        """Check a leader's request. If it resumes a term, return the last entry that the leader
        has sent in it before the restart."""
        key = (request.sender, request.term)
        required = None
        led = self._led.get(key)
        if led is None or led.first.life != request.life:
            if restart := self._restarts[request.sender]:
                required = self._check(request, restart, led)
            led = self._led[key] = _LedTerm(request, led.furthest if led else None)
        is_own_entry = request.end_term == request.term and request.runs
        if is_own_entry and (led.furthest is None or request.end > led.furthest.end):
            led.furthest = request
        return required

    def _check(
        self, request: TappedRequest, restart: TappedStart, led: _LedTerm | None
    ) -> RequiredEntry | None:
        """Judge a leader's first request since ``restart``. If it resumes a term, return the last
        entry that the leader had sent in that term."""
        server = request.sender
        term = request.term
        late_start = self._late_start
        campaign = self._tally.campaigns.get((server, term))
        earlier: Citation | None = None
        if led:
            earlier = led.first.line, f"it leads term {term}"
        elif campaign and campaign.life != request.life:
            earlier = campaign.line, ELECTION_REMARK
        # A term is `unelected` if its election may predate the recording, and so the restart.
        elif not (late_start and term in late_start.unelected):
            return None
        does = f"server {server} leads term {term} after a restart, without a new election"
        resumes = (request.line, f"it resumes term {term}")
        sent = led.furthest if led else None
        may_have_sent = sent or (late_start and late_start.may_be_led_before_start(term))
        if earlier and restart.keeps_role is False:
            cited = earlier, (restart.line, "it restarts as a follower"), resumes
            self._findings.add("ELECT-CANDIDATE", request.line, does, *cited, key="resumed-term")
        elif may_have_sent and not restart.keeps_role:
            is_undeclared = restart.keeps_role is None
            advice = '; say in its line "up" if it "keeps_role"' if is_undeclared else ""
            self._findings.withhold(
                "resumed-term",
                f"in line {request.line}, {does}. That is safe only if it stores its entries "
                f"before it sends them{advice}",
            )
        else:
            self._findings.note(f"in line {request.line}, {does}", topic="resumed-term")
        if sent is None:
            return None
        return RequiredEntry((sent.end, term), (resumes, (sent.line, f"it sends entry {sent.end}")))
