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
        # These are the parts of `make soak`, except for the job below.
        part:
          - mutants
          - mutants-sim
          - packages
          - repository
          - core
          - search
          - simulators
          - command
          - heavy
          - page
          - wasm
          - builds
          - programs
          - differential
          - clients
          - etcd-modules
          - faults
          - seeds
          - parsers
          - delays
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: ./.github/actions/prepare
        with:
          part: soak-${{ matrix.part }}
      # These take kube-apiserver, restic and a newer Node from conda-forge.
      - if: contains(fromJSON('["programs", "command", "heavy", "repository"]'), matrix.part)
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: make soak PART=${{ matrix.part }}
      - if: failure() && matrix.part == 'faults'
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
      - run: sudo --preserve-env env "PATH=$PATH" make soak PART=containers

  audit: # A vulnerability can become known without any commit.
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
