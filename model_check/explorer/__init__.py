"""The interactive explorer: a run of Raft, step by step, in a browser.

The address of a page holds everything that the page shows: the cluster, the run, and the position
in it. So the program that makes the pages keeps nothing but caches, the browser's own buttons go
back and forth, and sharing a run is sharing a link. A page is one form, and each thing that can
happen next is a button of it. So the pages work without scripts, too.

`moves`       the actions of a run, as an address writes them
`address`     everything that a page shows
`subjects`    the code that the servers run: the core, a mutant, all rules but one, an adapter
`recordings`  findings in other implementations, as recorded runs
`run`         takes moves, and checks each step
`schedules`   a schedule as a run
`traces`      a trace as a run
`wires`       recorded messages as a run
`fallbacks`   allows the harmless deviations from the rules that a run needs
`membership`  the changes of members that are offered, and why a leader refuses one
`choices`     what can happen next at each server, and what cannot
`inbox`       the messages to a server; those without an effect are folded
`reasons`     why a server refuses or ignores something, with the rule that demands it
`outlook`     who could win an election, and which entries can no longer be lost
`comparison`  the reference core on the actions of another subject
`search`      the nearest moment at which something happens
`scenarios/`  runs to begin with, with captions and exercises; `stories` helps to write them
`empty_runs`  why a mutant or a rule of the menus opens without a run
`exports`     a run as a test, a diagram or a command
`watched_files`  notices that the code or a recording has changed since it was read
`page`        an address as a page
`answers`     the answer to each request
`server`      a local web server; on the site, ``static/worker.js`` takes its place
"""
