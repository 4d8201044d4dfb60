"""Keeps a Raft away from the real clock, randomness, files, sockets, threads and processes."""
