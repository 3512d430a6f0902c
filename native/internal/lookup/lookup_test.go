package lookup

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

// A fakeServer answers each lookup after a delay, with the address that it had at the start.
type fakeServer struct {
	mu      sync.Mutex
	delay   time.Duration
	address string // empty if the name does not exist
}

func (s *fakeServer) set(delay time.Duration, address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = delay
	s.address = address
}

func (s *fakeServer) ask(ctx context.Context, host string) ([]string, error) {
	s.mu.Lock()
	delay := s.delay
	address := s.address
	s.mu.Unlock()
	select {
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, IsTimeout: true}
	case <-time.After(delay):
	}
	if address == "" {
		return nil, &net.DNSError{Name: host, IsNotFound: true}
	}
	return []string{address}, nil
}

// withNames runs a test in virtual time. Its function resolve gives up after 5 s, and returns the
// address or "", and the time that it took.
func withNames(t *testing.T,
	test func(t *testing.T, s *fakeServer, resolve func() (string, time.Duration))) {
	virtualtime.Test(t, func(t *testing.T) {
		server := new(fakeServer)
		names := Names{ask: server.ask}
		test(t, server, func() (string, time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			began := time.Now()
			found, err := names.Resolve(ctx, "node.test")
			if err != nil {
				require.ErrorAs(t, err, new(*net.DNSError))
				return "", time.Since(began)
			}
			return found[0], time.Since(began)
		})
		time.Sleep(Timeout) // the last lookup ends
	})
}

func TestLookupOutlastsItsCallers(t *testing.T) {
	withNames(t, func(t *testing.T, s *fakeServer, resolve func() (string, time.Duration)) {
		s.set(Timeout-time.Second, "192.0.2.1")
		for range 5 {
			address, took := resolve()
			require.Empty(t, address)
			require.Equal(t, 5*time.Second, took)
		}
		time.Sleep(10 * time.Second) // nobody waits when the answer arrives
		address, took := resolve()
		require.Equal(t, "192.0.2.1", address)
		require.Zero(t, took)
	})
}

func TestFastAnswerIsNeverReused(t *testing.T) {
	withNames(t, func(t *testing.T, s *fakeServer, resolve func() (string, time.Duration)) {
		for _, want := range []string{"192.0.2.1", "192.0.2.2", ""} {
			s.set(slowAfter/2, want)
			address, _ := resolve()
			require.Equal(t, want, address)
		}
	})
}

func TestSlowAnswerLastsOnlyUntilTheNextOne(t *testing.T) {
	withNames(t, func(t *testing.T, s *fakeServer, resolve func() (string, time.Duration)) {
		s.set(2*time.Second, "192.0.2.1")
		resolve()
		s.set(2*time.Second, "192.0.2.2")
		address, _ := resolve()
		require.Equal(t, "192.0.2.1", address)
		time.Sleep(3 * time.Second)
		address, _ = resolve()
		require.Equal(t, "192.0.2.2", address)

		// An old answer may lead to a stranger.
		time.Sleep(2 * reuseFor)
		s.set(2*time.Second, "192.0.2.3")
		address, _ = resolve()
		require.Equal(t, "192.0.2.3", address)
	})
}

func TestFailureIsNeverReused(t *testing.T) {
	withNames(t, func(t *testing.T, s *fakeServer, resolve func() (string, time.Duration)) {
		s.set(time.Hour, "192.0.2.1")
		resolve()
		time.Sleep(Timeout)
		s.set(0, "192.0.2.1")
		address, took := resolve()
		require.Equal(t, "192.0.2.1", address)
		require.Zero(t, took)
	})
}

func TestDialTriesEveryAddressOfAHost(t *testing.T) {
	for _, c := range []struct {
		ips     []string
		took    time.Duration
		wantErr string
	}{
		{ips: []string{"up", "hangs"}},
		{ips: []string{"refuses", "up"}},
		{ips: []string{"hangs", "refuses", "hangs", "up"}, took: 2 * addressStagger},
		{ips: []string{"refuses", "unreachable"}, wantErr: "refuses"},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			began := time.Now()
			conn, err := dialAny(t.Context(), c.ips,
				func(ctx context.Context, ip string) (net.Conn, error) {
					switch ip {
					case "up":
						conn, _ := net.Pipe()
						return conn, nil
					case "hangs":
						<-ctx.Done()
					}
					return nil, errors.New(ip)
				})
			require.Equal(t, c.took, time.Since(began), c.ips)
			if c.wantErr != "" {
				require.EqualError(t, err, c.wantErr)
			} else {
				require.NoError(t, err)
				require.NotNil(t, conn)
			}
		})
	}
}
