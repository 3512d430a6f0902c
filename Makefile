# Synod. `make` builds it, and `make help` lists the other targets.

# The flags are part of SHELL, because make 3.81, which macOS has, ignores .SHELLFLAGS.
SHELL := /bin/bash -euo pipefail
MAKEFLAGS += --no-builtin-rules --no-print-directory
.DELETE_ON_ERROR:
.DEFAULT_GOAL := build
included := .ci/soak.mk .ci/bench.mk
# These targets are commands rather than files.
commands := $(shell sed -nE 's,^([a-z -]+|(soak|bench)/[^:]+):[^=]*$$,\1,p' Makefile $(included))
.PHONY: $(commands)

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
export PGO ?= $(if $(filter play test test-full soak,$(MAKECMDGOALS)),off,auto)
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
# This lists the packages that match some patterns, again as folders.
list = $(patsubst github.com/synodlab/synod/%,./%,$(shell go list -find $(1)))
# These folders hold Go modules other than the main one.
modules = $(call folders_of,$(call files_in,$(roots),go.mod))
# These check the imports, the manual and the compatibility of the whole repository.
repository_tests := ./.ci/repository
# These compile only with other projects' modules, which soak/clients downloads.
foreign := ./.ci/goclients ./.ci/kubernetes ./.ci/robustness
# The pattern ./... does not match these packages, because their folder begins with a dot.
ci_tools = $(filter-out $(repository_tests) $(call within,$(foreign) $(modules)), \
	$(call folders_of,$(call go_files,.ci)))

# The tests of these packages run simulations in one thread, where the race detector finds nothing.
simulated := ./native/fuzz ./native/internal/sim/storesim ./native/internal/sim \
	./native/rsm/rsmtest ./native/examples/locks/internal/locks

core := go.mod go.sum $(call go_in,core) $(call files_in,core,*.synod)
page := $(call all_in,playground/src playground/lessons) $(call go_in,playground/bundle) \
	$(addprefix playground/,icon.png icon.svg index.html package.json panels.css style.css) \
	playground/tsconfig.json playground/docs/course-to-code.md playground/docs/teaching.md

# These variables pass the outputs of `make build` to tests that would otherwise build their own.
built := SYNOD_COMMAND='$(clone)/bin/synod' SYNOD_EDGE='$(clone)/wasm/edge/build' \
	SYNOD_PAGE='$(clone)/bin/page.zip' SYNOD_WASM='$(clone)/bin/synod.wasm'

### Everyday work. `make help` prints the comments that begin with exactly two hashes.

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

## worker: serve that service from three Durable Objects in workerd; PORT sets the port
# A copy of the Worker is built without our flags, and would otherwise compile everything again.
worker: GOFLAGS := $(your_goflags)
# Trying the example sends nothing to Cloudflare. Wrangler's banner would check for updates.
worker: export WRANGLER_SEND_METRICS := false
worker: export WRANGLER_SEND_ERROR_REPORTS := false
worker: export WRANGLER_HIDE_BANNER := true
worker: export CLOUDFLARE_CF_FETCH_ENABLED := false
# This is the last wrangler that runs on Node 20. It ignores code_update_strategy, so it must never
# deploy, and projects get the one in package.json.
worker: wrangler := wrangler@4.86.0
worker:
	@go version >/dev/null || { echo "Install Go first; go.mod names the version."; exit 1; }
	@$(has_node) || { echo "Install Node 20 or later, and npm, first."; exit 1; }
	@echo "Building the Worker. The first time, this takes about two minutes on two cores."
	@cd native/examples/locks/worker && \
	  exec npx --yes --ignore-scripts --package $(wrangler) --call 'exec sh local/start.sh'

## worker-project: copy that service and its Worker to the folder DIR, as a project of your own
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

## test: install missing tools, and run the proof and the short tests
test: programs := bin/synod
test: parts := short-tests short-checks
test: quiet := --silent
test: reminder := `make test-full` adds the linters, the race detector, the previous release and the slow tests.

## test-full: also run the linters, the race detector, the last release and the slow tests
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

