# Untested: this workflow passes actionlint, but has not yet run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  merge_group:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      # .ci/run installs Debian's packages, as root. The tests of the peers expect their versions.
      image: python:3.14-bookworm
      options: --init # reaps the orphans of processes that tests kill
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Let Git read a checkout that another user owns
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/toolchains
      - uses: mamba-org/setup-micromamba@v3 # for GCC and the newest Python
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: results
          path: build/results
