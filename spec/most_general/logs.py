"""The logs and applied entries among which the *most general server* (`server`) chooses in a step.

That server may do anything that Raft's rules allow: it tries candidates, and keeps those that no
rule forbids. With all rules on logs in force, only few can pass, so only those are generated. If
one of these rules is left out, to test whether it is needed, all logs within the bounds are tried.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import product

from raft_ref.events import Apply, Event, Receive, Restore
from raft_ref.messages import AppendEntries, InstallSnapshot
from raft_ref.types import Entry, Leader, Log, NodeState
from spec.extensions.membership.rules import is_direct_change
from spec.most_general.scope import Scope
from spec.observation.observed_step import ObservedStep

_RULES_OF_APPLYING = frozenset({"APPLY-COMMITTED", "APPLY-ORDER"})
_RULES_OF_SNAPSHOTS = frozenset({"SNAPSHOT-SOURCE", "SNAPSHOT-AHEAD", "SNAPSHOT-KEEPS"})
_RULES_OF_LOGS = frozenset(
    {
        "LEADER-APPEND-ONLY",
        "LEADER-ENTRY-TERM",
        "LOG-SOURCE",
        "FOLLOWER-SPLICE-SOURCE",
        "FOLLOWER-SPLICE-CONFLICT",
        "RESTART-LOG",
    }
)


class LogCandidates:
    """The candidates of a server that obeys the ``rules`` with these ids, within a ``scope``."""

    def __init__(self, scope: Scope, rules: frozenset[str]) -> None:
        self._scope = scope
        self._rules = rules
        self._all_logs = None if rules >= _RULES_OF_LOGS | _RULES_OF_SNAPSHOTS else scope.logs

    def logs(self, own: Log, chosen: NodeState, event: Event) -> Iterable[Log]:
        """The logs that may follow ``own``, for a server with the term and role of ``chosen``."""
        if self._all_logs is not None:
            return self._all_logs
        logs = dict.fromkeys((own, *self._changed(own, chosen, event)))
        if self._scope.snapshots:
            logs |= dict.fromkeys(map(own.compacted, range(own.snapshot_index, own.last_index + 1)))
            if "SNAPSHOT-MEMBERS" not in self._rules:
                pairs = product([log for log in logs if log.base != own.base], self._scope.members)
                logs |= dict.fromkeys(replace(log, snapshot_members=each) for log, each in pairs)
        return [log for log in logs if log.last_index <= self._scope.max_log]

    def _changed(self, own: Log, chosen: NodeState, event: Event) -> Iterator[Log]:
        match event:
            case Receive(AppendEntries(prev_log_index=first, entries=entries)):
                # Keep the log up to any index, and append any number of the entries after it.
                for kept in range(own.snapshot_index, own.last_index + 1):
                    for end in range(max(kept - first, 0), len(entries) + 1):
                        new = entries[max(kept - first, 0) : end]
                        if not new or first <= kept:
                            yield own.truncate_from(kept + 1).append(*new)
            case Receive(InstallSnapshot() as sent):
                yield Log((), sent.last_included_index, sent.last_included_term, sent.members)
            case _ if isinstance(chosen.role, Leader) and self._scope.configurations:
                yield from map(own.append, self._next_entries(own, chosen))
            case _ if isinstance(chosen.role, Leader):  # spontaneously
                own_term = [
                    each for each in self._scope.entries if each.term == chosen.current_term
                ]
                for length in range(1, self._scope.max_log - own.last_index + 1):
                    yield from (own.append(*new) for new in product(own_term, repeat=length))
            case _:
                pass  # the log stays as it is

    def _next_entries(self, own: Log, leader: NodeState) -> Iterator[Entry]:
        """The entries that a leader may append while members change; it appends one in a step.

        A configuration with the same voters allows nothing that a command does not.
        """
        old = own.members_at(own.last_index)
        only_joint = self._scope.joint and "MEMBERS-ADJACENT" in self._rules
        for entry in self._scope.entries:
            is_direct = old and entry.members and is_direct_change(old, entry.members)
            is_new = entry.term == leader.current_term and entry.members != old
            if is_new and not (only_joint and is_direct):
                yield entry

    def applied(self, step: ObservedStep) -> Iterator[tuple[Apply | Restore, ...]]:
        """The changes of the state machine in a step: first, all that it can apply."""
        log = step.after.state.log
        done = 0 if step.is_restart else step.before.evidence.last_applied
        # A snapshot of its own may be from before a restart.
        exists = not step.compacts or log.snapshot_index <= step.applied_before
        loads = step.advances_base and exists and log.snapshot_index > done
        first = max(done, log.snapshot_index)
        entries = log.between(first, max(step.after.state.commit_index, step.applied_before))
        applied = tuple(Apply(index, each) for index, each in enumerate(entries, start=first + 1))
        yield (Restore(*log.base), *applied) if loads else applied
        if self._scope.late_applying and not loads:
            yield from (applied[:count] for count in range(len(applied)))
        elif self._scope.on_apply and not loads:  # a configuration may take effect later
            yield from (applied[:count] for count, each in enumerate(applied) if each.entry.members)
        # The remaining candidates can pass only if a rule is left out.
        if applied and self._scope.snapshots and "SNAPSHOT-APPLIED" not in self._rules:
            yield ()
        if not self._rules >= _RULES_OF_APPLYING:
            for index, entry in product(range(1, self._scope.max_log + 1), self._scope.entries):
                yield (Apply(index, entry),)