## soak: run the long tests, which need 4 GB; PART='core page' runs only some parts:
## bench: compare the core with etcd raft; WHAT=node selects another benchmark:
PART :=
WHAT :=
soak: chosen = $(or $(PART),$(call choices,soak))
bench: chosen = $(or $(WHAT),raft)
choices = $(patsubst $(1)/%,%,$(filter $(1)/%,$(commands)))
unknown = $(filter-out $(call choices,$@),$(chosen))
# The parts run one at a time, because many have real timers. A failure stops only its own part.
soak bench:
	$(if $(unknown),$(error make $@ has no "$(unknown)". Choose from: $(call choices,$@)))
	@failed=; for name in $(chosen); do \
	  echo "== $@: $$name"; $(MAKE) $@/$$name || failed="$$failed $$name"; \
	done; \
	[ -z "$$failed" ] || { echo "== These parts of make $@ failed:$$failed"; exit 1; }

## prove: check the proof of the protocol with z3, which it installs
prove:
	.ci/setup z3
	go run ./.ci/prove

# Regenerate the Go code with which the simulators check their runs against the model.
model:
	go run ./.ci/prove -generate

## clean: remove build outputs, but keep the installed npm packages
clean:
	rm -rf bin wasm/edge/build wasm/witness/build

help:
	@sed -n 's/^## //p' Makefile | while read -r name text; do \
	  printf '%-16s%s\n' "$${name%:}" "$$text"; \
	  case $$name in soak:) echo $(call choices,soak);; bench:) echo $(call choices,bench);; esac | \
	    fold -sw 78 | sed 's/^/                  /'; \
	done
	@echo "See .ci/soak.mk and .ci/bench.mk for those parts, and the Makefile for CI and releases."

### The manual, the packages and releases

# Check the Go modules and npm packages for known vulnerabilities (needs the internet).
audit:
	$(govulncheck) ./...
	for lockfile in $$(git ls-files '*/package-lock.json'); do \
	  npm --prefix "$${lockfile%/*}" audit --package-lock-only --audit-level high; \
	done

## site: write the page and the manual to bin/site; see playground/docs/hosting.md
# The shell reads the URLs from its environment, so that a quote in one cannot end the argument.
site: bin/page.zip playground/manual/node_modules/.package-lock.json
	go run ./playground/bundle -page $< -out bin/site -public-url "$${PUBLIC_URL-}" \
	  -edge-url "$${EDGE_URL-}" -source-url "$${SOURCE_URL-}" -manual-url "$${MANUAL_URL:-manual/}"
	node playground/manual/build.js bin/site

# Rebuild the page that `go install` and `go build` embed; run this only for a release.
# Every committed copy adds more than a megabyte to the history. Between releases the file is out of
# date, and `make` embeds a page that it builds from the sources instead.
page:
	rm -f bin/synod.wasm bin/library.json bin/page.zip
	$(MAKE) bin/page.zip
	cp bin/page.zip playground/released/page.zip

# Record the tutorial's clip, the site's preview pictures and the manual's screenshots.
# One screenshot shows a measured failover, so run this on an idle machine.
picture: bin/synod
	SYNOD_SOAK=1 SYNOD_PICTURE='$(clone)/playground/page.gif' $(built) \
	  SYNOD_PREVIEW='$(clone)/playground/preview.png' SYNOD_SCREENSHOTS='$(clone)/playground/docs' \
	  SYNOD_ARTICLE_PREVIEW='$(clone)/playground/paxos.png' \
	  .ci/class Generator ./playground/tests -count=1 -parallel 1

## reference: regenerate every generated page, such as the lists of flags and of mistakes
reference:
	SYNOD_REFERENCE=1 .ci/class Generator ./core/... ./native/... $(repository_tests) -count=1

# Fail if the sources have changed since the last `make page`; a release runs this.
page-check:
	@$(check_page)

## package: build the tar.gz, .deb, image, npm package and one-file page in bin/package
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

