package wire

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

// hangingPeer returns a peer that is not being dialed yet, and whose address leads nowhere.
func hangingPeer(t *testing.T, running bool) *peer {
	ps := &Peers{ctx: t.Context(), locations: map[uint8]location{}}
	if running {
		ps.nodeIDOwners = map[uint8]processUsingNodeID{2: {conns: map[*Conn]Purpose{nil: ForUrgent}}}
	}
	p := newPeer(ps, 2, "ws://old.test")
	ps.byNodeID[2].Store(p)
	return p
}

// timeToReach returns how long after learn a link reaches the only route that works. The link begins
// to dial a given time before learn is called, or else right after it.
func timeToReach(t *testing.T, l *outboundLink, works route, lead time.Duration,
	learn func()) time.Duration {
	connect := func(r route, ctx context.Context) (net.Conn, error) {
		if r != works {
			<-ctx.Done()
		}
		return nil, ctx.Err()
	}
	first := l.peer.currentRoute()
	learnedAt := time.Now().Add(lead)
	if lead == 0 {
		learn()
	} else {
		time.AfterFunc(lead, learn)
	}
	_, chosen, err := connectAny(t.Context(), first, extraRoutes{l.routes, l.foundRoutes()},
		connect, connect)
	require.NoError(t, err)
	require.Equal(t, works, chosen)
	return time.Since(learnedAt)
}

func TestHangingDialTriesANewRouteAtOnce(t *testing.T) {
	announced := route{url: "ws://new.test"}
	seen := route{"ws://old.test", netip.MustParseAddr("192.0.2.2")}
	for _, lead := range []time.Duration{0, extraDialInterval / 5, extraDialInterval * 6 / 5} {
		virtualtime.Test(t, func(t *testing.T) {
			p := hangingPeer(t, true)
			require.Zero(t, timeToReach(t, &outboundLink{peer: p}, announced, lead, func() {
				_ = p.manager.Offer(2, announced.url)
			}))
			require.Zero(t, timeToReach(t, &outboundLink{peer: p, isDataConn: true}, announced, lead,
				func() { p.useRoute(announced) }))

			p = hangingPeer(t, true)
			require.False(t, p.manager.takeLocations(&Hello{Node: 2}, "192.0.2.1:50000", true))
			require.Zero(t, timeToReach(t, &outboundLink{peer: p}, seen, lead, func() {
				if p.manager.takeLocations(&Hello{Node: 2}, "192.0.2.2:50000", true) {
					p.onNewIP()
				}
			}))
		})
	}
}

func TestConfiguredAddressHasAHeadStartOnASavedOne(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		p := hangingPeer(t, false)
		saved := route{url: "ws://saved.test"}
		require.Equal(t, extraDialInterval, timeToReach(t, &outboundLink{peer: p}, saved, 0, func() {
			_ = p.manager.Offer(2, saved.url)
		}))
	})
}
