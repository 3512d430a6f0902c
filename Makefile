# Synod. `make` builds it, and `make help` lists the other targets.

# The flags are part of SHELL, because make 3.81, which macOS has, ignores .SHELLFLAGS.
SHELL := /bin/bash -euo pipefail
MAKEFLAGS += --no-builtin-rules --no-print-directory
.DELETE_ON_ERROR:
.DEFAULT_GOAL := build
# Every target that `make help` lists is a command rather than a file.
.PHONY: $(shell sed -n 's/^\#\# \([a-z-]*\):.*/\1/p' Makefile)

# All builds and tests use the same flags, so that each library is compiled only once. The tests skip
# vet because `make lint` runs it, and no program here needs debug information.
export CGO_ENABLED := 0
your_goflags := $(shell go env GOFLAGS)
export GOFLAGS := $(your_goflags) -trimpath -pgo=off -vet=off -gcflags=all=-dwarf=false
# Collecting garbage less often saves a fifth of the compiler's time. The tests keep their own GOGC.
GOFLAGS += '-toolexec=env GOGC=400'
# A program that is built with -trimpath needs this to find Go's sources.
export GOROOT := $(shell go env GOROOT)
# Profile-guided optimization makes the command a few percent faster, but doubles its build time.
export PGO ?= $(if $(filter play test test-full soak soak-%,$(MAKECMDGOALS)),off,auto)
# A shell that is set up for your own cluster must not point the tests at it.
unexport $(addprefix SYNOD_,CONFIG ENDPOINT CACERT CERT KEY USER PASSWORD) \
	$(filter ETCDCTL_%,$(.VARIABLES))

# This is the clone's path for use between single quotes, which an apostrophe in it would end.
clone := $(subst ','\'',$(CURDIR))

# Unlike `go tool`, `go run` uses GOFLAGS, and so does not compile the standard library again.
tool := go run -modfile='$(clone)/.ci/tools.mod'
staticcheck := $(tool) honnef.co/go/tools/cmd/staticcheck
govulncheck := go run golang.org/x/vuln/cmd/govulncheck@v1.10.0
check_page := go run ./playground/bundle/check playground/released/page.zip
has_node := { command -v npm && node -e 'process.exit(+(parseInt(process.versions.node) < 20))'; } \
	>/dev/null 2>&1
lean := -ldflags='-s -w'
version = $(shell sed -n 's/^const Version = "\(.*\)"$$/\1/p' core/release/release.go)
# In a git checkout, the command records its commit.
stamp := -buildvcs=$(if $(shell git rev-parse HEAD 2>/dev/null),true,false)
head := $(wildcard $(shell git rev-parse --git-path logs/HEAD 2>/dev/null))
# Unlike ./..., these patterns leave out any program that you have saved in the clone's root.
packages := ./core/... ./native/... ./playground/... ./wasm/...
# No source is hidden, or has a name that make would split. An editor's copy of one may.
files_in = $(shell find $(1) -name node_modules -prune -o -type f -name '$(2)' \
	! -name '.*' ! -path '*[ :;]*' -print)
go_files = $(call files_in,$(1),*.go)
go_in = $(filter-out %_test.go,$(call go_files,$(1)))
all_in = $(call files_in,$(1),*)

roots := .ci core native playground wasm
# This lists the folders of some files as the go command names them, apart from test data.
folders_of = $(sort $(foreach folder,$(dir $(1)), \
	$(if $(findstring /testdata/,$(folder)),,./$(folder:/=))))
# This gives the patterns that match some folders and everything in them.
within = $(1) $(addsuffix /%,$(1))
# These folders hold Go modules other than the main one.
modules = $(call folders_of,$(call files_in,$(roots),go.mod))

core := go.mod go.sum $(call go_in,core) $(call files_in,core,*.synod)
page := $(call all_in,playground/src playground/lessons) $(call go_in,playground/bundle) \
	$(addprefix playground/,icon.png icon.svg index.html package.json panels.css style.css) \
	playground/tsconfig.json playground/docs/course-to-code.md playground/docs/teaching.md

### Everyday work

## build: build bin/synod, which embeds the page, and the edge worker
build: bin/synod wasm/edge/build/app.wasm

## play: run three nodes on this machine, and serve the page that shows them
play:
	@go version || { echo "Install Go first; go.mod names the version."; exit 1; }
	@echo "Building bin/synod. The first build takes about two minutes on two cores."
	@if $(check_page) 2>/dev/null; then \
	  page=released; echo "Using the released page, which is up to date."; \
	elif $(has_node); then \
	  page=built; echo "The page's sources have changed since the release, so building it too."; \
	else \
	  page=released; echo "Using the released page, which is older than its sources."; \
	  echo "To build the current one, install Node 20 or later, and npm."; \
	fi; \
	$(MAKE) --silent bin/synod embedded_page=$$page
	bin/synod play

