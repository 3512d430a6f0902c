package cli

import (
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// ParseAddresses reads a list like 1=host:port,2=host:port.
func ParseAddresses(flag, list string) (map[paxos.NodeID]string, error) {
	all, at := map[paxos.NodeID]string{}, map[string]int{}
	if list == "" {
		return all, nil
	}
	for part := range strings.SplitSeq(list, ",") {
		number, address, _ := strings.Cut(strings.TrimSpace(part), "=")
		id, err := strconv.Atoi(number)
		if err != nil || id < 1 || id >= paxos.MaxNodes {
			return nil, fmt.Errorf("%s: %q: NUMBER=HOST:PORT is expected, the number from 1 to %d",
				flag, part, paxos.MaxNodes-1)
		}
		if !Dialable(address) {
			return nil, fmt.Errorf("%s: %q: HOST:PORT is expected behind %d=, the port from 1 to "+
				"65535", flag, part, id)
		}
		if _, twice := all[paxos.NodeID(id)]; twice {
			return nil, fmt.Errorf("%s: node %d is named twice", flag, id)
		}
		if other, taken := at[address]; taken {
			return nil, fmt.Errorf("%s: nodes %d and %d are both at %s", flag, other, id, address)
		}
		all[paxos.NodeID(id)], at[address] = address, id
	}
	return all, nil
}

// CheckURL checks an address that is passed on to others; it may be empty.
func CheckURL(flag, address string) error {
	u, err := url.Parse(address)
	if address == "" || err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" {
		return nil
	}
	return fmt.Errorf("%s %q: a URL like http://127.0.0.1:2379 is expected", flag, address)
}

// Dialable reports whether address is a host and a port that one can connect to.
func Dialable(address string) bool {
	host, port, err := net.SplitHostPort(address)
	n, notNumber := strconv.Atoi(port)
	return err == nil && notNumber == nil && host != "" && n >= 1 && n <= 65535
}

// IsLoopback reports whether host names this machine.
func IsLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// HostOf is the host of host:port, or of a URL; "" if there is none.
func HostOf(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Hostname()
	}
	host, _, _ := net.SplitHostPort(address)
	return host
}
