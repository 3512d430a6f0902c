package wire

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func newFeed(t *testing.T, opt FeedOptions) (*Feed, string) {
	f := NewFeed(opt)
	srv := httptest.NewServer(f)
	t.Cleanup(func() {
		f.Close()
		srv.Close()
	})
	return f, "ws" + strings.TrimPrefix(srv.URL, "http")
}

func dialFeed(t *testing.T, url string) *Conn {
	c, err := Dial(context.Background(), url, DialOptions{ReadLimit: 1 << 20})
	require.NoError(t, err)
	t.Cleanup(c.Cut)
	return c
}

// readLines reads n lines.
func readLines(t *testing.T, c *Conn, n int) []string {
	var out []string
	for len(out) < n {
		b, text, err := c.Read(nil)
		require.NoError(t, err)
		require.True(t, text)
		require.True(t, strings.HasSuffix(string(b), "\n"))
		out = append(out, strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")...)
	}
	return out
}

func TestSubscriberGetsTheBacklogThenLiveEvents(t *testing.T) {
	f, url := newFeed(t, FeedOptions{})
	for i := range 1500 {
		require.NoError(t, f.Publish(fmt.Append(nil, i)))
	}
	c := dialFeed(t, url)
	got := readLines(t, c, DefaultBacklog)
	require.Equal(t, "500", got[0])
	require.Equal(t, "1499", got[len(got)-1])
	require.NoError(t, f.Publish([]byte("new")))
	require.Equal(t, []string{"new"}, readLines(t, c, 1))
	require.Equal(t, 1, f.Subscribers())
	c.Close(CodeNormal, "seen enough")
	waitUntil(t, "leave", func() bool { return f.Subscribers() == 0 })
	require.ErrorIs(t, f.Publish(nil), ErrEventSize)
	require.ErrorIs(t, f.Publish(make([]byte, MaxEventBytes+1)), ErrEventSize)
}

func TestBinaryEventsAreSentAsSeparateMessages(t *testing.T) {
	f, url := newFeed(t, FeedOptions{Binary: true})
	require.NoError(t, f.Publish([]byte{1, 2}))
	require.NoError(t, f.Publish([]byte{3}))
	c := dialFeed(t, url)
	for _, want := range [][]byte{{1, 2}, {3}} {
		got, text, err := c.Read(nil)
		require.NoError(t, err)
		require.False(t, text)
		require.Equal(t, want, got)
	}
}

// overwroteUnreadEvents reports whether the feed has overwritten events that some subscriber has
// not received yet.
func (f *Feed) overwroteUnreadEvents() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for s := range f.subscribers {
		n := uint64(len(f.recentEvents))
		if f.nextEventSeq > n && s.nextEventSeq < f.nextEventSeq-n {
			return true
		}
	}
	return len(f.subscribers) < 2 // the slow one has already been dropped
}

func TestSlowSubscriberIsDroppedWithAReason(t *testing.T) {
	f, url := newFeed(t, FeedOptions{Backlog: 50})
	slow, quick := dialFeed(t, url), dialFeed(t, url)
	waitUntil(t, "subscribers", func() bool { return f.Subscribers() == 2 })
	event := make([]byte, MaxEventBytes)
	for i := range event {
		event[i] = 'e'
	}
	// The kernel buffers several megabytes for the subscriber that does not read. Resume reading as
	// soon as it has missed events, because after subscriberTimeout it would be cut off without a
	// close frame.
	for i := 0; !f.overwroteUnreadEvents(); i++ {
		require.Less(t, i, 20000)
		require.NoError(t, f.Publish(event))
		readLines(t, quick, 1)
	}
	output := closeReason(t, slow)
	require.Equal(t, CodeTryLater, output.Code)
	require.Contains(t, output.Reason, "too slow")
	waitUntil(t, "drop", func() bool { return f.Subscribers() == 1 })
	require.NoError(t, f.Publish([]byte("still here")))
	require.Equal(t, []string{"still here"}, readLines(t, quick, 1))
}

func TestCrossOriginWebPageIsRefused(t *testing.T) {
	get := func(url, origin, host string) int {
		req, err := http.NewRequest("GET", strings.Replace(url, "ws", "http", 1), nil)
		require.NoError(t, err)
		for k, v := range map[string]string{"Connection": "Upgrade", "Upgrade": "websocket",
			"Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==",
			"Origin": origin} {
			req.Header.Set(k, v)
		}
		if host != "" {
			req.Host = host
		}
		resp, err := http.DefaultTransport.RoundTrip(req)
		require.NoError(t, err)
		resp.Body.Close()
		return resp.StatusCode
	}
	_, url := newFeed(t, FeedOptions{})
	own := strings.TrimPrefix(url, "ws://")
	require.Equal(t, http.StatusForbidden, get(url, "http://evil.example", ""))
	require.Equal(t, http.StatusForbidden, get(url, "http://ok.example", ""))
	require.Equal(t, http.StatusSwitchingProtocols, get(url, "http://"+own, ""))
	_, url = newFeed(t, FeedOptions{Accept: AcceptOptions{Origins: []string{"ok.example"}}})
	require.Equal(t, http.StatusSwitchingProtocols, get(url, "http://ok.example", ""))
	require.Equal(t, http.StatusForbidden, get(url, "http://evil.example", ""))
	_, url = newFeed(t, FeedOptions{Accept: AcceptOptions{Origins: []string{"[::1]:23999"}}})
	require.Equal(t, http.StatusSwitchingProtocols, get(url, "http://[::1]:23999", ""))
	require.Equal(t, http.StatusForbidden, get(url, "http://[::1]:24000", ""))

	// DNS rebinding: an attacker's host name points here, so its pages look same-origin.
	_, url = newFeed(t, FeedOptions{Accept: AcceptOptions{Hosts: []string{"node.example:2381"}}})
	require.Equal(t, http.StatusForbidden, get(url, "http://evil.example", "evil.example"))
	require.Equal(t, http.StatusSwitchingProtocols,
		get(url, "http://node.example:2381", "node.example:2381"))
}

func TestSubscriberThatSendsDataIsDisconnected(t *testing.T) {
	_, url := newFeed(t, FeedOptions{})
	c := dialFeed(t, url)
	require.NoError(t, c.Write([]byte("hello?"), true))
	require.Equal(t, CodeRefused, closeReason(t, c).Code)
}

func TestClosingAnEventFeedNotifiesSubscribers(t *testing.T) {
	requireFasterThan(t, 3*time.Second, func() time.Duration {
		f, url := newFeed(t, FeedOptions{})
		c := dialFeed(t, url)
		waitUntil(t, "subscriber", func() bool { return f.Subscribers() == 1 })
		begin := time.Now()
		go f.Close()
		output := closeReason(t, c)
		took := time.Since(begin)
		require.Equal(t, CodeAway, output.Code)
		waitUntil(t, "end", func() bool { return f.Subscribers() == 0 })
		require.Equal(t, CodeTryLater, closeReason(t, dialFeed(t, url)).Code)
		return took
	})
}