## locks: build bin/locks, the example of a replicated lock service
locks:
	@go build $(stamp) $(lean) -o bin/locks ./native/examples/locks

## worker: serve the same lock service from three Durable Objects in workerd; PORT sets the port
# A copy of the Worker is built without our flags, and would otherwise compile everything again.
worker: GOFLAGS := $(your_goflags)
worker:
	@go version >/dev/null || { echo "Install Go first; go.mod names the version."; exit 1; }
	@$(has_node) || { echo "Install Node 20 or later, and npm, first."; exit 1; }
	@exec node native/examples/locks/worker/serve.js

## worker-project: copy the lock service and its Worker to the folder DIR, as a project of your own
## worker-upgrade: replace the copy of Synod in the project at DIR with the one in this clone
worker-project: mode :=
worker-upgrade: mode := -upgrade
# The shell reads the name from its environment, so that it may contain any character.
worker-project worker-upgrade: export PROJECT_DIR := $(value DIR)
worker-project worker-upgrade:
	@$(has_node) || { echo "Install Node 20 or later, and npm, first."; exit 1; }
	@go run ./native/examples/locks/internal/newproject $(mode) -- "$$PROJECT_DIR"

## quick: lint and test only what differs from main, or from the commit BASE
quick: playground/node_modules/.package-lock.json
	@.ci/quick

## test: install missing tools, and run the proof and the short tests
test: programs := bin/synod
test: parts := short-tests short-checks
test: quiet := --silent
test: reminder := `make test-full` adds the linters, the race detector, the previous release and the slow tests.

## test-full: like `make test`, with the linters, the race detector, the last release and slow tests
test-full: programs := build
test-full: parts := tests-with-clocks tests-without-clocks static-checks
test-full: reminder := The longest tests, including most browser tests, run only in `make soak`.

test test-full: export SKIPPED_TESTS := $(CURDIR)/bin/skipped.txt
test test-full:
	@.ci/setup
	@rm -f "$$SKIPPED_TESTS"
	@echo "== Building the page from its sources, and the command"
# With an empty cache, the two jobs below would otherwise both compile the runtime.
	@go build fmt
	@$(MAKE) $(quiet) -j2 $(programs)
	@$(MAKE) $(quiet) -j3 $(parts) 2>&1 | tee bin/test.log || \
	  { echo; echo "These failed (see bin/test.log):"; .ci/failures bin/test.log; exit 1; }
	@echo "== All checks passed"
	@if [ -s "$$SKIPPED_TESTS" ]; then \
	  echo "These tests were skipped on this machine:"; sort -u "$$SKIPPED_TESTS" | sed 's/^/  /'; \
	else echo "No test was skipped for lack of a program or a privilege."; fi
	@echo '$(reminder)'

## clean: remove build outputs, but keep the installed npm packages
clean:
	rm -rf bin wasm/edge/build wasm/witness/build

## help: print this list
help:
	@awk 'sub(/^### /, "") { printf "%s%s\n", headings++ ? "\n" : "", $$0 } \
	  sub(/^## /, "") { name = $$1; sub(/^[a-z-]+: /, ""); printf "  %-17s%s\n", name, $$0 }' Makefile

### The manual, the packages and releases

## audit: check the Go modules and npm packages for known vulnerabilities (needs the internet)
audit:
	$(govulncheck) ./...
	for lockfile in $$(git ls-files '*/package-lock.json'); do \
	  npm --prefix "$${lockfile%/*}" audit --package-lock-only --audit-level high; \
	done

## site: write the page and the manual to bin/site; see playground/docs/hosting.md for its URLs
# The shell reads the URLs from its environment, so that a quote in one cannot end the argument.
site: bin/page.zip playground/manual/node_modules/.package-lock.json
	go run ./playground/bundle -page $< -out bin/site -public-url "$${PUBLIC_URL-}" \
	  -edge-url "$${EDGE_URL-}" -source-url "$${SOURCE_URL-}" -manual-url "$${MANUAL_URL:-manual/}"
	node playground/manual/build.js bin/site

