"""``raft-ref cluster``: its options (`commands`), and a module for each subcommand."""
