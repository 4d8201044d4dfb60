"""Starts a user's adapter for a Raft that is a Linux program:
``python -m raft_ref.program ADAPTER``.

Users do not run this. The supervisor, which traces the Raft's process, runs it beside each server.
"""

import sys

from raft_ref.program.client import main

if __name__ == "__main__":
    main(*sys.argv[1:])