## page: rebuild the page that `go install` and `go build` embed; run this only for a release
# Every committed copy adds more than a megabyte to the history. Between releases the file is out of
# date, and `make` embeds a page that it builds from the sources instead.
page:
	rm -f bin/synod.wasm bin/library.json bin/page.zip
	$(MAKE) bin/page.zip
	cp bin/page.zip playground/released/page.zip

## picture: record the tutorial's clip, the site's preview pictures and the manual's screenshots
# One screenshot shows a measured failover, so run this on an idle machine.
picture: bin/synod
	SYNOD_SOAK=1 SYNOD_PICTURE='$(clone)/playground/page.gif' $(built) \
	  SYNOD_PREVIEW='$(clone)/playground/preview.png' SYNOD_SCREENSHOTS='$(clone)/playground/docs' \
	  SYNOD_ARTICLE_PREVIEW='$(clone)/playground/paxos.png' \
	  go test -count=1 -parallel 1 -run 'RecordingOfPlay|PreviewPicture|ItsScreenshot' ./playground/tests

## reference: regenerate every generated page, such as the lists of flags and of mistakes
reference:
	SYNOD_REFERENCE=1 go test -count=1 -run TestReferenceLists ./native/synod
	SYNOD_REFERENCE=1 go test -count=1 -run TestPitfallsPageIsUpToDate ./core/scenario/library
	SYNOD_REFERENCE=1 go test -count=1 -run TestChartShows ./.ci/repository

## page-check: fail if the sources have changed since the last `make page`; a release runs this
page-check:
	@$(check_page)

## package: build the tar.gz, .deb, container image, npm package and one-file page in bin/package
# The executables keep their symbols. Otherwise a scanner would report every vulnerability of a
# module, even in code that is not linked.
package:
	rm -rf bin/package bin/synod
	$(MAKE) bin/synod
	for processor in amd64 arm64; do \
	  GOOS=linux GOARCH=$$processor $(compile) -ldflags=-w \
	    -o bin/package/$$processor/synod ./native/synod; \
	done
	go run ./.ci/package -command bin/synod bin/package
	$(MAKE) npm
	cd bin/package && sha256sum * > SHA256SUMS

## audit-package: check the code that `make package` ships for known vulnerabilities
audit-package:
	npm --prefix playground audit --package-lock-only --omit dev --audit-level high
	program=$$(mktemp); trap 'rm -f "$$program"' EXIT; \
	for archive in bin/package/*.tar.gz; do \
	  tar -xzOf "$$archive" "$$(basename "$$archive" .tar.gz)/synod" > "$$program"; \
	  $(govulncheck) -mode binary "$$program"; \
	done

## push-image: push the image of `make package` to the address in native/kubernetes (needs skopeo)
push-image:
	skopeo copy --all oci-archive:bin/package/synod_$(version)_image.tar \
	  docker://$(shell awk '$$1 == "image:" { print $$2; exit }' native/kubernetes/synod.yaml)

## check-tag: fail unless TAG names the release in core/release
check-tag:
	@[ "$$TAG" = 'v$(version)' ] || { echo "the tag is $$TAG, but the release is $(version)"; exit 1; }

## pin: write the test data that keeps later commits compatible with the release at COMMIT
pin:
	.ci/pin "$$COMMIT"

## npm: build only the npm package, in bin/package
npm:
	rm -f bin/package/synodlab-synod-*.tgz
	go run ./wasm/npm -o bin/package

## windows: check that the command compiles for Windows
windows:
	GOOS=windows GOARCH=amd64 go build -o /dev/null ./native/synod

## systems: build the command for Windows and macOS, in bin/systems
systems: bin/overlay.json
	for system in windows-amd64 darwin-arm64 darwin-amd64; do \
	  GOOS=$${system%-*} GOARCH=$${system#*-} $(compile) -o bin/systems/$$system/ ./native/synod; \
	done

### Benchmarks

## bench: compare the speed of the core with etcd raft
bench:
	go -C native/bench run -pgo=auto ./raft

## profile: record new CPU profiles of the core, the search and a cluster, for the compiler
profile: bin/synod
	go -C native/bench run ./raft -rounds 40 -time 100ms -profile raft/default.pgo
	go -C native/bench run ./explore -rounds 8 -profile explore/default.pgo
	go -C native/bench run ./node -groups plain,kubernetes -rounds 2 -profile ../../bin/node.pgo
	go tool pprof -proto -output native/synod/default.pgo \
	  native/bench/raft/default.pgo native/bench/explore/default.pgo bin/node.pgo
	go run ./.ci/profiles native/synod/default.pgo native/bench/*/default.pgo
	$(MAKE) allocations

