"""Tells accepted and old violations from new violations while a run goes on.

A violation is *accepted* if the user's baseline covers its `Signature`, and *old* if the *base*,
the build before a change, shows it too. In either case the search continues the run.

The caller passes each step to `BaselineMonitor.add`. At a violation, an ``of_`` method returns the
signature, and an ``accepts`` method says whether the run may go on. The monitor remembers each
*breach* (a broken rule), since a property that is violated later is judged by the breaches that can
explain it. For example, two leaders are accepted after an accepted double vote.
"""

from dataclasses import replace

from model_check.findings.base import BaseOfRun
from model_check.findings.conditions import AFTER, RunConditions, of_step
from model_check.findings.consequence import CLIENT_ANSWERS
from model_check.findings.crashes import FATAL, failure_key
from model_check.findings.promises import LibraryPromise, is_promise
from model_check.findings.signature import Baseline, Signature, covering, without_numbers
from model_check.findings.stall import PROGRESS, Stall
from model_check.kernel.monitor import TOTALITY
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy
from spec.rule_forms import Mismatch, Rule

MOST_UNCOUNTED = 1024
"""The maximum number of steps that are buffered before their conditions are computed."""

_LONG_LOG = 256
_MOST_WITH_LONG_LOG = 64
"""The same maximum once a log has more than `_LONG_LOG` entries."""
_ONLY_FOR = {"read": "LinearizableReads", "client": "ClientRedirection"}
"""For each group of rules that guards just one property, the name of that property."""


def protects(rule: Rule, name: str) -> bool:
    """Return whether breaking ``rule`` can explain a violation of the property ``name``. For
    example, a broken rule on reads can explain a stale read, but not two leaders."""
    return (
        name != CLIENT_ANSWERS
        and not rule.serves_liveness
        and _ONLY_FOR.get(rule.group, name) == name
    )


