package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestOrdinaryClassIsReplicatedOnSimulatedDurableObjects(t *testing.T) {
	t.Parallel()
	runFolder(t, "tests/object")
}

func TestSimulatedObjectsAreLinearizable(t *testing.T) {
	testenv.Seeded(t)
	t.Parallel()
	t.Log(runScript(t, newProject(t), "object-simulation", simulationArgs()...))
}

func TestSimulationFailsWithoutEachRuleForEffects(t *testing.T) {
	t.Parallel()
	t.Log(runScript(t, newProject(t), "object-simulation", "--mutants"))
}

func TestSimulationKitRunsAClassThatImportsTheRuntime(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	write(t, dir, "test.js", `import { DurableObject } from "cloudflare:workers";
		import { simulateObject } from "`+packageName+`/testing";
		class Counter extends DurableObject {
			add(n) { this.ctx.storage.kv.put("n", (this.ctx.storage.kv.get("n") ?? 0) + n); }
		}
		console.log(await simulateObject({ class: Counter, call: () => ["add", 1], runs: 1 }));`)
	output := run(t, dir, "node", "--import", packageName+"/testing/workers", "test.js")
	require.Regexp(t, `commands: [1-9]`, output)
}

func TestSimulationKitRejectsStorageAfterACall(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	write(t, dir, "test.js", `import { simulateObject } from "`+packageName+`/testing";
		const earlierTimer = setTimeout;
		class Careless {
			constructor(ctx) { this.kv = ctx.storage.kv; }
			async #save() { await new Promise((resume) => earlierTimer(resume)); this.kv.put("a", 1); }
			save() { this.#save(); }
		}
		await simulateObject({ class: Careless, call: () => ["save"], runs: 1 })
			.catch((error) => console.log(String(error)));`)
	require.Regexp(t, `^SimulationError: .* after the method has returned`,
		run(t, dir, "node", "test.js"))
}

func TestSimulationKitRunsWhereCryptoIsAStub(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	write(t, dir, "stub.mjs", `import { simulateObject } from "`+packageName+`/testing";
		const { getRandomValues, randomUUID } = (await import("node:crypto")).default;
		Object.defineProperty(globalThis, "crypto", { value: { getRandomValues, randomUUID } });
		class Counter {
			constructor(ctx) { this.kv = ctx.storage.kv; }
			add() { this.kv.put("count", (this.kv.get("count") ?? 0) + 1); }
		}
		await simulateObject({ class: Counter, call: () => ["add"], runs: 1 });
		console.log("passed");`)
	output := run(t, dir, "node", "--import", packageName+"/testing/workers", "stub.mjs")
	require.Contains(t, output, "passed")
}

func TestClassRunsWhereThePrototypesAreFrozen(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	write(t, dir, "test.js", `import { DurableObject } from "cloudflare:workers";
		import { replicate, stub } from "`+packageName+`/replicated";
		Object.freeze(Blob.prototype);
		class Reader extends DurableObject {
			read() { return new Blob(["text"]).text(); }
		}
		export class Locks extends replicate(Reader) {}
		export default { async fetch({ url }, { SEATS }) {
			if (url.endsWith("/pin"))
				Object.defineProperty(globalThis, "fetch",
					{ value() {}, configurable: false, writable: false });
			return Response.json(await stub(SEATS, "g", { timeoutMs: 30_000 }).read().catch(String));
		} };`)
	d := newDurableHost(t, filepath.Join(dir, "test.js"), "SEATS")
	require.Equal(t, "text", mustCall[string](d, "/read"))
	require.Contains(t, mustCall[string](d, "/pin"), "configurable: true")
}

