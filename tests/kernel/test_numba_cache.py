"""Compiled code works where Numba can write neither beside the source nor in the user's cache."""

import sys

import pytest

from tests.integration.packaging.shell import succeed

READ_ONLY = """
import numba
from numba.core import caching

def ensure_cache_path(locator):
    if not numba.config.CACHE_DIR:
        raise PermissionError
caching._CacheLocator.ensure_cache_path = ensure_cache_path

from model_check.kernel.graphs import tarjan
print(tarjan.roots.stats.cache_path)
"""


@pytest.mark.expensive
def test_a_read_only_installation_gets_a_temporary_cache(tmp_path, monkeypatch):
    monkeypatch.delenv("NUMBA_CACHE_DIR", raising=False)
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    assert succeed([sys.executable, "-c", READ_ONLY], tmp_path).startswith(str(tmp_path))
    assert not any(tmp_path.iterdir())
