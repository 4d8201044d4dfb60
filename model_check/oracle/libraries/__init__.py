"""The adapters that are shipped for real libraries, one directory each, and their builds.

`catalogue` reads the manifests. `build` compiles an adapter with the `toolchain` of its language,
against a release or a `checkout`, and keeps the result in the `cache`.
"""
