"""No shortcut changes a verdict.

Each place that skips, caches or approximates a property or a rule is compared with the plain form
on *faulty* servers. Correct servers violate nothing, so they cannot show what a shortcut misses.

| shortcut | compared in |
|---|---|
| `RunChecker` and its subclasses skip unaffected properties | `test_properties` |
| fast forms of properties; long logs and sorted sets | `test_properties`, `spec.test_fast_paths` |
| properties look only at what a step has changed | `test_properties` |
| `AdapterMonitor` caches its observations | `test_properties` |
| the compiled engine tabulates steps, views and memories | `test_engines` |
| `RuleChecker` skips the rules that a step does not concern | `test_rules`, `spec.test_aspects` |
| `RunMonitor` records evidence only on demand | `test_rules` |
| `MemoizedMonitor` caches its verdicts | `test_rules` |
| a trace's properties are checked incrementally | `test_traces` |
| a trace's routine steps pass by the rules | `test_traces`, `trace.test_traces_routine` |

Other shortcuts choose the runs that are checked, but judge none: an adapter's simulation, restoring
a state by its fingerprint, and the reductions of the engine (``.ci/slow verdicts``).
"""
