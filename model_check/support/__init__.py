"""Small tools that any part of the checker may use. They know nothing of Raft or of any search.

- `deadline` and `stop_reason`: the time budget of a command, and why work has ended early.
- `machine` and `worker_processes`: the processors and the memory, and pools of workers.
- `garbage`: when Python's garbage collector runs.
- `user_cache`: the folder for builds and saved runs.
- `advice` and `caller`: what a user should change, in the words of that user's interface.
"""
