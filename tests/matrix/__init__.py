"""The matrix of classic bugs: each bug, in each style of Raft, behind each kind of adapter."""
