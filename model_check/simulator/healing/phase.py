"""Runs a healing phase, in which the cluster must recover.

Messages that are still in flight are lost, unless links keep their order. From then on, messages
arrive and writes are completed before any timer fires (§5.6). In each period:

1. Leaders send three heartbeats, abandon transfers, and check their quorum. Leases expire.
   Requests time out.
2. The servers that have heard from no leader lose contact, and one of them times out; see
   `timers`.

An adapter does not report timers. So before a stall is reported, `healer` tries other plausible
timeouts. And if messages of unknown kinds may be fetches, the phase is repeated on the assumption
that followers pull their entries; the stall must recur.

This is a lucky order of timeouts, and an operator stops servers that were removed. So plain Raft is
not reported for the livelocks that `model_check.liveness` finds. The phase ends once its `goals`
are reached, or at its `limits`. It has no random choices, so a replay repeats it. A stall is a long
wait, not a proof, unless a core returns to a state that it had before.
"""

from collections.abc import Callable

from model_check.findings.lasting_fault import LastingFault
from model_check.findings.stall import HealingWorkload, Stall
from model_check.simulator.healing import exemptions
from model_check.simulator.healing.disks import left_out
from model_check.simulator.healing.goals import workloads
from model_check.simulator.healing.healer import Healing, PhaseHealer
from model_check.simulator.healing.lasting.phase import heal_despite
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import NodeId
from raft_ref.event_kinds import EVENT_KINDS
from raft_ref.features import events_of

MOST_STEPS = 100_000
"""The number of steps after which a phase that still makes progress ends as undecided."""

_NEEDED_EVENTS = "election_timeout", "heartbeat_timeout", "propose"
_NEEDED = "current_term", "role", "log", "commit_index", *_NEEDED_EVENTS
"""The fields and events that an adapter must provide for a healing phase."""


def lacking[MessageT: RoutedMessage](servers: Servers[MessageT]) -> tuple[str, ...]:
    """Return the fields and events that ``servers`` lack for a healing phase. A timer that cannot
    be fired would make a correct implementation look stuck."""
    checker = servers.checks.checker
    needed = [*_NEEDED, *events_of(checker.features - {"read_index", "transfer"})]
    unsupported = (name for name in _NEEDED_EVENTS if EVENT_KINDS[name].type not in servers.events)
    missing = checker.unobserved.union(unsupported)
    return tuple(name for name in dict.fromkeys(needed) if name in missing)


def heal[MessageT: RoutedMessage](
    run: Run[MessageT],
    down: frozenset[NodeId] = frozenset(),
    *,
    workload: HealingWorkload | None = None,
    first: HealingWorkload = "all",
    fault: LastingFault | None = None,
    is_reported: Callable[[Run[MessageT]], bool] | None = None,
    trusts_fingerprints: bool = False,
    before_each: Callable[[], None] = lambda: None,
) -> Healing[MessageT]:
    """Heal a copy of ``run``, which must be able to take steps, and afterwards needs `Run.resume`.

    The servers that are `left_out` stay cut off. No property or rule is checked meanwhile.
    Recurring states end the phase early only for a pure step function, or with
    ``trusts_fingerprints``: the digest by which an adapter reports a state may omit a timer.
    ``before_each`` is called before each move, and may raise an exception.

    A ``workload`` names the requests that the recovered cluster must serve. If it is None,
    ``first`` and each other workload that applies get a phase each. A replay thus shows the stall
    that was saved, and passes only if no workload stalls. The result is the first phase with a
    violation, or else a phase that cannot be judged, or else the first phase. A phase that heads
    for a stall which ``is_reported`` already ends early, with that stall unconfirmed.

    With a ``fault`` that lasts, the phase is that of `heal_despite` instead.
    """
    if missing := lacking(run.servers):
        return Healing(run.copy(), 0, f"the adapter does not provide {', '.join(missing)}")
    down = left_out(run, down)
    if fault is not None:
        return heal_despite(run, fault, before_each)
    if first == "transfer" and first not in workloads(run):
        return Healing(run.copy(), 0, "the workload transfer needs the feature transfer")
    ends_at_cycle = trusts_fingerprints or run.servers.is_white_box

    def phase(start: Run[MessageT], chosen: HealingWorkload) -> Healing[MessageT]:
        given = down, chosen, before_each, MOST_STEPS
        healing = PhaseHealer(start, *given).result(ends_at_cycle, is_reported)
        if not (pulling := exemptions.possibly_pulling(healing.run)):
            return healing
        # Messages of unknown kinds may be fetches. The stall counts only if it recurs when these
        # servers are assumed to pull.
        healer = PhaseHealer(run.resume(), *given, pulling=pulling)
        again = healer.result(ends_at_cycle, is_reported)
        undecided = None if again.run.violated else exemptions.UNKNOWN_KINDS
        shown = healing.run if again.stall else again.run
        return Healing(shown, healing.steps + again.steps, undecided)

    first, *others = [workload] if workload else dict.fromkeys([first, *workloads(run)])
    healing = phase(run, first)
    for other in () if healing.run.violated else others:
        if (further := phase(run.resume(), other)).run.violated:
            return further
        if healing.undecided is None and further.undecided in exemptions.REMEDIES:
            healing = further
    return healing


def heal_again[MessageT: RoutedMessage](
    run: Run[MessageT],
    stall: Stall,
    before_each: Callable[[], None],
    *,
    is_brief: bool = False,
    is_reported: Callable[[Run[MessageT]], bool] | None = None,
) -> Healing[MessageT]:
    """Give ``run`` a healing phase with the stopped servers, workload and fault of ``stall``.

    With ``is_brief``, the phase ends once the reported states recur or any stall is likely, so a
    whole phase must confirm the final result. For ``is_reported``, see `heal`.
    """
    return heal(
        run,
        stall.down,
        workload=stall.workload,
        fault=stall.fault,
        is_reported=(lambda _: True) if is_brief else is_reported,
        trusts_fingerprints=is_brief,
        before_each=before_each,
    )


def with_phase_of[MessageT: RoutedMessage](
    stall: Stall | None, run: Run[MessageT], before_each: Callable[[], None] = lambda: None
) -> Run[MessageT]:
    """Return ``run`` after a healing phase like that of ``stall``. Without a stall, or if ``run``
    already violates something, return it unchanged."""
    if stall is None or run.violated is not None:
        return run
    return heal_again(run, stall, before_each).run
