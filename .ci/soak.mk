# The Makefile includes this file. `make soak` runs every target soak/NAME below, in their order,
# and `make soak PART=NAME` runs one. Add a new part to .github/workflows/soak.yml too.

# With CI set, a test that lacks a program or a privilege fails instead of being skipped.
long := CI=true SYNOD_SOAK=1
# Each simulator of soak/seeds and each fuzz target of soak/parsers runs for this long.
SOAK ?= 1m

# Break each rule of the core in turn, and fail if the tests do not notice.
soak/mutants:
	go run ./.ci/mutants

# Do the same, but only the simulators may notice.
soak/mutants-sim:
	go run ./.ci/mutants -simulators

# The example is left to soak/packages, where it runs as many seeds as a user's test would.
simulators := $(filter-out %/locks,$(simulated))
# These need their own flags or tools, and so have other parts.
tested_elsewhere := $(simulators) $(repository_tests) $(call within,./core ./native/synod \
	./playground ./wasm ./native/bench/differential ./native/bench/programs ./.ci/package $(foreign))
remaining = $(filter-out $(tested_elsewhere),$(call folders_of,$(call files_in,$(roots),*_test.go)))

# Test every other package, of any module. One with real timers must not run beside a busy one.
soak/packages: build
	.ci/setup
	.ci/setup mkfs
	status=0; for folder in $(remaining); do \
	  $(long) $(built) go -C $$folder test -timeout 60m . || status=1; \
	done; exit $$status

# Follow the guides, and take a Worker project through git, wrangler and an upgrade.
soak/repository: build
	.ci/setup
	.ci/setup node
	$(long) $(built) go test -timeout 60m $(repository_tests)

soak/core: build
	$(long) $(built) go test -timeout 60m $(filter-out ./core/scenario,$(call list,./core/...))

# Check the search's verdicts and the library's fixes against random runs. SEED=n repeats them.
soak/search:
	$(long) go test -count=1 -v -timeout 120m ./core/scenario -oracle-seed $(or $(SEED),$$RANDOM) | \
	  grep --text -vE '^ *(=== |--- PASS)'

# Test the simulators, with every case of disk damage and of a failed file call.
soak/simulators:
	$(long) go test -v -p 1 -timeout 180m $(simulators)

# Test the synod command with the race detector, and then run the tests that are too heavy for it.
soak/command: command-tools
	$(long) CGO_ENABLED=1 go test -race -parallel 4 -timeout 90m ./native/synod/...
soak/heavy: command-tools
	$(long) .ci/class NoRace ./native/synod/... -timeout 50m
command-tools:
	.ci/setup
	for tool in systemd python restic promtool; do .ci/setup $$tool; done

soak/page: build
	.ci/setup
	.ci/setup firefox
	$(long) npm --prefix playground test
	$(long) $(built) go test -parallel 4 -timeout 60m ./playground/...
# With late frames, a test that reads the page too early fails here, instead of now and then in CI.
	SYNOD_LATE=100 $(built) go test -count=1 -parallel 4 -timeout 60m ./playground/tests

soak/wasm: build
	.ci/setup
	.ci/setup npm wasm/npm/deno
	$(long) $(built) go test -timeout 60m ./wasm/...

# Try other builds: other systems, the release's profile, the core in WebAssembly, and the fuzzer
# with the race detector. Other parts run the long tests of these packages.
soak/builds: systems allocations
	go build -modfile=.ci/tools.mod -o bin/tools/ github.com/tetratelabs/wazero/cmd/wazero
	PATH="$$PWD/bin/tools:$$PATH" GOWASIRUNTIME=wazero GOOS=wasip1 GOARCH=wasm \
	  go test -short -timeout 10m -exec "$$(go env GOROOT)/lib/wasm/go_wasip1_wasm_exec" \
	  ./core/paxos ./core/sim
	CGO_ENABLED=1 go test -race -timeout 30m ./native/fuzz

# Run kube-apiserver, Patroni, proxies, Lua and h2spec on a cluster.
soak/programs: bin/synod
	.ci/setup programs
	SYNOD_SOAK=1 go -C native/bench test -count=1 -v -timeout 30m ./programs

# Compare the answers of etcd and Synod to random requests. SEED=n replays a seed.
soak/differential: bin/synod
	SYNOD_SOAK=1 go -C native/bench test -count=1 -v -timeout 30m ./differential \
	  $(if $(SEED),-seed $(SEED))

# Run the tests of etcd's clients, of Kubernetes' storage and of etcd's robustness.
soak/clients: bin/synod
	.ci/goclients/run
	.ci/kubernetes/run
	.ci/setup npm .ci/etcd3
	SYNOD_COMMAND=bin/synod node --test .ci/etcd3/*.test.mjs
	SYNOD_SOAK=1 go -C .ci/robustness test -trimpath=false -mod=mod -timeout 30m .

newer_etcd = $(shell awk '/etcd.api.v3/ { print $$2 }' native/bench/node/etcd.mod)
imports := {{.ImportPath}} {{.Deps}} {{.TestImports}} {{.XTestImports}}
# The command and its package keychanges are always built with the versions in go.mod.
etcd_users = $(shell go list -f '$(imports)' ./native/... | \
	awk '/go.etcd.io.etcd/ { print $$1 }' | grep -vE '/native/(synod|internal/keychanges)')

# Test the packages that use etcd's Go modules with version 3.7 of those.
soak/etcd-modules:
	mkdir -p bin && cp go.mod bin/etcd.mod && cp go.sum bin/etcd.sum
	go get -modfile=bin/etcd.mod go.etcd.io/etcd/{api,client/pkg,client,pkg,server}/v3@$(newer_etcd)
	go test -modfile=bin/etcd.mod -mod=mod -timeout 20m $(etcd_users)

# Cause and end each fault of networks, processes and disks. ROWS='cut-*' selects some.
soak/faults: bin/synod bin/synod-previous
	.ci/setup faults
	.ci/setup promtool
	go -C native/bench run ./recovery -systems synod -rounds 1 -rows "$${ROWS:-*}" \
	  -logs ../../bin/fault-logs

# Run a cluster of the container image in Podman. This needs root.
soak/containers:
	.ci/setup podman
	SYNOD_SOAK=1 go test -v -timeout 20m ./.ci/package

# Run each simulator on new seeds.
soak/seeds: bin/synod
	bin/synod fuzz --for $(SOAK)
	bin/synod fuzz --witness --for $(SOAK)
	bin/synod fuzz --adversary --for $(SOAK)
	cd bin && ./synod fuzz --whole-node --for $(SOAK)
	.ci/class Seeded ./wasm/npm -count=1 -v -timeout 0 -simulate $(SOAK)

# Run each of Go's fuzz targets. The fuzzer sometimes reports its own deadline as a failure. A real
# failure is saved as test data, so it also fails the second command. By default, minimizing one new
# input can take a whole minute.
soak/parsers:
	grep -roE --include='*_test.go' --exclude-dir={node_modules,testdata} '^func Fuzz\w+' \
	  $(roots) | while IFS=': ' read -r file _ target; do \
	  go -C "$${file%/*}" test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(SOAK) \
	    -fuzzminimizetime 1s </dev/null || \
	    go -C "$${file%/*}" test -run "^$$target\$$" </dev/null; \
	done

# Run the tests of real nodes with random pauses in their goroutines.
soak/delays:
	go run ./.ci/delays -short -count=5 -timeout 60m ./native/wire ./native/node ./native/rsm
