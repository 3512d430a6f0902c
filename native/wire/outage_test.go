package wire

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestOnlyUnexpectedOutagesAreLogged(t *testing.T) {
	dial := errors.New("connection refused")
	away := &ClosedError{CodeAway, "repeating the handshake"}
	refusal := func(why string) error { return &refusedError{refusedBy: "node 2", reason: why} }
	type step struct {
		at, lasted time.Duration
		why        error
		news       bool
	}
	for name, steps := range map[string][]step{
		"a peer that is started later": {{0, 0, dial, false}, {9 * time.Second, 0, dial, false}},
		"a peer that is never started": {
			{0, 0, dial, false}, {11 * time.Second, 0, dial, true},
			{60 * time.Second, 0, dial, false},
		},
		"handshakes that begin again": {
			{0, time.Second, away, false}, {time.Second, time.Second / 2, away, false},
			{time.Hour, time.Hour, away, false},
		},
		"a peer that is stopped and stays away": {
			{time.Hour, time.Hour, away, false}, {time.Hour + 5*time.Second, 0, dial, false},
			{time.Hour + 11*time.Second, 0, dial, true},
		},
		"a peer that dies, twice": {
			{time.Hour, time.Hour, errPeerHungUp, true}, {time.Hour + time.Minute, 0, dial, false},
			{2 * time.Hour, time.Hour, errPeerHungUp, true},
		},
		"connections that never last": {
			{0, time.Second, errPeerHungUp, false},
			{6 * time.Second, time.Second, errPeerHungUp, false},
			{12 * time.Second, time.Second, errPeerHungUp, true},
			{18 * time.Second, time.Second, errPeerHungUp, false},
		},
		"refusals": {
			{0, 0, refusal("x"), true}, {1, 0, refusal("x"), false}, {2, 0, refusal("y"), true},
		},
		"a refusal by this end, which it has told": {
			{0, 0, &refusedError{reason: "x", logged: true}, false},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var o peerOutage
			for i, s := range steps {
				require.Equal(t, s.news, o.shouldWarn(time.Unix(1e9, 0).Add(s.at), s.lasted, s.why),
					i)
			}
		})
	}
}

func TestRefusedPeerIsLoggedOnce(t *testing.T) {
	b := newNode(t, 1, nil)
	a := newNode(t, 0, func(h *Hello, _ *Config) { h.Cluster = "other" })
	require.NoError(t, b.Connect(0, a.url()))
	require.NoError(t, a.Connect(1, b.url()))
	const wantLog = "WARN msg=\"peer refused\""
	waitUntil(t, "four refusals", func() bool {
		return b.Stats().Refused >= 4 && strings.Contains(b.log.String(), wantLog)
	})
	require.Equal(t, 1, strings.Count(b.log.String(), wantLog), b.log.String())
	for _, garbage := range []string{"", "x", "SYNH\x07\x00"} {
		closeReason(t, dialRaw(t, b, []byte(garbage)))
	}
	require.Equal(t, 1, strings.Count(b.log.String(), wantLog), b.log.String())
}

func TestShortLivedConnectionsAreRedialedWithBackoff(t *testing.T) {
	b := newNode(t, 1, nil)
	one, two := newNode(t, 0, nil), newNode(t, 0, nil) // one disk, two processes
	connect(t, one, 1, b)
	begin := time.Now()
	require.NoError(t, two.Connect(1, b.url()))
	time.Sleep(time.Second)
	// Each process dials six times in the first two seconds, and then at most once every two
	// seconds.
	maxAccepted := 20 + 2*time.Since(begin)/time.Second
	require.Less(t, b.Stats().Accepted, uint64(maxAccepted))
	waitUntil(t, "the first to be displaced", func() bool {
		return strings.Contains(one.log.String(), errPeerHungUp.Error())
	})
	require.NotContains(t, one.log.String()+two.log.String(), "WARN")
}

func TestDialFailureIsReportedInOneLine(t *testing.T) {
	a := newNode(t, 0, nil)
	closedPort := newNode(t, 1, nil)
	url := closedPort.url()
	closedPort.stop()
	require.NoError(t, a.Connect(1, url))
	waitUntil(t, "failure", func() bool {
		return strings.Contains(a.downReason(1), "connection refused")
	})
	address := strings.TrimSuffix(strings.TrimPrefix(url, "ws://"), PeerPath)
	require.Equal(t, "wire: dial tcp "+address+": connect: connection refused", a.downReason(1))
}

func TestOutageAndRecoveryAreLoggedAtTheSameLevel(t *testing.T) {
	for name, c := range map[string]struct {
		outage  peerOutage
		lasts   time.Duration
		wantLog string
	}{
		"a peer that nobody missed": {peerOutage{}, 0, "INFO msg=\"peer is up\""},
		"a peer that was missed": {peerOutage{warningLogged: true}, time.Hour,
			"WARN msg=\"peer is up\""},
		"one that was refused": {peerOutage{lastRefusalReason: "x"}, time.Hour,
			"WARN msg=\"peer is up\""},
		"one that goes at once": {peerOutage{warningLogged: true}, time.Second, ""},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			l := outboundLink{outage: c.outage, peer: &peer{ctx: t.Context(),
				manager: &Peers{cfg: Config{
					Logger: slog.New(slog.NewTextHandler(&log, nil))}}}}
			ended := l.markUp(Hello{Node: 2}, "ws://there")
			time.Sleep(c.lasts)
			synctest.Wait()
			ended()
			if c.wantLog == "" {
				require.Empty(t, log.String(), name)
				return
			}
			require.Contains(t, log.String(), c.wantLog, name)
			require.Equal(t, 1, strings.Count(log.String(), "\n"), name)
		})
	}
}