## allocations: test every package that counts allocations, compiled with the release's profile
# The profile decides what is inlined, and inlining can move a value to the heap.
allocations: files = $(shell grep -rl --include='*_test.go' --exclude-dir=bench AllocsPerRun \
	core native)
allocations:
	go test -pgo=native/synod/default.pgo $(addprefix ./,$(sort $(dir $(files))))

## bench-node: compare three nodes with etcd 3.7 and the last release (takes two hours)
bench-node: bin/synod bin/synod-previous
	.ci/setup faults
	go -C native/bench run ./node -baseline ../../bin/synod-previous

## bench-links: compare failover time on slow links with etcd
bench-links: bin/synod
	go -C native/bench run ./recovery -only links

## bench-recovery: compare faults, catch-up and overload with etcd 3.7 (takes 26 minutes)
bench-recovery: bin/synod bin/synod-previous
	.ci/setup faults
	go -C native/bench run ./recovery

## bench-watches: compare the cost of watches and paged lists with etcd
bench-watches:
	go -C native/bench run -pgo=auto ./watches

## bench-rsm: compare native/rsm with hashicorp/raft and dragonboat (takes seven minutes)
bench-rsm:
	go -C native/bench run ./rsm

## bench-explore: compare the exhaustive search with Spin, which it installs
bench-explore:
	.ci/setup spin
	go -C native/bench run -pgo=auto ./explore

## bench-page: judge the page by its CPU time, and measure its memory; PLAY sets the duration
PLAY ?= 10m
bench-page: bin/page.zip
	SYNOD_PAGE='$(clone)/bin/page.zip' SYNOD_PLAY=$(PLAY) \
	  go test -timeout 30m -run '^$$' -bench Page -benchtime 1x ./playground/tests

## bench-edge: measure the edge worker's size, and its CPU time and memory per request
bench-edge: wasm/edge/build/app.wasm
	$(built) go test -run '^$$' -bench Worker -benchtime 1x ./wasm/edge

## bench-npm: measure the npm package's size, CPU time and memory, and compare it with the last release
bench-npm:
	go test -run '^$$' -bench . -benchtime 1x -timeout 30m ./wasm/npm

### The proof and the long tests

## prove: check the proof of the protocol with z3, which it installs
prove:
	.ci/setup z3
	go run ./.ci/prove

## model: regenerate the Go code with which the simulators check their runs against the model
model:
	go run ./.ci/prove -generate

## mutants: break each rule of the core in turn, and fail if the tests do not notice
mutants:
	go run ./.ci/mutants

## mutants-sim: like `make mutants`, but only the simulators may notice
mutants-sim:
	go run ./.ci/mutants -simulators

## firefox: run the page's smoke tests in Firefox, which it installs
firefox: bin/page.zip
	.ci/setup firefox
	SYNOD_SOAK=1 $(built) go test -count=1 -run InFirefox ./playground/tests

## worker-journey: create, clone, serve, test and upgrade a Worker project, and try wrangler on it
worker-journey:
	.ci/setup node
	$(long) go test -count=1 -v -timeout 30m -run WorkerProject ./.ci/repository

## programs: install kube-apiserver, Patroni, proxies, Lua and h2spec, and run them on a cluster
programs: bin/synod
	.ci/setup programs
	SYNOD_SOAK=1 go -C native/bench test -count=1 -v -timeout 30m ./programs

## differential: compare the answers of etcd and Synod to random requests; SEED=n replays a seed
differential: bin/synod
	SYNOD_SOAK=1 go -C native/bench test -count=1 -v -timeout 30m ./differential \
	  $(if $(SEED),-seed $(SEED))

## etcd-modules: test the packages that use etcd's Go modules with version 3.7 of those
etcd-modules: newer = $(shell awk '/etcd.api.v3/ { print $$2 }' native/bench/node/etcd.mod)
# Only the command imports these, and it is always built with the versions in go.mod.
etcd-modules: of_the_command := /native/(synod|internal/revert)
etcd-modules: imports := {{.ImportPath}} {{.Deps}} {{.TestImports}} {{.XTestImports}}
etcd-modules: users = $(shell go list -f '$(imports)' ./native/... | \
	awk '/go.etcd.io.etcd/ { print $$1 }' | grep -vE '$(of_the_command)')
etcd-modules:
	mkdir -p bin && cp go.mod bin/etcd.mod && cp go.sum bin/etcd.sum
	go get -modfile=bin/etcd.mod go.etcd.io/etcd/{api,client/pkg,client,pkg,server}/v3@$(newer)
	go test -modfile=bin/etcd.mod -mod=mod -timeout 20m $(users)

