package netns

import (
	"net"
	"net/netip"
	"os"
	"sync/atomic"

	"golang.org/x/net/dns/dnsmessage"
)

// A NameServer runs in the router, and knows the first PeerIP of each host of one network.
type NameServer struct {
	conn      net.PacketConn
	addresses map[string][4]byte // by fully qualified name
	silent    atomic.Bool
	ignored   atomic.Int32
}

// UseNameServers makes the hosts look up each other's names at two name servers, instead of in
// their hosts files. It returns the one that they ask first.
func (n *Network) UseNameServers() (*NameServer, error) {
	addresses := map[string][4]byte{}
	for _, h := range n.Hosts {
		addresses[h.Name+"."] = netip.MustParseAddr(h.PeerIP).As4()
	}

	settings := ""
	for _, h := range n.Hosts[:2] {
		router := h.subnet + ".254"
		conn, err := net.ListenPacket("udp", router+":53")
		if err != nil {
			return nil, err
		}
		server := &NameServer{conn: conn, addresses: addresses}
		n.nameServers = append(n.nameServers, server)
		go server.serve()
		settings += "nameserver " + router + "\n"
	}

	for _, h := range n.Hosts {
		file := h.hostsFile + ".resolv"
		if err := os.WriteFile(file, []byte(settings), 0o644); err != nil {
			return nil, err
		}
		err := h.Shell(`echo 127.0.0.1 localhost > "$1"; mount --bind "$2" /etc/resolv.conf`,
			h.hostsFile, file)
		if err != nil {
			return nil, err
		}
	}
	return n.nameServers[0], nil
}

// Silence makes the server ignore all further queries, as if its machine had lost power.
func (s *NameServer) Silence() { s.silent.Store(true) }

// HasIgnoredQuery reports whether a query has arrived since Silence was called.
func (s *NameServer) HasIgnoredQuery() bool { return s.ignored.Load() > 0 }

func (s *NameServer) serve() {
	packet := make([]byte, 1500)
	for {
		size, sender, err := s.conn.ReadFrom(packet)
		if err != nil {
			return // the network has been closed
		}
		var m dnsmessage.Message
		if s.silent.Load() {
			s.ignored.Add(1)
		} else if m.Unpack(packet[:size]) == nil && len(m.Questions) == 1 {
			s.answer(&m, sender)
		}
	}
}

func (s *NameServer) answer(m *dnsmessage.Message, to net.Addr) {
	m.Response = true
	m.Authoritative = true
	q := m.Questions[0]
	if address, known := s.addresses[q.Name.String()]; !known {
		m.RCode = dnsmessage.RCodeNameError
	} else if q.Type == dnsmessage.TypeA {
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body:   &dnsmessage.AResource{A: address},
		}}
	}
	if packet, err := m.Pack(); err == nil {
		_, _ = s.conn.WriteTo(packet, to) // a resolver repeats a query that gets no answer
	}
}
