"""``python -m raft_ref.program ADAPTER``, which only the kit's supervisor runs."""

import sys

from raft_ref.program.client import main

if __name__ == "__main__":
    main(*sys.argv[1:])