func TestOrdinaryClassIsReplicatedInWorkerd(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	code, err := os.ReadFile("testdata/seats-worker.js")
	require.NoError(t, err)
	write(t, dir, "worker.js", string(code))
	script := filepath.Join(dir, "worker.js")
	d := newDurableHost(t, script, "SEATS")
	invoke := func(path, arguments string) any {
		result, err := call[any](d, path, "["+arguments+"]")
		require.NoError(t, err, path)
		return result
	}

	// A status has a time limit, and reports it as a problem if a busy machine misses that.
	awaitProblems := func(count int) (problems []any) {
		d.waitUntil(fmt.Sprint(count, " problems"), func() bool {
			problems = invoke("/group/status", "").(map[string]any)["problems"].([]any)
			return len(problems) == count
		})
		return problems
	}

	require.Len(t, invoke("/hold", `"A1"`), 36)
	d.kill()
	d.deploy(script)
	require.Equal(t, "RangeError: A1 is taken", invoke("/hold", `"A1"`))

	for _, work := range []string{`"body"`, `"compression"`, `"hashing"`} {
		require.Nil(t, invoke("/saveAfter", work))
		require.Equal(t, true, invoke("/take", work), "the unawaited write after %s", work)
	}
	require.Equal(t, "unnoticed", invoke("/bystand", ""))

	invoke("/spy", "")
	for _, work := range []string{`"body"`, `"spiedHashing"`} {
		require.Nil(t, invoke("/saveAfter", work))
		require.Equal(t, true, invoke("/take", work), "the write after %s, with a spy", work)
	}

	const uses = "fetch beacon cache caches dial timer binding imported exports sql bookmark " +
		"sockets forever"
	for use := range strings.FieldsSeq(uses) {
		require.Contains(t, invoke("/misuse", `"`+use+`"`), "a replicated class cannot use", use)
	}
	for _, method := range []string{"hold", "save", "restore"} {
		require.Contains(t, invoke("/raw/"+method, ""), "does not implement", method)
	}
	require.Contains(t, invoke("/fetch", ""), "stub()")
	// If a move runs out of time, the same call finishes it.
	d.waitUntil("the move", func() bool { return invoke("/group/move", `0, "oc"`) == nil })
	require.Equal(t, "opera,A1", invoke("/describe", ""))
	awaitProblems(0)

	invoke("/awaitLateWrite", "")
	require.Equal(t, true, invoke("/take", `"late"`))
	awaitProblems(0)

	invoke("/saveLate", "false")
	require.Contains(t, awaitProblems(1)[0], "ran code after a method had returned")
	require.Equal(t, "opera,A1", invoke("/describe", ""))

	require.Equal(t, "changed,changed,changed,live,1012", invoke("/follow", ""))
}

func TestWrappedClassFindsThePlainObjectsDataInWorkerd(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	const worker = `import { DurableObject } from "cloudflare:workers";
		import { group, replicate, stub } from "` + packageName + `/replicated";
		class Seats extends DurableObject {
			keys() { this.ctx.storage.kv.put("A1", "alice"); }
			cut() { this.ctx.storage.kv.put("😀"[0], 1); }
			mended() { this.ctx.storage.kv.put("😀"[0].toWellFormed(), 1); }
			rows() { this.ctx.storage.sql.exec("CREATE TABLE t AS SELECT 1"); }
			empty() { this.ctx.storage.sql.exec("CREATE TABLE t (n)"); }
			owner() { return this.ctx.storage.kv.get("A1") ?? "nobody"; }
		}
		export class Locks extends %s {}
		const routes = {
			fill: (objects, name) => objects.getByName(name)[name](),
			owner: (objects, name) => stub(objects, name, { timeoutMs: 30_000 }).owner(),
			import: (objects, name) => group(objects, name).importPlainObject(),
		};
		export default { async fetch({ url }, { SEATS }) {
			const [, route, name] = new URL(url).pathname.split("/");
			const result = Promise.resolve(routes[route](SEATS, name));
			return Response.json(await result.then(String, String));
		} };`
	write(t, dir, "plain.js", fmt.Sprintf(worker, "Seats"))
	write(t, dir, "wrapped.js", fmt.Sprintf(worker, "replicate(Seats)"))
	d := newDurableHost(t, filepath.Join(dir, "plain.js"), "SEATS")
	for _, name := range []string{"keys", "rows", "empty", "cut", "mended"} {
		require.Equal(t, "undefined", mustCall[string](d, "/fill/"+name))
	}
	d.kill()
	d.deploy(filepath.Join(dir, "wrapped.js"))

	require.Equal(t, "nobody", mustCall[string](d, "/owner/empty"))
	require.Contains(t, mustCall[string](d, "/owner/rows"), "SQL tables")
	require.Contains(t, mustCall[string](d, "/owner/keys"), "importPlainObject()")
	require.Equal(t, "undefined", mustCall[string](d, "/import/keys"))
	require.Equal(t, "alice", mustCall[string](d, "/owner/keys"))
	require.Contains(t, mustCall[string](d, "/import/cut"), "lone surrogate")
	require.Equal(t, "undefined", mustCall[string](d, "/import/mended"))
}

