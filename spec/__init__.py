"""The specification of Raft: rules for a server, properties of a cluster, and a proof that the
rules imply the properties."""

from spec import compat  # noqa: F401 - for programs of earlier releases