## soak: run the long tests: `make mutants mutants-sim` and the targets below (needs 4 GB)
soak: mutants mutants-sim soak-tests soak-clients soak-faults soak-containers soak-seeds \
  soak-search soak-parsers soak-delays

## soak-tests: run all tests including the slow ones, in the eight parts below
# The parts run one at a time, because many tests have real timers. A failure stops only its part.
soak-tests:
	$(MAKE) -j1 --keep-going soak-packages soak-core soak-simulators soak-command soak-heavy \
	  soak-page soak-wasm soak-builds

# With CI set, a test that lacks a program or a privilege fails instead of being skipped.
long := CI=true SYNOD_SOAK=1

# The example is left to soak-packages, where it runs as many seeds as a user's test would.
simulators = $(filter-out %/locks,$(simulated:github.com/synodlab/synod/%=./%))
# A package with tests runs in soak-packages, unless it is excluded here. The first ones need their
# own flags or tools, and have a part below.
tested_elsewhere = $(call within,./core ./native/synod ./playground ./wasm) $(simulators)
# These need other people's programs, and run in soak-clients.
tested_elsewhere += $(call within,$(foreign) ./native/bench/differential ./native/bench/programs)
# This one needs Podman, and runs in soak-containers.
tested_elsewhere += ./.ci/package
remaining = $(filter-out $(tested_elsewhere),$(call folders_of,$(call files_in,$(roots),*_test.go)))

# With -p 1, a package that has real timers never runs beside one that keeps the cores busy.
test_in_turn := test -p 1 -timeout 60m
remaining_in = $(patsubst $(1)%,.%,$(filter $(call within,$(1)),$(remaining)))
# The empty line ends the command of one module.
define test_module
$(if $(call remaining_in,$(1)),$(long) go -C $(1) $(test_in_turn) $(call remaining_in,$(1)))

endef

## soak-packages: test every package, of any module, that no other part of the soak tests
soak-packages: build
	.ci/setup
	.ci/setup node
	.ci/setup mkfs
	$(long) $(built) go $(test_in_turn) $(filter-out $(call within,$(modules)),$(remaining))
	$(foreach module,$(modules),$(call test_module,$(module)))

## soak-core: test the packages of core, apart from the tests of `make soak-search`
soak-core: build
	$(long) $(built) go test -timeout 60m -skip '$(oracle_tests)' ./core/...

## soak-simulators: test the simulators, with every case of disk damage and of a failed file call
soak-simulators:
	$(long) go test -v -p 1 -timeout 180m $(simulators)

# These tests would take ten times as long with the race detector, miss their clients' deadlines, or
# measure the detector's memory.
heavy := OneMillion|BesideAHeavyClient|BurstOfSmallPuts|Alerts|WhicheverCallFails|RaisedSizeLimits
heavy := $(heavy)|BurstOfLargeRequests|TooFarBehindTheWitness|TakesLittleMemory

## soak-command: test the synod command with the race detector, apart from its heavy tests
soak-command: command-tools
	$(long) CGO_ENABLED=1 go test -race -parallel 4 -timeout 90m -skip '$(heavy)' ./native/synod/...

## soak-heavy: run the heavy tests of the synod command, without the race detector
soak-heavy: command-tools
	$(long) go test -timeout 50m -run '$(heavy)' ./native/synod/...

.PHONY: command-tools
command-tools:
	.ci/setup
	.ci/setup systemd
	.ci/setup python
	.ci/setup restic
	.ci/setup promtool

## soak-page: run all tests of the page, also in Firefox
soak-page: build
	.ci/setup
	.ci/setup firefox
	$(long) npm --prefix playground test
	$(long) $(built) go test -parallel 4 -timeout 60m ./playground/...

## soak-wasm: run all tests of the WebAssembly programs and the npm package, also in Deno
soak-wasm: build
	.ci/setup
	.ci/setup npm wasm/npm/deno
	$(long) $(built) go test -timeout 60m ./wasm/...

## soak-builds: run `make systems wasm-core allocations`, and test the fuzzer for races
# The parts above run the long tests of these packages, so this one leaves them out.
soak-builds: systems wasm-core allocations
	CGO_ENABLED=1 go test -race -timeout 30m ./native/fuzz

