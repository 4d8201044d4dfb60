"""The JSON `report` on a Raft with threads. Its words are in `model_check.conform.output.views`."""
