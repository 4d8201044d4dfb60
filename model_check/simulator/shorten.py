"""Makes a random run with a violation short enough for a person to read.

A search finds a violation after hundreds of *moves*, such as timeouts, deliveries and restarts, and
few of them matter. Call `shortened`, or `shortened_within` to simplify a library's settings, too.
Both return a run with the same violation, at the latest when the deadline passes.

Three things are made simpler. Each may let the next one go further, so they nest like this:

1. The *settings* of a library return to their defaults (`SettingsReduction`).
2. The *age*, the term and log index at which the cluster starts, is lowered (`AgeReduction`).
3. Moves are left out, and features are turned off (`model_check.simulator.removal_orders`).

Each attempt replays the run, which is slow if the servers are another process. So attempts first
*trust fingerprints*: if a server reports the same digest for two states, its step is taken from a
cache. A digest may omit some state, so a replay without the cache confirms the result.

A *complete* result is 1-minimal: without any one move, the violation is gone. Only a *hasty*
shortening of a long run may keep more. A *stall* is a lack of progress in a final fault-free phase.
Only the moves before that phase are left out, and each attempt runs the phase anew.
"""

from model_check.kernel.node import ExternalFailure
from model_check.simulator.age_reduction import AgeReduction
from model_check.simulator.move_removal import MoveRemoval
from model_check.simulator.removal_orders import Effort, ShortenedRun, length_of, with_moves_removed
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage, Servers, ServersUnusable
from model_check.simulator.settings_reduction import SettingsReduction
from model_check.support.deadline import Deadline


def shortened[MessageT: RoutedMessage](
    run: Run[MessageT], deadline: Deadline | None = None
) -> Run[MessageT]:
    """Return ``run`` with as few moves and features, and as low an age, as possible.

    At the deadline, or on an interrupt, the shortest run so far is returned.
    """
    return _at_lowest_age(run, deadline or Deadline(), "thorough").run


def shortened_within[MessageT: RoutedMessage](
    run: Run[MessageT], deadline: Deadline, *, is_hasty: bool = False
) -> ShortenedRun[MessageT]:
    """Return ``run`` as `shortened` does, but also with the simplest settings. With ``is_hasty``,
    the attempts that seldom succeed are omitted, so the run may stay longer."""
    effort: Effort = "hasty" if is_hasty else "thorough"
    result = _at_lowest_age(run, deadline, effort)
    while not deadline.ended:
        simpler = _with_simplest_settings(result.run, deadline)
        if not (result.is_complete and simpler.is_complete):
            return ShortenedRun(simpler.run, is_complete=False)
        if simpler.run is result.run:
            break
        # With other settings, further moves may be needless, and then further settings.
        result = _at_lowest_age(simpler.run, deadline, effort)
        if is_hasty or length_of(result.run) == length_of(simpler.run):
            break
    return result


def _with_simplest_settings[MessageT: RoutedMessage](
    run: Run[MessageT], deadline: Deadline, *, trusts_fingerprints: bool = True
) -> ShortenedRun[MessageT]:
    """Return ``run`` with the simplest settings that are found before the deadline."""
    reduction = SettingsReduction(run, deadline.check, trusts_fingerprints=trusts_fingerprints)
    with deadline.interruptible():
        reduction.reduce()
    # This reduction uses fingerprints only to end the fault-free phase of a stall early.
    if reduction.run is run or run.stall is None or not trusts_fingerprints:
        return ShortenedRun(reduction.run, is_complete=not deadline.ended)
    confirmed = _confirmed_on(reduction.run.servers, reduction.run, deadline)
    if confirmed is None:
        return _with_simplest_settings(run, deadline, trusts_fingerprints=False)
    return ShortenedRun(confirmed, is_complete=not deadline.ended)


def _at_lowest_age[MessageT: RoutedMessage](
    run: Run[MessageT], deadline: Deadline, effort: Effort
) -> ShortenedRun[MessageT]:
    """Return ``run`` with the fewest moves, from the lowest age that keeps its violation."""
    ages = AgeReduction[MessageT](deadline.check)
    result = ShortenedRun(run, is_complete=False)
    try:
        # Most bugs need no age at all. The other ages are tried once the run is short.
        in_new_cluster = ages.in_new_cluster(run)
        result = _with_fewest_moves(in_new_cluster or run, deadline, effort)
        while not deadline.ended:
            younger = ages.at_lowest_age(result.run)
            if younger is None:
                break
            if result.is_complete:
                result = _with_fewest_moves(younger, deadline, effort)
            else:  # the removals have used up their budget
                result = ShortenedRun(younger, is_complete=False)
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
        return ShortenedRun(result.run, is_complete=False)
    return result


def _with_fewest_moves[MessageT: RoutedMessage](
    run: Run[MessageT], deadline: Deadline, effort: Effort
) -> ShortenedRun[MessageT]:
    """Return ``run`` without its needless moves. Cached steps are tried first."""
    cached = _shortened_with_cache(run, deadline, effort)
    if cached is None:
        return with_moves_removed(run, deadline, effort)
    if not cached.is_complete or effort == "hasty":
        return cached
    # The cache confuses states that differ only in what a server does not report, so it may have
    # rejected a removal that is possible.
    return with_moves_removed(cached.run, deadline, "verify")


def _shortened_with_cache[MessageT: RoutedMessage](
    run: Run[MessageT], deadline: Deadline, effort: Effort
) -> ShortenedRun[MessageT] | None:
    """Shorten ``run`` on servers that cache steps by the fingerprint of a state. Return None if
    there is no such cache, or if the real servers do not reproduce the result."""
    if deadline.ended:
        return None
    try:
        memoized = run.servers.memoized()
        if memoized is None:
            return None
        start = run.copy()
        start.servers = memoized
        result = with_moves_removed(start, deadline, effort, trusts_fingerprints=True)
    except ServersUnusable:
        raise
    except ExternalFailure:  # a lasting failure recurs, and is reported, without the cache
        return None
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
        return None
    if result.run is start:
        return None
    confirmed = _confirmed_on(run.servers, result.run, deadline)
    return None if confirmed is None else ShortenedRun(confirmed, result.is_complete)


def _confirmed_on[MessageT: RoutedMessage](
    servers: Servers[MessageT], run: Run[MessageT], deadline: Deadline
) -> Run[MessageT] | None:
    """Return ``run`` replayed on ``servers`` without trust in fingerprints, even if the time is up;
    None if the violation is gone."""
    removal = MoveRemoval[MessageT](lambda: None, trusts_fingerprints=False)
    with deadline.finishing():
        return removal.replayed_on(servers, run)
