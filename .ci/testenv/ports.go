package testenv

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// FreeAddress returns a loopback address for a server that starts later, or that restarts. No other
// test and no outgoing connection takes the address in the meantime.
func FreeAddress(t testing.TB) string {
	t.Helper()
	own := net.IPv4(127, byte(1+rand.IntN(254)), byte(rand.IntN(256)), byte(1+rand.IntN(254)))
	l, err := net.Listen("tcp", net.JoinHostPort(own.String(), "0"))
	if err != nil { // macOS has only one loopback address, which all programs share
		return net.JoinHostPort("127.0.0.1", FreePort(t))
	}
	defer l.Close()
	return l.Addr().String()
}

// FreePort reserves a TCP port of 127.0.0.1 until the test ends. The port is below the ephemeral
// range, so the system never assigns it to another socket.
func FreePort(t testing.TB) string {
	t.Helper()
	var err error
	for range 1000 {
		port := strconv.Itoa(10_000 + rand.IntN(10_000))
		if err = reserve(t, "127.0.0.1:"+port); err == nil {
			return port
		}
	}
	t.Fatalf("cannot find a free port: %v", err)
	return ""
}

// reserve claims a TCP address that is not in use. It holds the UDP port of the same number as a
// lock, which the tests in other processes see too.
func reserve(t testing.TB, address string) error {
	lock, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}

	l, err := net.Listen("tcp", address)
	if err != nil {
		_ = lock.Close()
		return err
	}
	t.Cleanup(func() { _ = lock.Close() })
	return l.Close()
}
