package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedStorage holds the SQLite databases of a released group of three Replicated objects, which
// executed releasedCommands commands. The first ones are in a snapshot, and the rest in the log.
const (
	releasedStorage  = "testdata/%s-storage.tar.gz"
	releasedCommands = 22
)

func TestDurableObjectsRestoreStateStoredByEarlierReleases(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.3", func(t *testing.T, commit string) {
		d := newCounters(t)
		d.kill()
		testenv.Unpack(t, fmt.Sprintf(releasedStorage, commit), filepath.Join(d.dir, "storage"))
		d.start()
		want := map[string]int{}
		for i := range releasedCommands {
			want[fmt.Sprint(i)] = 1
		}
		require.Equal(t, want, mustCall[map[string]int](d, "/read/counts"))
		require.Equal(t, releasedCommands+1, mustCall[int](d, "/add/new"))
	})
}

func TestPinReleaseWritesDurableObjectStorageFixture(t *testing.T) {
	commit, d := testenv.Pinning(t), newCounters(t)
	for i := range releasedCommands {
		// The padding makes the log pass 1 MiB, the size at which a replica takes a snapshot.
		total, err := call[int](d, fmt.Sprint("/add/", i), strings.Repeat("x", 55_000))
		require.NoError(t, err)
		require.Equal(t, i+1, total)
	}
	d.awaitIdle()
	d.kill()
	testenv.Pack(t, fmt.Sprintf(releasedStorage, commit), filepath.Join(d.dir, "storage"))
}

// Both files hold a group that runs listWorker and has executed "/fill". The storage has format 2.
const (
	releasedVersionedStorage = "testdata/%s-versioned-storage.tar.gz"
	releasedBackup           = "testdata/%s-backup.json"
)

// listWorker keeps a list at version 1. It is not in a file of its own, because `make pin` copies
// only Go files to the release.
const listWorker = `import { group, Replicated } from "` + packageName + `";
export class Locks extends Replicated {
  static version = 1;
  items = [];
  apply({ item }) { return this.items.push(item); }
  query() { return this.items; }
  save() { return this.items; }
  restore(items) { this.items = items; }
}
// JSON cannot hold these values.
const special = () => new Map([[1n, new Set([new Date(1), new Uint8Array([1, 2]), NaN])]]);
const show = (item) => item instanceof Map ? [...item.get(1n)].map(showValue).join(" ") : item;
const showValue = (value) => value.toISOString?.() ?? String(value);
const routes = {
  // The padding makes the log pass 1 MiB, the size at which a replica takes a snapshot.
  async fill(list) {
    await list.propose({ item: special() }, { key: "k" });
    for (let i = 0; i < 20; i++) await list.propose({ item: i, padding: "x".repeat(55_000) });
    return list.propose({ item: special() });
  },
  add: (list) => list.propose({ item: "new" }),
  read: async (list) => (await list.read()).map(show),
  problems: async (list) => (await list.status()).problems,
  export: (list) => list.export(),
  import: (list, backup) => list.import(backup),
};
export default {
  async fetch(request, env) {
    const route = routes[new URL(request.url).pathname.slice(1)];
    return Response.json((await route(group(env.LISTS, "g"), await request.text())) ?? null);
  },
};`

func newList(t *testing.T) *durableHost {
	dir := newProject(t)
	write(t, dir, "worker.js", listWorker)
	return newDurableHost(t, filepath.Join(dir, "worker.js"), "LISTS")
}

// requireFilledList checks that a group holds the result of "/fill", and accepts commands.
func requireFilledList(t *testing.T, d *durableHost) {
	const special = "1970-01-01T00:00:00.001Z 1,2 NaN"
	want := []any{special}
	for i := range 20 {
		want = append(want, float64(i))
	}
	want = append(want, special)
	require.Equal(t, want, mustCall[[]any](d, "/read"))
	require.Equal(t, len(want)+1, mustCall[int](d, "/add"))
	require.Empty(t, mustCall[[]string](d, "/problems"))
}

func TestDurableObjectsRestoreVersionedStateStoredByEarlierReleases(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.4", func(t *testing.T, commit string) {
		d := newList(t)
		d.kill()
		testenv.Unpack(t, fmt.Sprintf(releasedVersionedStorage, commit),
			filepath.Join(d.dir, "storage"))
		d.start()
		requireFilledList(t, d)
	})
}

func TestBackupsOfEarlierReleasesAreImported(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.4", func(t *testing.T, commit string) {
		d, backup := newList(t), testenv.ReadFile(t, fmt.Sprintf(releasedBackup, commit))
		_, err := call[any](d, "/import", string(backup))
		require.NoError(t, err)
		requireFilledList(t, d)
	})
}

func TestPinReleaseWritesVersionedStorageAndBackupFixtures(t *testing.T) {
	commit, d := testenv.Pinning(t), newList(t)
	_, err := call[int](d, "/fill", "")
	require.NoError(t, err)
	backup := mustCall[string](d, "/export")
	testenv.WriteFile(t, fmt.Sprintf(releasedBackup, commit), []byte(backup))
	d.kill()
	testenv.Pack(t, fmt.Sprintf(releasedVersionedStorage, commit), filepath.Join(d.dir, "storage"))
}
