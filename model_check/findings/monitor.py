"""Telling known violations from new ones while a run goes on."""

from __future__ import annotations

from model_check.findings.conditions import AFTER, RunConditions, of_step
from model_check.findings.cost import ANSWERS
from model_check.findings.crashes import failure_key
from model_check.findings.signature import Baseline, Signature, covering, without_numbers
from model_check.findings.stall import PROGRESS, Stall
from model_check.kernel.monitor import TOTALITY
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy
from spec.rule_forms import Mismatch, Rule

MOST_UNCOUNTED = 1024
_ONLY_FOR = {"read": "LinearizableReads", "client": "ClientRedirection"}
"""The groups of rules on which a single property depends."""


def protects(rule: Rule, name: str) -> bool:
    """Whether breaking ``rule`` can explain a violation of the property of this name."""
    return name != ANSWERS and not rule.serves_liveness and _ONLY_FOR.get(rule.group, name) == name


class BaselineMonitor:
    """Gives the violations of one run their signatures, and compares these with a ``baseline``.
    A step without a violation costs almost nothing."""

    def __init__(self, baseline: Baseline, servers: int) -> None:
        self.baseline, self._servers = baseline, servers
        self._steps: list[MonitoredStep] = []
        """Those that the conditions do not include yet."""
        self._last: MonitoredStep | None = None
        self._conditions = RunConditions()
        self._breaches: dict[Signature, Rule] = {}
        """Replaced, never changed: copies share it."""
        self._earlier = self._breaches
        """The breaches before the last step."""
        self.seen = frozenset[int]()
        """The entries that have covered a violation."""

    def copy(self) -> BaselineMonitor:
        """A monitor that knows the same, for another continuation of the run."""
        other = shallow_copy(self)
        other._steps = [*self._steps]
        return other

    def add(self, step: MonitoredStep) -> None:
        """Note the next step, also if its server has failed."""
        self._steps.append(step)
        self._last = step
        # Each step holds a log and the waiting reads, so thousands of steps would fill the memory.
        if len(self._steps) > MOST_UNCOUNTED or (
            len(self._steps) > 64 and len(step.after.persistent.log.entries) > 256
        ):
            self._count()
        self._earlier = self._breaches

    def of_breach(self, rule: Rule, mismatch: Mismatch) -> Signature:
        """Note that the last step breaks a rule, and return the signature."""
        key, detail = without_numbers(mismatch.key), without_numbers(mismatch.conjunct)
        signature = self._of_last_step(rule.id, key, detail)
        if signature not in self._breaches:
            self._breaches = {**self._breaches, signature: rule}
        return signature

    def of_failure(self, label: str) -> Signature:
        """The signature if the last step has failed with this label."""
        words = label.removeprefix(f"{TOTALITY}: ")
        return self._of_last_step(TOTALITY, failure_key(words), words or "no message")

    def of_stall(self, stall: Stall) -> Signature:
        """The signature if the run has ended with ``stall``."""
        detail = without_numbers(stall.goal)
        return Signature(PROGRESS, stall.key or "", self._needs(PROGRESS), detail=detail)

    def of_property(self, name: str) -> list[Signature]:
        """The signatures if the last step violates a property. The rules imply the properties, so
        these are the breaches so far, unless the broken rule could not be observed."""
        causes = [each for each, rule in self._breaches.items() if protects(rule, name)]
        return causes or [self._of_last_step(name)]

    def accepts(self, *signatures: Signature) -> bool:
        """Whether the baseline covers all ``signatures``. The entries count as `seen`."""
        entries = [covering(self.baseline, each) for each in signatures]
        self.seen = self.seen.union(*entries)
        return all(entries)

    def accepts_breach(self, rule: Rule, mismatch: Mismatch) -> bool:
        """Whether the baseline covers this breach by the last step."""
        return bool(self.baseline) and self.accepts(self.of_breach(rule, mismatch))

    def _of_last_step(self, name: str, key: str = "", detail: str = "") -> Signature:
        step = of_step(self._last, self._servers) if self._last else frozenset()
        return Signature(name, key, self._needs(name), step, detail=detail)

    def _count(self) -> None:
        if self._steps:
            self._conditions, self._steps = self._conditions.after(self._steps), []

    def _needs(self, name: str) -> frozenset[str]:
        self._count()
        others = {each.violates for each in self._earlier} - {name}
        return self._conditions.met.union(AFTER + each for each in others)
