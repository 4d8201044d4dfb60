"""The default check of ``raft-ref check`` and ``raft-ref conform``: a fixed list of many searches.

The modules of this package use these terms:

- The *plan* is that list. No single *search* finds most bugs, so there are several kinds: played
  schedules, random runs, and exhaustive *explorations* of small clusters.
- The *subject* is the Raft under test. It is a *core*, which is a pure Python step function, or an
  implementation that is driven step by step through an *adapter* process. Some adapters can also
  *simulate*: they take random runs by themselves, and the checker replays the unusual runs.
- A *finding* is a violation with a shortened and confirmed run. Its *label* is the name of the
  violated rule or property, or the kind of a crash. A *breach* is a step that breaks a rule.
- The *profile* is the set of harmless *deviations* from the paper's rules that are allowed now. A
  *fallback* is a deviation that is added when a run first shows it, which *clears* the finding.
- A finding is *accepted*, and not reported, if the user's *baseline* lists its *signature* (its
  name with the conditions of its run), or if it is *old*: the *base*, which is the build before the
  user's change, shows it too.
- A *mutant* is the reference Raft with one function replaced; the *catalogue* lists the shipped
  mutants. A *known bug* is an entry in a library's ``known.toml``.

The modules, in the order of a check, which `checking` runs:

1. The plan. `search` has a type for each kind of search, and `plan` selects and orders them. `runs`
   and `large` list the single runs; `explorations`, `membership` and `features` the explorations.
   `shares` shortens a plan. `aged` is the search for integer overflows.
2. Running it. `execution` spreads the searches over workers. Each goes to the `subject`: a `core`,
   or an implementation behind an `adapter/`. `guided` turns a search's runs into `results`.
   `claims` keeps two workers from shortening the same violation. `watchdog` ends an endless loop in
   a core.
3. Findings. `grouping` sorts them by presumed bug, and `consequences` looks for the worst
   consequence of each bug. `variants` and `worse` look for further bugs. `tasks` and `speculation`
   give such work to workers. `baseline` turns findings into baseline entries, and `known`
   recognizes known bugs.
4. The `verdict` is positive only if the whole plan was done, and every feature that the subject
   declares had an effect. `detection` says how many mutants the same searches would have found.
   `measure` takes those figures. `reference` finds the kinds of steps that the subject never took.
5. Output: `answer/` (the result in words), `report` (JSON), `progress` (while it runs) and
   `plan_table` (the list of searches). No other module imports them.

To add a search, put it into `explorations` or `runs`, and into `plan`. ``raft-ref mutants
detection`` measures it; for a changed search, first delete its lines in the ``.ndjson`` files here.
"""
