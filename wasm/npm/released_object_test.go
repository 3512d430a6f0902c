package main

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// Both files hold a group that runs shelfWorker and has executed "/fill". Its first writes are in
// a snapshot, and its last ones only in the log.
const (
	releasedObjectStorage = "testdata/%s-object-storage.tar.gz"
	releasedObjectBackup  = "testdata/%s-object-backup.json"
)

// shelfWorker is not in a file of its own, because `make pin` copies only Go files to the release.
const shelfWorker = `import { DurableObject } from "cloudflare:workers";
import { group, replicate, stub } from "` + packageName + `/replicated";
// JSON cannot hold these values.
const special = () => new Map([[1n, new Set([new Date(1), new Uint8Array([1, 2]), NaN])]]);
const show = (item) => item instanceof Map ? [...item.get(1n)].map(showValue).join(" ") : item;
const showValue = (value) => value.toISOString?.() ?? String(value);
class Shelf extends DurableObject {
  kv = this.ctx.storage.kv;
  put(key, value) { this.kv.put(key, value); }
  delete(key) { this.kv.delete(key); }
  count() {
    this.kv.put("count", (this.kv.get("count") ?? 0) + 1);
    return this.kv.get("count");
  }
  list() { return [...this.kv.list()]; }
}
export class Locks extends replicate(Shelf) {}
const routes = {
  // The padding makes the log pass 1 MiB, the size at which a replica takes a snapshot.
  async fill(shelf) {
    await shelf.put("first", special());
    for (let i = 0; i < 22; i++) {
      await shelf.put("padding", String(i).padEnd(55_000, "x"));
      await shelf.count();
    }
    await shelf.delete("padding");
    await shelf.put("é😀", special());
  },
  add: (shelf) => shelf.count(),
  read: async (shelf) => Object.fromEntries((await shelf.list()).map(([k, v]) => [k, show(v)])),
  problems: async (_, shelves) => (await shelves.status()).problems,
  export: (_, shelves) => shelves.export(),
  import: (_, shelves, backup) => shelves.import(backup),
};
export default {
  async fetch(request, env) {
    const route = routes[new URL(request.url).pathname.slice(1)];
    const body = await request.text();
    return Response.json((await route(stub(env.SHELF, "g"), group(env.SHELF, "g"), body)) ?? null);
  },
};`

func newShelf(t *testing.T) *durableHost {
	dir := newProject(t)
	write(t, dir, "worker.js", shelfWorker)
	return newDurableHost(t, filepath.Join(dir, "worker.js"), "SHELF")
}

// requireFilledShelf checks that a group holds the result of "/fill", and accepts calls.
func requireFilledShelf(t *testing.T, d *durableHost) {
	const special = "1970-01-01T00:00:00.001Z 1,2 NaN"
	want := map[string]any{"first": special, "count": 22.0, "é😀": special}
	require.Equal(t, want, mustCall[map[string]any](d, "/read"))
	require.Equal(t, 23, mustCall[int](d, "/add"))
	// A status has a time limit, which a busy machine may miss.
	d.waitUntil("a healthy group", func() bool {
		return len(mustCall[[]string](d, "/problems")) == 0
	})
}

func TestOrdinaryClassRestoresStateStoredByEarlierReleases(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.13", func(t *testing.T, commit string) {
		d := newShelf(t)
		d.kill()
		testenv.Unpack(t, fmt.Sprintf(releasedObjectStorage, commit),
			filepath.Join(d.dir, "storage"))
		d.start()
		requireFilledShelf(t, d)
	})
}

func TestOrdinaryClassImportsBackupsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.13", func(t *testing.T, commit string) {
		d := newShelf(t)
		backup := testenv.ReadFile(t, fmt.Sprintf(releasedObjectBackup, commit))
		_, err := call[any](d, "/import", string(backup))
		require.NoError(t, err)
		requireFilledShelf(t, d)
	})
}

func TestPinReleaseWritesOrdinaryClassStorageAndBackupFixtures(t *testing.T) {
	commit := testenv.Pinning(t)
	d := newShelf(t)
	_, err := call[any](d, "/fill", "")
	require.NoError(t, err)

	backup := mustCall[string](d, "/export")
	testenv.WriteFile(t, fmt.Sprintf(releasedObjectBackup, commit), []byte(backup))
	d.kill()
	testenv.Pack(t, fmt.Sprintf(releasedObjectStorage, commit), filepath.Join(d.dir, "storage"))
}
