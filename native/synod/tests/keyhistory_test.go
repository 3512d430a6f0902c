package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/revtime"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

type listedHistory struct {
	CompactedAt int64 `json:"compacted_at"`
	More        bool
	Versions    []struct {
		Revision         int64
		Time             revtime.Period
		Operation, Value string
	}
}

func readHistory(t *testing.T, line string) (h listedHistory) {
	require.NoError(t, json.Unmarshal([]byte(runLine(t, 0, line+" --json")), &h))
	return h
}

func TestHistoryAgreesWithAClientsLogAcrossFailoversAndRestarts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	log := map[int64]revtime.Period{}
	writeFor := func(d time.Duration, node int) {
		client := c.client(node)
		for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			if r, err := client.Put(ctx, "k", "v"); err == nil {
				log[r.Header.Revision] = revtime.Period{Earliest: began, Latest: time.Now()}
			}
			cancel()
		}
	}

	first := c.leader()
	second := first%3 + 1
	writeFor(2*time.Second, second)
	c.kill(first)
	writeFor(12*time.Second, second)
	c.start(first)
	writeFor(2*time.Second, first)
	for node := 1; node <= 3; node++ {
		require.NoError(t, c.stop(node))
	}
	c.startAll()
	c.leader()

	h := readHistory(t, "history k --limit 0 --endpoint "+c.addrs[first-1].client)
	precise := 0
	for _, v := range h.Versions {
		if logged, found := log[v.Revision]; found && v.Time.Known() {
			require.False(t, v.Time.Earliest.After(logged.Latest) || v.Time.Latest.Before(logged.Earliest),
				"revision %d is shown at %v, but was written at %v", v.Revision, v.Time, logged)
			if v.Time.Latest.Sub(v.Time.Earliest) <= 10*time.Second {
				precise++
			}
		}
	}
	// On a busy machine, the nodes themselves may be behind for a while.
	require.Greater(t, precise, len(log)/2)
}

func TestHistoryNeedsOnlyThePermissionToRead(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t, "--bcrypt-cost", "4")
	at := "ETCDCTL_DIAL_TIMEOUT=1m SYNOD_ENDPOINT=" + c.addrs[0].client + " "
	for _, line := range []string{
		"put /a/1 one", "put /a/2 kept", "put /a/1 two", "put /a/1 three", "del /a/1", "put /secret x", "compact 5",
		"user add root:secret", "user add bob:secret", "role add root", "role add reader", "user grant-role root root",
		"role grant-permission reader --prefix read /a/", "user grant-role bob reader", "auth enable",
	} {
		runLine(t, 0, at+"ctl "+line)
	}

	h := readHistory(t, at+"history --prefix /a/ --since 1h --user bob:secret")
	var rows []string
	for _, v := range h.Versions {
		require.False(t, v.Time.Latest.IsZero())
		rows = append(rows, fmt.Sprint(v.Revision, " ", v.Operation, " ", v.Value))
	}
	require.Equal(t, []string{"6 delete ", "5 put three", "3 create kept"}, rows)
	require.EqualValues(t, 5, h.CompactedAt)
	require.True(t, readHistory(t, at+"history /a/1 --limit 1 --user bob:secret").More)

	table := runLine(t, 0, at+"history /a/1 --since 2d --user bob:secret")
	require.Regexp(t, `^The versions of "/a/1" since \d{4}-.*:\n\nREVISION +TIME +OPERATION`, table)
	require.NotContains(t, runLine(t, 0, at+"history /a/1 --json --user bob:secret"), "who")
	require.Regexp(t, `(?s)WHO.* 127\.[\d.]+:\d+ +delete`, runLine(t, 0, at+"history /a/1 --user root:secret"))

	runLine(t, cli.ExitUnmet, at+"history /secret --user bob:secret")
	runLine(t, cli.ExitUnmet, at+"history /a/1")
	for _, args := range []string{"", "a b", "a --since noon", "a --limit -1", "a --since 1h --until 2h"} {
		runLine(t, cli.ExitBad, at+"history "+args)
	}
}
