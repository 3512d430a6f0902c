# The Makefile includes this file. `make bench WHAT=node` runs the target bench/node.

# Compare the speed of the core with etcd raft.
bench/raft:
	go -C native/bench run -pgo=auto ./raft

# Compare three nodes with etcd 3.7 and the last release. This takes two hours.
bench/node: bin/synod bin/synod-previous
	.ci/setup faults
	go -C native/bench run ./node -baseline ../../bin/synod-previous

# Compare faults, catch-up and overload with etcd 3.7. This takes 26 minutes.
bench/recovery: bin/synod bin/synod-previous
	.ci/setup faults
	go -C native/bench run ./recovery

# Compare failover time on slow links with etcd.
bench/links: bin/synod
	go -C native/bench run ./recovery -only links

# Compare the cost of watches and paged lists with etcd.
bench/watches:
	go -C native/bench run -pgo=auto ./watches

# Compare native/rsm with hashicorp/raft and dragonboat. This takes seven minutes.
bench/rsm:
	.ci/setup faults
	go -C native/bench run ./rsm

# Compare the exhaustive search with Spin.
bench/explore:
	.ci/setup spin
	go -C native/bench run -pgo=auto ./explore

benchmarks := go test -run '^$$' -bench . -benchtime 1x -timeout 30m

# Judge the page by its CPU time, and measure its memory after playing for the duration PLAY.
PLAY ?= 10m
bench/page: bin/page.zip
	SYNOD_PAGE='$(clone)/bin/page.zip' SYNOD_PLAY=$(PLAY) $(benchmarks) ./playground/tests

# Measure the edge worker's size, and its CPU time and memory per request.
bench/edge: wasm/edge/build/app.wasm
	$(built) $(benchmarks) ./wasm/edge

# Measure the npm package's size, CPU time and memory, and compare it with the last release.
bench/npm:
	$(benchmarks) ./wasm/npm
