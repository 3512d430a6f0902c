package main

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// Both files hold a group that runs goLockWorker and has executed "/fill". Its snapshot has the
// format of the example lock service, and its last lock is only in the log.
const (
	releasedGoStorage = "testdata/%s-go-storage.tar.gz"
	releasedGoBackup  = "testdata/%s-go-backup.json"
)

// goLockWorker is not in a file of its own, because `make pin` copies only Go files to the release.
const goLockWorker = `import { goMachine, group } from "` + packageName + `";
import machine from "./machine.wasm";
export class Locks extends goMachine(machine) {}
const bytes = (text) => new TextEncoder().encode(text);
const text = (bytes) => new TextDecoder().decode(bytes);
const take = async (locks, name, padding = "") =>
  text(await locks.propose(bytes('lock "' + name + '" "alice"' + padding)));
const routes = {
  // The padding makes the log pass 1 MiB, the size at which a replica takes a snapshot.
  async fill(locks) {
    for (let i = 0; i < 24; i++) await take(locks, "first", " ".repeat(45_000));
    return take(locks, "last");
  },
  add: (locks) => take(locks, "new"),
  first: async (locks) => text(await locks.read(bytes("first"))),
  last: async (locks) => text(await locks.read(bytes("last"))),
  problems: async (locks) => (await locks.status()).problems,
  export: (locks) => locks.export(),
  import: (locks, backup) => locks.import(backup),
};
export default {
  async fetch(request, env) {
    const route = routes[new URL(request.url).pathname.slice(1)];
    return Response.json((await route(group(env.LOCKS, "g"), await request.text())) ?? null);
  },
};`

func newGoLockHost(t *testing.T) *durableHost {
	dir := newProject(t)
	write(t, dir, "worker.js", goLockWorker)
	run(t, root, "env", "GOOS=wasip1", "GOARCH=wasm", "go", "build", "-buildmode=c-shared",
		"-buildvcs=false", "-o", filepath.Join(dir, "machine.wasm"),
		"./native/examples/locks/worker/machine")
	return newDurableHost(t, filepath.Join(dir, "worker.js"), "LOCKS")
}

// requireFilledGoLocks checks that a group holds the result of "/fill", and that its next token
// matches a pattern.
func requireFilledGoLocks(t *testing.T, d *durableHost, nextToken string) {
	require.Equal(t, "held by alice with token 1", mustCall[string](d, "/first"))
	require.Equal(t, "held by alice with token 25", mustCall[string](d, "/last"))
	require.Regexp(t, "^held by alice with token "+nextToken+"$", mustCall[string](d, "/add"))
	// A status has a time limit, which a busy machine may miss.
	d.waitUntil("a healthy group", func() bool {
		return len(mustCall[[]string](d, "/problems")) == 0
	})
}

func TestGoMachineRestoresStateStoredByEarlierReleases(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.7", func(t *testing.T, commit string) {
		d := newGoLockHost(t)
		d.kill()
		testenv.Unpack(t, fmt.Sprintf(releasedGoStorage, commit), filepath.Join(d.dir, "storage"))
		d.start()
		requireFilledGoLocks(t, d, "26")
	})
}

func TestGoMachineImportsBackupsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.7", func(t *testing.T, commit string) {
		d := newGoLockHost(t)
		backup := testenv.ReadFile(t, fmt.Sprintf(releasedGoBackup, commit))
		_, err := call[any](d, "/import", string(backup))
		require.NoError(t, err)
		requireFilledGoLocks(t, d, `\d{16}`)
	})
}

func TestPinReleaseWritesGoMachineStorageAndBackupFixtures(t *testing.T) {
	commit, d := testenv.Pinning(t), newGoLockHost(t)
	_, err := call[string](d, "/fill", "")
	require.NoError(t, err)
	backup := mustCall[string](d, "/export")
	testenv.WriteFile(t, fmt.Sprintf(releasedGoBackup, commit), []byte(backup))
	d.kill()
	testenv.Pack(t, fmt.Sprintf(releasedGoStorage, commit), filepath.Join(d.dir, "storage"))
}
