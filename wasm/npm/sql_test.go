package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/evanw/esbuild/pkg/api"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// groupsPerWorker is the number of seeds that run at the same time.
const groupsPerWorker = 4

// sqlComparison mirrors the interface Report in tests/sql-differential/worker.ts.
type sqlComparison struct {
	Compared, Errors, Undone int
	Difference               string
}

// newSQLWorker runs tests/NAME.ts in workerd.
func newSQLWorker(t testing.TB, name string, v8Flags ...string) *durableHost {
	dir := newProject(t)
	script := filepath.Join(dir, "worker.js")
	bundleTests(t, packageName, api.BuildOptions{
		EntryPoints: []string{"tests/" + name + ".ts"}, Outfile: script})
	d := newDurableHost(t, script, "OBJECTS", v8Flags...)
	d.timeout = 5 * time.Minute
	return d
}

func TestRandomSQLBehavesAlikePlainAndReplicated(t *testing.T) {
	t.Parallel()
	d := newSQLWorker(t, "sql-differential/worker")
	seeds := 2 * groupsPerWorker
	if soak {
		seeds = 500
	}

	var total sqlComparison
	for first := 1; first <= seeds && !t.Failed(); first += groupsPerWorker {
		for _, phase := range []string{"calls", "import", "export"} {
			for _, c := range compareSQL(d, phase, first) {
				total.Compared += c.Compared
				total.Errors += c.Errors
				total.Undone += c.Undone
			}
			d.kill()
			d.start()
		}
	}

	t.Logf("%d seeds: %d steps were compared, of which %d failed alike; %d calls were undone",
		seeds, total.Compared, total.Errors, total.Undone)
	require.Greater(t, total.Compared-total.Errors, 150*seeds)
	require.Positive(t, total.Errors)
	require.Positive(t, total.Undone)
}

// compareSQL runs several seeds at the same time, so that their groups share SQLite's heap.
func compareSQL(d *durableHost, phase string, first int) []sqlComparison {
	results := make([]sqlComparison, groupsPerWorker)
	var seeds sync.WaitGroup
	for i := range results {
		seeds.Go(func() {
			var err error
			results[i], err = call[sqlComparison](d, fmt.Sprintf("/%s/%d", phase, first+i), "")
			assert.NoError(d.t, err)
			if difference := results[i].Difference; difference != "" {
				d.t.Errorf("seed %d, %s: %s", first+i, phase, difference)
			}
		})
	}
	seeds.Wait()
	return results
}

func TestSQLHasTheRulesAndLimitsOfWorkerd(t *testing.T) {
	t.Parallel()
	require.Greater(t, compareFixedSQL(t, "/edges"), 900)
}

func TestUnusualTablesMoveInAndOut(t *testing.T) {
	t.Parallel()
	require.Greater(t, compareFixedSQL(t, "/moves"), 10)
}

// compareFixedSQL returns the number of steps that were compared.
func compareFixedSQL(t *testing.T, path string) int {
	result, err := call[sqlComparison](newSQLWorker(t, "sql-differential/worker"), path, "")
	require.NoError(t, err)
	if result.Difference != "" {
		t.Fatal(result.Difference)
	}
	return result.Compared
}

func TestSQLIsReplicatedOnSimulatedDurableObjects(t *testing.T) {
	t.Parallel()
	runFolder(t, "tests/sql")
}

func TestSimulatedDatabasesAreLinearizable(t *testing.T) {
	testenv.Seeded(t)
	t.Parallel()
	t.Log(runScript(t, newProject(t), "object-simulation", append(simulationArgs(), "--sql")...))
}

func TestDrizzleAndKyselyWorkUnchanged(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	for _, library := range []string{"drizzle-orm", "kysely", "kysely-do"} {
		installed, err := filepath.Abs("sqlite/node_modules/" + library)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(installed, filepath.Join(dir, "node_modules", library)))
	}
	write(t, dir, "worker.js", string(testenv.ReadFile(t, "testdata/sql-libraries-worker.js")))
	d := newDurableHost(t, filepath.Join(dir, "worker.js"), "OBJECTS")

	for _, name := range []string{"alice", "bob"} {
		for _, library := range []string{"drizzle", "kysely"} {
			results, err := call[struct{ Plain, Wrapped []any }](d, "/"+library+"/"+name, "")
			require.NoError(t, err)
			require.Len(t, results.Plain, 4)
			require.Equal(t, results.Plain, results.Wrapped, library)
		}
		d.kill()
		d.start()
	}
}

func TestOnlyAWorkerThatImportsSQLiteUploadsIt(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	write(t, dir, "worker.js", string(testenv.ReadFile(t, "testdata/seats-worker.js")))
	modules := string(upload(newDurableHost(t, filepath.Join(dir, "worker.js"), "SEATS")))
	require.False(t, strings.Contains(modules, "sqlite3_"), "the upload has SQLite, or code that calls it")
}

func TestSQLWorksAsTheManualSays(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	blocks := todaysManual.blocks(t, "js", "SQL.md")
	require.Len(t, blocks, 3)
	ledger, extract, test := blocks[0], blocks[1], blocks[2]

	write(t, dir, "ledger.js", ledger)
	write(t, dir, "test.js", test)
	output := run(t, dir, "node", "--import", packageName+"/testing/workers", "test.js")
	require.Regexp(t, `commands: [1-9]`, output)

	write(t, dir, "worker.js", `import { group, listen, stub } from "`+packageName+`/replicated";
		import { Ledger, PlainLedger } from "./ledger.js";
		export class Locks extends Ledger {
			payPlain() { return new PlainLedger(this.ctx, {}).pay("alice", "bob", 30); }
		}
		const options = { timeoutMs: 30_000 };
		const pay = (env) => stub(env.LEDGER, "main", options).pay("alice", "bob", 30);
		const routes = {
			pay,
			async follow(env) {
				const request = new Request("https://host", { headers: { Upgrade: "websocket" } });
				const { webSocket } = await listen(env.LEDGER, "main", request, options);
				const notice = () => new Promise((resume) => webSocket.addEventListener("message", resume));
				webSocket.accept();
				await notice();
				return (await Promise.all([notice(), pay(env)]))[1];
			},
			backup: (env) => group(env.LEDGER, "main", options).export(),
			async moveOut(env) {
				await group(env.LEDGER, "main", options).moveOut();
				return env.LEDGER.getByName("main").payPlain();
			},
		};
		export default { async fetch({ url }, env) {
			return Response.json(await routes[new URL(url).pathname.slice(1)](env));
		} };`)
	d := newDurableHost(t, filepath.Join(dir, "worker.js"), "LEDGER")
	require.Equal(t, 70, mustCall[int](d, "/pay"))
	require.Equal(t, 40, mustCall[int](d, "/follow"))
	write(t, dir, "backup.json", mustCall[string](d, "/backup"))
	require.Equal(t, 10, mustCall[int](d, "/moveOut"))

	write(t, dir, "extract.mjs", extract)
	run(t, dir, "node", "extract.mjs")
	query := "PRAGMA integrity_check; SELECT * FROM accounts"
	require.Equal(t, "ok\nalice|40\nbob|60", run(t, dir, testenv.Program(t, "sqlite3"), "backup.db", query))
}