## soak-clients: run `make programs differential etcd-modules`, and the tests of etcd and its users
soak-clients: programs differential etcd-modules
	.ci/goclients/run
	.ci/kubernetes/run
	.ci/setup npm .ci/etcd3
	SYNOD_COMMAND=bin/synod node --test .ci/etcd3/*.test.mjs
	SYNOD_SOAK=1 go -C .ci/robustness test -trimpath=false -mod=mod -timeout 30m .

## soak-faults: cause and end each fault of networks, processes and disks; ROWS='cut-*' selects some
soak-faults: bin/synod bin/synod-previous
	.ci/setup faults
	.ci/setup promtool
	go -C native/bench run ./recovery -systems synod -rounds 1 -rows "$${ROWS:-*}" \
	  -logs ../../bin/fault-logs

## soak-containers: run a cluster of the container image in Podman, which it installs (needs root)
soak-containers:
	.ci/setup podman
	SYNOD_SOAK=1 go test -v -timeout 20m ./.ci/package

## soak-seeds: run each simulator on new seeds, for the duration SOAK (1m)
SOAK ?= 1m
soak-seeds: bin/synod
	bin/synod fuzz --for $(SOAK)
	bin/synod fuzz --witness --for $(SOAK)
	bin/synod fuzz --adversary --for $(SOAK)
	cd bin && ./synod fuzz --whole-node --for $(SOAK)
	go test -count=1 -v -timeout 0 -run 'Simulated(Groups|Objects)' ./wasm/npm -simulate $(SOAK)

## soak-search: check the search's verdicts and the library's fixes against random runs
oracle_tests := OracleRefutes|LibraryFixesHold
soak-search:
	SYNOD_SOAK=1 go test -count=1 -v -timeout 60m -run '$(oracle_tests)' ./core/scenario \
	  -oracle-seed $(or $(SEED),$$RANDOM) | grep -vE '^ *(=== |--- PASS)'

## soak-delays: run the tests of real nodes with random pauses in their goroutines
soak-delays:
	go run ./.ci/delays -short -count=5 -timeout 60m ./native/wire ./native/node ./native/rsm

## soak-parsers: run each of Go's fuzz targets, for the duration SOAK (1m)
# Go's fuzzer sometimes reports its own deadline as a failure. A real failure is saved as test data,
# so it also fails the second command. By default, minimizing one new input can take a whole minute.
soak-parsers:
	grep -roE --include='*_test.go' --exclude-dir={node_modules,testdata} '^func Fuzz\w+' \
	  $(roots) | while IFS=': ' read -r file _ target; do \
	  go -C "$${file%/*}" test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(SOAK) \
	    -fuzzminimizetime 1s </dev/null || \
	    go -C "$${file%/*}" test -run "^$$target\$$" </dev/null; \
	done

# The program for the browser tab. It records no commit, so that equal sources give equal bytes.
bin/synod.wasm: $(core) $(call all_in,wasm/synod) $(call go_in,playground/lessons)
	@mkdir -p bin
	GOFLAGS="$$(go env GOFLAGS) -buildvcs=false" go run ./wasm/synod/pack -o $@

# The page loads the scenario library from this file.
bin/library.json: $(core) $(call go_in,native/synod)
	@mkdir -p bin
	go run ./native/synod library --json > $@

bin/page.zip: bin/synod.wasm bin/library.json playground/node_modules/.package-lock.json $(page)
	go run ./playground/bundle -wasm bin/synod.wasm -library bin/library.json \
	  -packed bin/packed -archive $@

# With this overlay, a build embeds the page of the current sources instead of the released page.
bin/overlay.json: bin/page.zip
	echo '{"Replace": {"playground/released/page.zip": "$<"}}' > $@

# `make play` sets this to "released" if it need not build the page, or cannot.
embedded_page := built
overlay := $(if $(filter built,$(embedded_page)),bin/overlay.json)
variant := bin/variant-$(PGO)-$(embedded_page)

# Without cgo the command is statically linked, so it runs wherever you copy it.
compile := go build -pgo=$(PGO) $(stamp) $(lean) $(addprefix -overlay=,$(overlay))

bin/synod: $(core) $(call go_in,native playground) native/synod/default.pgo \
		native/synod/licenses.txt $(call all_in,native/synod/internal/setup/templates) \
		$(or $(overlay),playground/released/page.zip) $(variant) $(head)
	$(compile) -o $@ ./native/synod

# The latest pinned release, built from the git history.
bin/synod-previous: .ci/testenv/releases.txt
	mkdir -p bin; source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; \
	  git archive "$$(awk 'END { print $$2 }' $<)" | tar -x -C "$$source"; \
	  go -C "$$source" build -buildvcs=false $(lean) -o '$(clone)/$@' ./native/synod

# This file's name records PGO and the choice of page, so that changing them rebuilds the command.
$(variant):
	@mkdir -p bin && rm -f bin/variant-* && touch $@

wasm/edge/build/app.wasm: $(core) $(call go_in,wasm/edge) wasm/edge/welcome.txt \
		$(call all_in,wasm/edge/src playground/lessons playground/links wasm/internal) \
		wasm/edge/node_modules/.package-lock.json
	go -C wasm/edge run ./pack -o build

%/node_modules/.package-lock.json: %/package-lock.json
	.ci/setup npm $*

wasm/witness/build/witness.wasm: $(core) $(call go_in,wasm/witness)
	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared $(lean) -o $@ ./wasm/witness

# These variables pass the outputs of `make build` to tests that would otherwise build their own.
built := SYNOD_COMMAND='$(clone)/bin/synod' SYNOD_EDGE='$(clone)/wasm/edge/build' \
	SYNOD_PAGE='$(clone)/bin/page.zip' SYNOD_WASM='$(clone)/bin/synod.wasm'

### Parts of `make test` and `make test-full`

# These check the imports, the manual and the compatibility of the whole repository.
repository_tests := ./.ci/repository
# These compile only with other projects' modules, which soak-clients downloads.
foreign := ./.ci/goclients ./.ci/kubernetes ./.ci/robustness
# The pattern ./... does not match these packages, because their folder begins with a dot.
ci_tools = $(filter-out $(repository_tests) $(call within,$(foreign) $(modules)), \
	$(call folders_of,$(call go_files,.ci)))

# The tests of these packages run simulations in one thread, where the race detector finds nothing.
simulated := $(addprefix github.com/synodlab/synod/native/, \
	fuzz internal/sim/storesim internal/sim rsm/rsmtest examples/locks/internal/locks)

## lint: check the formatting and the types, and run go vet, staticcheck, revive and Biome
lint: playground/node_modules/.package-lock.json wasm/edge/node_modules/.package-lock.json
	@unformatted=$$(gofmt -l $(call go_files,$(roots))); \
	  [ -z "$$unformatted" ] || { echo "gofmt these: $$unformatted"; exit 1; }
	go vet $(packages) $(ci_tools) $(repository_tests)
	$(staticcheck) $(packages) $(repository_tests)
	$(tool) github.com/mgechev/revive -config .ci/revive.toml -formatter unix \
	  $(addsuffix /...,./core ./native ./playground ./wasm $(patsubst %/,%,$(wildcard .ci/*/)))
	npm --prefix playground run --silent check
	npm --prefix wasm/edge run --silent check
	PATH="$$PWD/playground/node_modules/.bin:$$PATH"; for dir in wasm/npm wasm/witness; do \
	  (cd $$dir && tsc && biome check --error-on-warnings); \
	done
	cd native/examples/locks && ../../../playground/node_modules/.bin/biome check --error-on-warnings
	go run ./.ci/mutants -check
	@echo "== The linters passed"

