"""The adapters that are shipped for real libraries, one directory each, and their builds.

`catalogue` reads the manifests. `build` compiles an adapter with the `toolchain` of its language,
against a release or a `checkout`, and keeps the result in the `cache`.

To add a library:

1. Put its adapter, build file and ``library.toml`` into a new directory here. The build adds the
   skeleton's protocol file.
2. Put files that differ between versions into ``api/VERSION/``. The newest that compiles is used.
3. Add its name to ``tests/slow/libraries/test_builds.py`` and ``tests/support/library_builds.py``.

A library that owns its threads has a harness instead, which is built with ``steering/`` and the
`go_runtime`, and judged by `model_check.wiretap.threaded`.
"""
