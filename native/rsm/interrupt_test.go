package rsm

import (
	"io"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func TestGoexitInAReadEndsOnlyTheCaller(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.mustOpen(1, new(listMachine))
	var caller sync.WaitGroup
	caller.Go(func() { t.Error("Read returned", r.groups[1].Read(t.Context(), runtime.Goexit)) })
	caller.Wait()
	require.Equal(t, "1", r.do(1, "next"))
}

// endlessRestore reads until its reader fails, and then claims success.
type endlessRestore struct {
	*ledger
	began chan struct{}
}

func (m endlessRestore) Restore(r io.Reader) error {
	for close(m.began); ; time.Sleep(time.Millisecond) {
		if _, err := r.Read(nil); err != nil {
			return nil
		}
	}
}

func TestRestoreIsInterruptedByCloseAndRepeatedByOpen(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.peers = map[int]string{1: testenv.FreeAddress(t)}
	r.mustOpen(1, newLedger(ledgerFile{}))
	r.fill(1, 1, 40)
	r.awaitTrimming(1)
	r.peers[2], r.disks[2] = testenv.FreeAddress(t), memfs.New(1<<30)
	m := endlessRestore{newLedger(ledgerFile{}), make(chan struct{})}
	r.mustOpen(2, m)
	<-m.began
	r.stop(2)

	interrupted := r.disks[2]
	for _, damaged := range []bool{false, true} {
		for _, bookmark := range [][]byte{m.file.Bookmark, nil, []byte("half of one")} {
			r.disks[2] = interrupted.Copy()
			if damaged {
				r.disks[2].Truncate(r.files(2, "snap-")[0], 30)
			}
			l := newLedger(ledgerFile{[]string{"partial"}, bookmark})
			r.mustOpen(2, l)
			require.Equal(t, 40, r.checkLedger(2, l))
			r.stop(2)
		}
	}
}
