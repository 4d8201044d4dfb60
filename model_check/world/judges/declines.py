"""Decides what the system calls that the supervisor has declined mean for a run's verdict.

The *supervisor* runs a user's Linux program in a simulated cluster, and answers its system calls.
It *declines* a call that it does not model: the call fails, or has no effect.

After such a call, a program takes another path than it would on Linux. So the run is inconclusive,
and no later violation is a finding. There are two exceptions, which a verdict names:

- The adapter declares the call harmless.
- The call is optional: some kernels lack it too, so the other path is a real one. But a server may
  rightly demand a kernel that has it. So it may explain a crash or a stall, unless the cluster has
  made it at its start, and has then acknowledged a write.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from errno import errorcode
from math import inf

from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.world.judges.notes import AcknowledgedNote, DeclinedNote, Note, notes_of
from model_check.world.sources import Moment, RunFinding


class DeclinedCalls:
    """The declined calls of one run, each at its first time."""

    def __init__(self, notes: Sequence[Note]) -> None:
        first: dict[str, DeclinedNote] = {}
        for note in notes_of(DeclinedNote, notes):
            first.setdefault(note.call, note)
        self._calls = [*first.values()]
        self._unknown = [it for it in self._calls if not (it.is_harmless or it.is_optional)]
        first_write = next((it.t for it in notes_of(AcknowledgedNote, notes)), -inf)
        optional = (it for it in self._calls if it.is_optional and not it.is_harmless)
        self._maybe_needed = [it for it in optional if it.t > first_write]

    @property
    def prevents_pass(self) -> bool:
        """Whether some call is neither harmless nor optional."""
        return bool(self._unknown)

    def findings(self, found: Sequence[RunFinding]) -> list[RunFinding]:
        """Return those that no call may explain, with the earlier calls as their first moments."""
        return [self._naming_calls(it) for it in found if not self._cause_of(it)]

    def reasons(self, found: Sequence[RunFinding]) -> Iterator[str]:
        """Yield the reasons why the run has no verdict."""
        for finding in found:
            if cause := self._cause_of(finding):
                yield self._reason(cause, finding.summary)
        yield from map(self._reason, self._unknown[:1])

    def reason_for_refusal(self, refusal: str, *, is_mistake: bool) -> str:
        """Return why a run that the world has refused has no verdict, if a call may explain it.
        No optional call explains a mistake of the adapter."""
        causes = [*self._unknown, *(() if is_mistake else self._maybe_needed)]
        return self._reason(causes[0], " ".join(refusal.split())) if causes else ""

    def warnings(self) -> dict[str, str]:
        """Return what a pass must say of the calls, by a key for each."""
        return {f"declined {it.call}": _text(it) for it in self._calls if it not in self._unknown}

    def _cause_of(self, finding: RunFinding) -> DeclinedNote | None:
        is_failure = finding.rule in (TOTALITY, PROGRESS)
        causes = *self._unknown, *(self._maybe_needed if is_failure else ())
        return next((it for it in causes if it.t <= finding.time), None)

    def _reason(self, cause: DeclinedNote, consequence: str = "") -> str:
        explained = f". That may be why {consequence}" if consequence else ""
        calls = {it.call: errorcode[it.errno] for it in (cause, *self._unknown)}
        entries = ", ".join(f'"{call}": errno.{error}' for call, error in calls.items())
        return (
            f"{_text(cause)}{explained}: switch off the feature that needs it. "
            "If the server can do without it, import errno in the adapter, and set "
            f"harmless_calls = {{{entries}}}"
        )

    def _naming_calls(self, finding: RunFinding) -> RunFinding:
        earlier = (it for it in self._calls if it.t <= finding.time)
        remarks = (Moment(it.t, it.line, it.server, _text(it)) for it in earlier)
        return replace(finding, moments=(*remarks, *finding.moments))


def _text(note: DeclinedNote) -> str:
    error = errorcode.get(note.errno, note.errno)
    result = f"fails with {error}" if note.errno else "has no effect"
    text = f"the system call {note.call} of {note.program} is not modelled, and {result}"
    if note.is_harmless:
        return f"{text}; the adapter declares it harmless"
    return f"{text}, as on some kernels" if note.is_optional else text