class BaselineMonitor:
    """Gives the violations of one run their signatures, and compares these with a ``baseline``.
    Conditions are computed lazily, so a step without a violation costs almost nothing."""

    def __init__(self, baseline: Baseline, servers: int, base: BaseOfRun | None = None) -> None:
        self.baseline = baseline
        self._servers = servers
        self.base = base
        self._steps: list[MonitoredStep] = []
        """The buffered steps, which `_conditions` does not include yet."""
        self._last: MonitoredStep | None = None
        self._conditions = RunConditions()
        self._breaches: dict[Signature, Rule] = {}
        """The signature of each breach of a rule so far. Copies of the monitor share this
        dictionary, so it is replaced and never changed."""
        self._earlier = self._breaches
        """The breaches before the last step."""
        self.seen = frozenset[int]()
        """The indexes of the baseline's entries that have covered a violation."""

    def copy(self) -> BaselineMonitor:
        """Return an independent monitor in the same state, for another continuation of the run."""
        other = shallow_copy(self)
        other._steps = [*self._steps]
        other.base = self.base and self.base.copy()
        return other

    def add(self, step: MonitoredStep) -> None:
        """Note the next step, also if its server has failed."""
        self._steps.append(step)
        self._last = step
        # Each step holds a log and the waiting reads, so thousands of steps would fill the memory.
        if len(self._steps) > MOST_UNCOUNTED or (
            len(self._steps) > _MOST_WITH_LONG_LOG
            and len(step.after.persistent.log.entries) > _LONG_LOG
        ):
            self._flush_steps()
        self._earlier = self._breaches

    def of_breach(self, rule: Rule, mismatch: Mismatch) -> Signature:
        """Note that the last step breaks a rule, and return the signature."""
        key = without_numbers(mismatch.key)
        detail = without_numbers(mismatch.conjunct)
        signature = self.of_last_step(rule.id, key, detail)
        if signature not in self._breaches:
            self._breaches = {**self._breaches, signature: rule}
        return signature

    def of_failure(self, label: str) -> Signature:
        """Return the signature of the last step, at which a server has crashed or hung. ``label``
        is ``Totality:`` with the first words of the failure."""
        words = label.removeprefix(f"{TOTALITY}: ")
        signature = self.of_last_step(TOTALITY, failure_key(words), words or "no message")
        return replace(signature, ends_process=words.endswith(FATAL))

    def of_stall(self, stall: Stall) -> Signature:
        """Return the signature of a run that has ended without making progress."""
        detail = without_numbers(stall.goal)
        key = "/".join(filter(None, (stall.key, stall.symptom)))
        needs = self._needs(PROGRESS)
        return Signature(PROGRESS, key, needs, detail=detail, other_symptom=stall.other_symptom)

    def of_promise(self, promise: LibraryPromise) -> Signature:
        """Return the signature of the last step, which has broken a promise of the library."""
        return self.of_last_step(promise.violates, promise.name, promise.name)

    def of_property(self, name: str) -> list[Signature]:
        """Return the signatures of a violation of the property ``name`` by the last step.

        The rules imply the properties, so these are the signatures of the breaches that can explain
        the violation. The property gets its own signature only if no such breach was observed.
        """
        return self._causes_of(name) or [self.of_last_step(name)]

    def _causes_of(self, name: str) -> list[Signature]:
        return [breach for breach, rule in self._breaches.items() if protects(rule, name)]

    @property
    def may_accept(self) -> bool:
        """Whether there is a baseline or a base."""
        return bool(self.baseline or self.base)

    @property
    def has_accepted(self) -> bool:
        """Whether the run has passed a known or old violation, which may have corrupted its state.
        Broken promises do not count."""
        return bool(self.seen_in_raft or (self.base and self.base.has_old))

    def accepts(self, *signatures: Signature, stall: Stall | None = None) -> bool:
        """Return whether these violations by the last step, or this ``stall``, are in the baseline
        or old. The matching entries are added to `seen`."""
        return self._is_covered(*signatures) or (
            self.base is not None and all(self.base.shows(found, stall) for found in signatures)
        )

    def accepts_property(self, name: str) -> bool:
        """Return whether the last step's violation of the property ``name`` is known or old."""
        return self._is_covered(*self.of_property(name)) or self.is_old_property(name)

    def is_old_property(self, name: str) -> bool:
        """Return whether the base shows the last step's violation of the property ``name``."""
        return self.base is not None and self.base.shows_consequence(
            self.of_last_step(name), self._causes_of(name)
        )

    def _is_covered(self, *signatures: Signature) -> bool:
        """Return whether the baseline covers all ``signatures``, and add the entries to `seen`."""
        entries = [covering(self.baseline, signature) for signature in signatures]
        self.seen = self.seen.union(*entries)
        return all(entries)

    def accepts_breach(self, rule: Rule, mismatch: Mismatch) -> bool:
        """Return whether the baseline covers this breach by the last step, or the base shows it."""
        return self.may_accept and self.accepts(self.of_breach(rule, mismatch))

    def accepts_promise(self, promise: LibraryPromise) -> bool:
        """Return whether the baseline covers this broken ``promise``, or the base shows it."""
        return self.may_accept and self.accepts(self.of_promise(promise))

    @property
    def seen_in_raft(self) -> list[int]:
        """The entries in `seen` other than broken promises, which leave Raft's state intact."""
        return [entry for entry in self.seen if not is_promise(self.baseline[entry].violates)]

    def of_last_step(self, name: str, key: str = "", detail: str = "") -> Signature:
        """Return the signature of a violation of ``name`` by the last step itself."""
        step = of_step(self._last, self._servers) if self._last else frozenset()
        return Signature(name, key, self._needs(name), step, detail=detail)

    def _flush_steps(self) -> None:
        """Add the buffered steps to the run's conditions, and empty the buffer."""
        if self._steps:
            self._conditions = self._conditions.after(self._steps)
            self._steps = []

    def _needs(self, name: str) -> frozenset[str]:
        """Return the run's conditions, including each earlier broken rule other than ``name``."""
        self._flush_steps()
        others = {breach.violates for breach in self._earlier} - {name}
        return self._conditions.met.union(AFTER + rule for rule in others)
