"""Proves an adapter for one size, without the search for a run, in a process of its own."""

import linecache
import multiprocessing

from model_check.proof.adapter.loading import served_adapter
from model_check.proof.adapter.prove import prove_sizes
from tests.support.tinyraft import changed_tinyraft


def _proof(adapter, servers):
    (proof,) = prove_sizes([adapter], [servers], {})
    return proof


def loaded(adapter):
    """The refusals and the inputs of an adapter's import. It needs a process of its own."""
    served = served_adapter([adapter])
    return [each.what for each in served.refusals], served.inputs


def proof_of(adapter, servers=3):
    """The `SizeProof` of an adapter's script."""
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        return pool.apply(_proof, (str(adapter), servers))


def proof_of_tinyraft(folder, changes, servers=3):
    """The proof of tinyraft, after some replacements in it or in its adapter."""
    changed_tinyraft(folder, changes)
    return proof_of(folder / "adapter.py", servers)


def source_of(line):
    """The text of a `CodeLine`."""
    return linecache.getline(line.file, line.number)
