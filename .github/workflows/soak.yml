name: Nightly soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: golang:1.26-bookworm
      options: --init --privileged --shm-size=1g
    strategy:
      fail-fast: false
      matrix:
        # These are the parts of `make soak`, except for the job below. The audit runs every night
        # too, because a vulnerability can become known without any commit.
        target:
          [mutants, mutants-sim, soak-packages, soak-core, soak-simulators, soak-command,
           soak-heavy, soak-page, soak-wasm, soak-builds, soak-clients, soak-faults, soak-seeds,
           soak-parsers, soak-search, soak-delays, audit]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: ./.github/actions/prepare
        with:
          part: ${{ matrix.target }}
      # These take kube-apiserver, restic and a newer Node from conda-forge.
      - if: >-
          contains(fromJSON('["soak-clients", "soak-command", "soak-heavy", "soak-packages"]'),
          matrix.target)
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: make ${{ matrix.target }}
      - if: failure() && matrix.target == 'soak-faults'
        uses: actions/upload-artifact@v7
        with:
          name: fault-logs
          path: bin/fault-logs

  containers: # Inside another container, Podman may be unable to set memory limits.
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      # The runner already has Podman, so .ci/setup would not install its network programs.
      - run: sudo apt-get update && sudo apt-get install -y netavark aardvark-dns
      # On Ubuntu, this file is a link into /run, which the test hides.
      - run: cp /etc/resolv.conf "$RUNNER_TEMP" && sudo mv "$RUNNER_TEMP/resolv.conf" /etc/
      - run: sudo --preserve-env env "PATH=$PATH" make soak-containers
