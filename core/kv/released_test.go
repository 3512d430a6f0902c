package kv

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// Each release wrote one snapshot for each of its feature levels, and a list of their reports.
const (
	releasedSnapshot = "testdata/%s-level%d.snapshot"
	releasedReports  = "testdata/%s-snapshots.json"
)

// snapshotReport describes a store as the release that wrote its snapshot did.
type snapshotReport struct {
	Level uint16
	Hash  uint64
	Stats Stats
}

func TestSnapshotsOfEarlierReleasesAreReadAndWrittenUnchanged(t *testing.T) {
	testenv.EachRelease(t, "0.2", func(t *testing.T, commit string) {
		reports := testenv.ReadJSON[[]snapshotReport](t, fmt.Sprintf(releasedReports, commit))
		for _, want := range reports {
			b := testenv.ReadFile(t, fmt.Sprintf(releasedSnapshot, commit, want.Level))
			s, err := restoreStore(b)
			require.NoError(t, err)
			require.Equal(t, want, snapshotReport{s.Level(), s.Hash(), s.Stats()})
			if want.Level >= authFeatureLevel {
				require.True(t, s.Auth().Enabled())
				require.Equal(t, "ann", s.Auth().Token("token").User)
				require.Equal(t, "memo", s.Memo())
			}
			require.Equal(t, b, s.AppendState(nil), "a released node must be able to read it back")
		}
	})
}

func TestPinReleaseWritesGoldenSnapshots(t *testing.T) {
	commit := testenv.Pinning(t)
	var reports []snapshotReport
	for n := uint16(1); n <= Level; n++ {
		s := New(Limits{})
		requests := []Request{setLevel(n), grant(1, 60), grant(2, 90), put("a", "1"), put("a", "2"),
			withLease(1, put("b", "3")), {Op: OpCompact, Revision: 3}, put("c", "4"), del("a", ""),
			keepAlive(2)}
		if n >= LargeLevel {
			requests = append(requests, markLarge(put(strings.Repeat("k", MaxKeyBytes+1), "5")),
				splitRequest(7, markLarge(put("unfinished", "6")), 12)[0])
		}
		if n >= authFeatureLevel {
			requests = append(requests,
				Request{Op: OpMemo, Memo: &MemoChange{New: toBytes("memo")}})
		}
		require.Equal(t, OK, do(t, s, requests[0]).Code)
		require.Equal(t, OK, applyOnce(t, s, 9, 1, put("session", "0")).Code)
		for _, r := range append(requests[1:], alarm(Alarms{NoSpace: 1 << 2}, Alarms{})) {
			require.Equal(t, OK, do(t, s, r).Code, r.Op)
		}
		if n >= authFeatureLevel {
			changeAuth(t, s, []AuthChange{
				{Action: AddUser, User: Root}, {Action: GrantRole, User: Root, Role: Root},
				{Action: AddUser, User: "ann", Password: toBytes("hash")},
				{Action: AddRole, Role: "x"},
				grantAccess("x", MayRead, "a", "c"), {Action: GrantRole, User: "ann", Role: "x"},
				{Action: EnableAuth},
			}...)
			changeAuth(t, s, login(s, "token", 1, 100))
		}
		testenv.WriteFile(t, fmt.Sprintf(releasedSnapshot, commit, n), s.AppendState(nil))
		reports = append(reports, snapshotReport{n, s.Hash(), s.Stats()})
	}
	testenv.WriteJSON(t, fmt.Sprintf(releasedReports, commit), reports)
}
