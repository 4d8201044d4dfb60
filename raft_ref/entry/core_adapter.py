"""The core behind an adapter, as a process that may start in the directory of any project."""

from raft_ref.entry import find_ours_first

if __name__ == "__main__":
    find_ours_first()
    from model_check.stepped.protocol.core import main

    main()