func TestClassIsUnwrappedAsTheManualSays(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	page := string(testenv.ReadFile(t, "OBJECTS.md"))
	block := func(start string) string {
		found := regexp.MustCompile("(?s)```js\n(" + regexp.QuoteMeta(start) + ".*?)```")
		match := found.FindStringSubmatch(page)
		require.NotNil(t, match, start)
		return match[1]
	}
	program := func(name, exported string) string {
		write(t, dir, name, `import { DurableObject } from "cloudflare:workers";
			import { group, replicate, stub } from "`+packageName+`/replicated";
			class PlainSeats extends DurableObject {
				hold() { this.ctx.storage.kv.put("A1", "alice"); this.ctx.storage.setAlarm(4e12); }
				release() { this.ctx.storage.kv.delete("A1"); }
				alarm() {}
				`+block("async dump()")+`
			}
			`+exported+`
			export { Seats as Locks };
			const options = { timeoutMs: 30_000 };
			const routes = {
				hold: (env, name) => stub(env.SEATS, name, options).hold(),
				async moveOut(env) { `+block(`await group(env.SEATS, "opera", options).moveOut()`)+` },
				plain: (env, name) => env.SEATS.getByName(name).dump(),
				release: (env, name) => env.SEATS.getByName(name).release(),
				keys: async (env, name) => (await stub(env.SEATS, name, options).dump()).entries,
				import: (env, name) => group(env.SEATS, name, options).importPlainObject(),
				erase: (env, name) =>
					group(env.SEATS, name, options).erasePlainObject({ force: true }),
			};
			export default { async fetch({ url }, env) {
				const [, route, name] = new URL(url).pathname.split("/");
				const result = Promise.resolve(routes[route](env, name)).catch(String);
				return Response.json(JSON.stringify(await result) ?? "");
			} };`)
		return filepath.Join(dir, name)
	}

	wrapped := program("wrapped.js", "export class Seats extends replicate(PlainSeats) {}")
	d := newDurableHost(t, wrapped, "SEATS")
	require.Empty(t, mustCall[string](d, "/hold/opera"))
	require.Empty(t, mustCall[string](d, "/moveOut"))
	require.Contains(t, mustCall[string](d, "/hold/opera"), "has moved out")
	d.kill()
	d.deploy(program("plain.js", "export class Seats extends PlainSeats {}"))

	require.JSONEq(t, `{"entries": [["A1", "alice"]], "alarm": 4000000000000}`,
		mustCall[string](d, "/plain/opera"))

	t.Log("The class is wrapped again, and then rolled back without the steps.")
	redeploy := func(script string) {
		d.kill()
		d.deploy(filepath.Join(dir, script))
	}
	redeploy("wrapped.js")
	require.Empty(t, mustCall[string](d, "/import/opera"))
	redeploy("plain.js")
	require.Empty(t, mustCall[string](d, "/release/opera"))
	redeploy("wrapped.js")
	require.Contains(t, mustCall[string](d, "/keys/opera"), "has changed since")

	require.Empty(t, mustCall[string](d, "/erase/opera"))
	redeploy("wrapped.js")
	require.JSONEq(t, `[["A1", "alice"]]`, mustCall[string](d, "/keys/opera"))
	redeploy("plain.js")
	require.JSONEq(t, `{"entries": [], "alarm": null}`, mustCall[string](d, "/plain/opera"))
}

func TestMistakesInTheSetupOfAClassNameTheirRemedy(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	code, err := os.ReadFile("testdata/seats-worker.js")
	require.NoError(t, err)
	write(t, dir, "plain.js", strings.Replace(string(code), "replicate(Seats)", "Seats", 1))
	write(t, dir, "worker.js", string(code))

	d := newDurableHost(t, filepath.Join(dir, "plain.js"), "SEATS")
	answer, err := call[string](d, "/describe", "[]")
	require.NoError(t, err)
	require.Regexp(t, `^GroupError: .* must extend replicate\(`, answer)

	// This is the storage of a class under new_classes.
	d = newDurableHost(t, filepath.Join(dir, "worker.js"), "SEATS")
	d.kill()
	config, err := os.ReadFile(filepath.Join(d.dir, "config.capnp"))
	require.NoError(t, err)
	write(t, d.dir, "config.capnp", strings.Replace(string(config), ", enableSql = true", "", 1))
	d.start()
	answer, err = call[string](d, "/describe", "[]")
	require.NoError(t, err)
	require.Regexp(t, `^GroupError: .* new_sqlite_classes`, answer)
}