# Check the code that `make package` ships for known vulnerabilities.
audit-package:
	npm --prefix playground audit --package-lock-only --omit dev --audit-level high
	program=$$(mktemp); trap 'rm -f "$$program"' EXIT; \
	for archive in bin/package/*.tar.gz; do \
	  tar -xzOf "$$archive" "$$(basename "$$archive" .tar.gz)/synod" > "$$program"; \
	  $(govulncheck) -mode binary "$$program"; \
	done

# Push the image of `make package` to the address in native/kubernetes (needs skopeo).
push-image:
	skopeo copy --all oci-archive:bin/package/synod_$(version)_image.tar \
	  docker://$(shell awk '$$1 == "image:" { print $$2; exit }' native/kubernetes/synod.yaml)

# Fail unless TAG names the release in core/release.
check-tag:
	@[ "$$TAG" = 'v$(version)' ] || { echo "the tag is $$TAG, but the release is $(version)"; exit 1; }

# Write the test data that keeps later commits compatible with the release at COMMIT.
pin:
	.ci/pin "$$COMMIT"

## npm: build only the npm package, in bin/package
npm: wasm/npm/sqlite/node_modules/.package-lock.json
	rm -f bin/package/synodlab-synod-*.tgz
	go run ./wasm/npm -o bin/package

# Build the command for Windows and macOS, in bin/systems.
systems: bin/overlay.json
	for system in windows-amd64 darwin-arm64 darwin-amd64; do \
	  GOOS=$${system%-*} GOARCH=$${system#*-} $(compile) -o bin/systems/$$system/ ./native/synod; \
	done

# Record new CPU profiles of the core, the search and a cluster, for the compiler.
profile: bin/synod
	go -C native/bench run ./raft -rounds 40 -time 100ms -profile raft/default.pgo
	go -C native/bench run ./explore -rounds 8 -profile explore/default.pgo
	go -C native/bench run ./node -groups plain,kubernetes -rounds 2 -profile ../../bin/node.pgo
	go tool pprof -proto -output native/synod/default.pgo \
	  native/bench/raft/default.pgo native/bench/explore/default.pgo bin/node.pgo
	go run ./.ci/profiles native/synod/default.pgo native/bench/*/default.pgo
	$(MAKE) allocations

# Test every package that counts allocations, compiled with the release's profile.
# The profile decides what is inlined, and inlining can move a value to the heap.
allocations: files = $(shell grep -rl --include='*_test.go' --exclude-dir=bench AllocsPerRun \
	core native)
allocations:
	go test -pgo=native/synod/default.pgo $(addprefix ./,$(sort $(dir $(files))))

### Files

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
		native/synod/internal/app/licenses.txt $(call all_in,native/synod/internal/setup/templates) \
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

### Parts of `make test` and `make test-full`

# `make lint` leaves out these checks, because they compile or analyze many libraries once more.
check: lint
	GOOS=js GOARCH=wasm go vet ./wasm/edge ./wasm/durable
	GOOS=wasip1 GOARCH=wasm go vet -tags npm ./wasm/synod ./wasm/witness ./wasm/internal/... \
	  ./wasm/npm/replica ./wasm/durable
	go -C native/bench vet ./...
	cd native/bench && $(staticcheck) ./...
	go test $(ci_tools)

# Most tests of these packages start a cluster, a browser or a Worker, so `make test` runs only
# those that call testenv.Smoke.
slow := ./native/node ./playground/tests ./wasm/npm

# `make test` runs these two groups at once. The proof has a low priority, so that it does not
# starve the tests that use real timers.
short-tests:
	@echo "== Testing the Go packages, while the proof runs in the background"
	$(built) GOGC=400 RSMTEST_SEEDS=2 go test -short -parallel 8 \
	  $(filter-out $(slow),$(call list,$(repository_tests) $(packages))) | \
	  grep --text --line-buffered -vF '[no test files]'
	@echo "== Running the smoke tests of the node, in a browser and in a Worker"
	for package in $(slow); do $(built) .ci/class Smoke $$package; done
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
tests-with-clocks:
	for part in page-tests race command-tests wasm-hosts repository-tests; do $(MAKE) $$part; done
tests-without-clocks:
	for part in core-tests simulation; do GOGC=400 nice $(MAKE) $$part; done
static-checks:
	GOGC=400 nice -n 19 $(MAKE) check proof-if-possible

core-tests: build
	$(built) go test -timeout 60m ./core/...
# These include the guides, which run real servers.
repository-tests: build
	$(built) go test -timeout 20m $(repository_tests)

race: concurrent = $(filter-out $(simulated) ./native/synod%,$(call list,./native/...))
race:
	CGO_ENABLED=1 go test -race -timeout 20m $(concurrent)
	.ci/class NoRace $(concurrent)

command-tests:
	go test -parallel 4 -timeout 20m ./native/synod/...

# Run fixed seeds of the simulators, and check how much of the code they reach.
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

wasm-hosts: build
	$(built) go test -timeout 40m ./wasm/...

# A browser test mostly waits for frames, so more tabs are open at once than there are cores.
page-tests: build
	npm --prefix playground test
	$(built) go test -parallel 4 -timeout 60m ./playground/...

include $(included)
