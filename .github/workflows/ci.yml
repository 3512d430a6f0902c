name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # The release workflow runs this one first.

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    # .ci/setup installs Debian packages, and some tests create network namespaces and mounts.
    # Without --init, nothing in the container would reap orphaned processes.
    container:
      image: golang:1.26-bookworm
      options: --init --privileged --shm-size=1g
    strategy:
      fail-fast: false
      matrix:
        # These are `make test` and the parts of `make test-full`.
        target:
          [test, check, core-tests, repository-tests, simulation, race, command-tests, wasm-hosts,
           page-tests]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The mixed-version tests build the previous release from the history.
      - uses: ./.github/actions/prepare
        with:
          part: ${{ matrix.target }}
      - if: matrix.target == 'page-tests' # Here, the browser tests of the soak run too.
        run: .ci/setup firefox && echo SYNOD_SOAK=1 >> "$GITHUB_ENV"
      - run: make ${{ matrix.target }}

  # This audit includes the build tools, whose advisories must not block a release. A tag waits for
  # `make audit-package` instead.
  audit:
    if: github.ref_type != 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - run: make audit

  # This job tries the README's two commands. It has never run, so it is allowed to fail.
  macos:
    runs-on: macos-latest
    continue-on-error: true
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: stable
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - name: make play
        timeout-minutes: 12
        run: |
          set -m # The job gets its own process group, as in a terminal.
          make play &
          play=$!
          trap 'kill -INT -- "-$play"; wait' EXIT
          until curl -fs -o /dev/null http://127.0.0.1:2378/ && bin/synod put greeting hello; do
            kill -0 "$play"
            sleep 2
          done
      # Without the variable CI, the tests that need Linux are skipped instead of failing.
      - run: env -u CI make test
        timeout-minutes: 25
