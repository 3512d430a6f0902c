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
    container:
      image: golang:1.26
      options: --privileged --shm-size=1g
    strategy:
      fail-fast: false
      matrix:
        # The second job runs all browser tests, including those that `make test` leaves out.
        command: [make test, .ci/setup && .ci/setup firefox && SYNOD_SOAK=1 make page-tests]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The mixed-version tests build earlier releases from the history.
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - run: git config --global --add safe.directory "$PWD"
      - run: ${{ matrix.command }}
