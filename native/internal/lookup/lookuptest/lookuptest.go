// Package lookuptest provides a name server for tests, which runs inside the process.
package lookuptest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// Resolver returns a resolver for which each name in the domain "test" has the address 127.0.0.1,
// after the given delay. Other names do not exist. Queries for the silent names get no answer.
func Resolver(delay time.Duration, silent ...string) *net.Resolver {
	return &net.Resolver{
		PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go answer(server, delay, silent)
			return patientConn{client}, nil
		},
	}
}

// A patientConn ignores the resolver's limit for one answer, so that any delay is possible.
type patientConn struct{ net.Conn }

func (patientConn) SetDeadline(time.Time) error { return nil }

// answer serves one query, in the format of DNS over TCP.
func answer(conn net.Conn, delay time.Duration, silent []string) {
	defer conn.Close()
	var size uint16
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return
	}
	query := make([]byte, size)
	var m dnsmessage.Message
	if _, err := io.ReadFull(conn, query); err != nil || m.Unpack(query) != nil {
		return
	}

	m.Response = true
	m.Authoritative = true
	switch q := m.Questions[0]; {
	case slices.Contains(silent, strings.TrimSuffix(q.Name.String(), ".")):
		_, _ = io.Copy(io.Discard, conn)
	case !strings.HasSuffix(q.Name.String(), ".test."):
		m.RCode = dnsmessage.RCodeNameError
	case q.Type == dnsmessage.TypeA:
		time.Sleep(delay)
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body:   &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}},
		}}
	}
	if b, err := m.Pack(); err == nil {
		_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
	}
}
