"""Results as HTML pages, which need neither a network nor scripts.

- `answer` is the page of a check. `pages` writes those on the mutants, the rules and the proof, and
  `liveness` those on liveness. `environment` has their templates.
- `diagram` draws a run with time downwards, and `timeline` with time to the right. They use the
  messages of `flights`, the arrows of `routes` and the words of `captions`.
- `states` shows one server, and `logs` the logs of all servers.
- `history` draws the operations of clients, and `proof` the structure of the proof.
"""