## check: run `make lint`, lint the WebAssembly builds and the benchmarks, and test the CI tools
# `make lint` leaves these out, because they compile or analyze many libraries once more.
check: lint
	GOOS=js GOARCH=wasm go vet ./wasm/edge ./wasm/durable
	GOOS=wasip1 GOARCH=wasm go vet -tags npm ./wasm/synod ./wasm/witness ./wasm/internal/... \
	  ./wasm/npm/replica ./wasm/durable
	go -C native/bench vet ./...
	cd native/bench && $(staticcheck) ./...
	go test $(ci_tools)

# `make test` runs these two groups at once. The proof has a low priority, so that it does not
# starve the tests that use real timers.
.PHONY: short-tests short-checks proof-if-possible
# Most tests of these packages start a cluster, a browser or a Worker. `make test-full` runs them.
short-tests: slow_packages := native/node|playground/tests|wasm/npm
short-tests:
	@echo "== Testing the Go packages, while the proof runs in the background"
	$(built) GOGC=400 RSMTEST_SEEDS=2 go test -short -parallel 8 \
	  $$(go list $(repository_tests) $(packages) | grep -vE '/($(slow_packages))$$') | \
	  grep --text --line-buffered -vF '[no test files]'
	go test -short -run 'Lease|Renewal|WatchEvents|EveryOp' -skip 'Survive|Rival|KnowsHowLong' ./native/node
	@echo "== Testing in a browser and in a Worker"
