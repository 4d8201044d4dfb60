"""``raft-ref cluster``: its options (`commands`), those of an operator (`admin`), and a module
for each other subcommand."""
