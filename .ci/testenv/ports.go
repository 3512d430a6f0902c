package testenv

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// FreeAddress returns a loopback address for a server that starts later, or that restarts. No other
// test and no outgoing connection takes the address in the meantime.
func FreeAddress(t testing.TB) string {
	t.Helper()
	return net.JoinHostPort(randomLoopbackHost(), FreePort(t))
}

// randomLoopbackHost returns a host that no leftover client of an earlier test is likely to dial.
func randomLoopbackHost() string {
	host := net.IPv4(127, byte(1+rand.IntN(254)), byte(rand.IntN(256)), byte(1+rand.IntN(254)))
	probe, err := net.ListenUDP("udp", &net.UDPAddr{IP: host})
	if err != nil { // macOS has only one loopback address, which all programs share
		return "127.0.0.1"
	}
	_ = probe.Close()
	return host.String()
}

// FreePort reserves a TCP port of 127.0.0.1 until the test ends. The port is below the ephemeral
// range, so the system never assigns it to another socket.
func FreePort(t testing.TB) string {
	t.Helper()
	return reserveAtOffsets(t, 0)
}

// FreeBasePort is like FreePort for `synod play --base-port`. It also reserves the ports of three
// nodes.
func FreeBasePort(t testing.TB) string {
	t.Helper()
	return reserveAtOffsets(t, 0, 1, 2, 3, 101, 102, 103, 201, 202, 203)
}

// reserveAtOffsets chooses a base port, and reserves the ports at the given distances from it.
func reserveAtOffsets(t testing.TB, offsets ...int) string {
	t.Helper()
	var err error
	for range 1000 {
		base := 10_000 + rand.IntN(10_000)
		for _, offset := range offsets {
			if err = Reserve(t, "127.0.0.1:"+strconv.Itoa(base+offset)); err != nil {
				break
			}
		}
		if err == nil {
			return strconv.Itoa(base)
		}
	}
	t.Fatalf("cannot find a free port: %v", err)
	return ""
}

// Reserve claims a TCP address until the test ends, unless it is in use. It holds the UDP port of
// the same number as a lock, which the tests in other processes see too.
func Reserve(t testing.TB, address string) error {
	lock, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}

	// Listening would not be a harmless probe. A process that another test starts at that moment
	// inherits the listener, and keeps the address busy until it has called exec.
	if conn, err := net.Dial("tcp", address); err == nil {
		_ = conn.Close()
		_ = lock.Close()
		return fmt.Errorf("another program listens at %s", address)
	}

	t.Cleanup(func() { _ = lock.Close() })
	return nil
}
