# Untested: this workflow passes actionlint, but has not yet run on GitHub.
name: Slow tests

on:
  schedule:
    - cron: "17 3 * * 0"
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: echo "parts=$(.ci/slow --list | jq --raw-input . | jq --slurp --compact-output .)" >> "$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
        exclude:
          - part: public # its histories are not in the repository
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container:
      # .ci/slow installs Debian's packages, as root. The tests of the peers expect their versions.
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
      - run: .ci/slow "$PART"
        env:
          PART: ${{ matrix.part }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: results-${{ matrix.part }}
          path: build/results