# The tests of the command and of package rsm have run real clusters. These tests try the other uses
# from end to end: learning and searching in a browser, sharing a run, and embedding in a Worker.
	$(built) go test -run 'HomePageRuns|PuzzleIsSolved|NewUserFinds|SavedPageOpens' ./playground/tests
	$(built) go test -run PackageWorksInWorkerd ./wasm/npm
short-checks:
	npm --prefix playground run --silent patterns
	nice -n 19 $(MAKE) proof-if-possible
proof-if-possible:
	if command -v z3 >/dev/null; then $(MAKE) prove; \
	else echo 'make prove: z3 is not installed' >> "$${SKIPPED_TESTS:-/dev/stderr}"; fi

# `make test-full` runs these three groups at once. The first mostly waits for timers, frames and
# processes. The second only computes, so it runs at a low priority and takes the idle CPU time.
# The third has the lowest priority, and takes whatever time is still left. On a slow machine, those
# two may hardly run until the first has ended, so they must have no deadline shorter than that.
.PHONY: tests-with-clocks tests-without-clocks static-checks clockless core-tests repository-tests
clockless: tests-without-clocks static-checks # an alias
tests-with-clocks:
	for part in page-tests race command-tests wasm-hosts repository-tests; do $(MAKE) $$part; done
tests-without-clocks:
	for part in core-tests simulation; do GOGC=400 nice $(MAKE) $$part; done
static-checks:
	GOGC=400 nice -n 19 $(MAKE) check proof-if-possible

## unit: run the tests of core, and those of the repository as a whole
unit: core-tests repository-tests
core-tests: build
	$(built) go test -timeout 60m ./core/...
# These include the guides, which run real servers.
repository-tests: build
	$(built) go test -timeout 20m $(repository_tests)

## race: run the tests of the node and its parts with the race detector
race: concurrent = $(filter-out $(simulated),$(shell go list ./native/... | grep -v /native/synod))
# These tests only work through the bytes of files, which takes minutes under the race detector.
race: bytewise := TornAtAnyByte|AnyChangedByte|AmongFalseFrames|PowerFailure
race: bytewise := $(bytewise)|OfAnOlderDataDirectory|OfflineCheckReadsDataDirectories
race:
	CGO_ENABLED=1 go test -race -timeout 20m -skip '$(bytewise)' $(concurrent)
	go test -timeout 10m -run '$(bytewise)' ./native/disk ./native/node
	go test -run Allocat ./native/etcd

## command-tests: test the synod command, with real processes and nodes of the previous release
command-tests:
	go test -parallel 4 -timeout 20m ./native/synod/...

## simulation: run fixed seeds of the simulators, and check how much of the code they reach
# Packages backup and examine are mostly tools for stopped nodes, and have tests of their own.
simulation: engine = $(shell go list ./native/internal/engine/... | \
	grep -vE '/(backup|examine)$$' | paste -sd, -)
simulation: whole = %/storesim %/sim %/rsmtest
simulation:
	RSMTEST_SEEDS=5 go test -timeout 60m $(filter-out $(whole),$(simulated))
	go run ./.ci/coverage
	@mkdir -p bin
	go test -timeout 60m -coverpkg=$(engine) -coverprofile=bin/engine.cover \
	  $(filter $(whole),$(simulated)) | sed 's/.coverage: .*//'
	go tool cover -func=bin/engine.cover | awk 'END { \
	  print "the simulators reach " $$3 " of native/internal/engine, and must reach 85%"; \
	  exit $$3 + 0 < 85 }'

## wasm-tests: run `make wasm-core` and `make wasm-hosts`
wasm-tests: wasm-core wasm-hosts

## wasm-core: run the short tests of core/paxos and core/sim compiled to WebAssembly
wasm-core:
	go build -modfile=.ci/tools.mod -o bin/tools/ github.com/tetratelabs/wazero/cmd/wazero
	PATH="$$PWD/bin/tools:$$PATH" GOWASIRUNTIME=wazero GOOS=wasip1 GOARCH=wasm \
	  go test -short -timeout 10m -exec "$$(go env GOROOT)/lib/wasm/go_wasip1_wasm_exec" \
	  ./core/paxos ./core/sim

## wasm-hosts: test the tab's program, the edge worker, the witness and the npm package
wasm-hosts: build
	$(built) go test -timeout 20m ./wasm/...

## page-tests: run the page's unit tests and quick browser tests; SYNOD_SOAK=1 runs them all
# A browser test mostly waits for frames, so more tabs are open at once than there are cores.
page-tests: build
	npm --prefix playground test
	$(built) go test -parallel 4 -timeout 60m ./playground/...
