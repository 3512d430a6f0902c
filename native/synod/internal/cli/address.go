package cli

import (
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// ParseAddresses parses a list like 1=host:port,2=host:port. Errors mention flag.
func ParseAddresses(flag, list string) (map[paxos.NodeID]string, error) {
	all := map[paxos.NodeID]string{}
	at := map[string]int{}
	if list == "" {
		return all, nil
	}

	for part := range strings.SplitSeq(list, ",") {
		number, address, _ := strings.Cut(strings.TrimSpace(part), "=")
		id, err := strconv.Atoi(number)
		if err != nil || id < 1 || id >= paxos.MaxNodes {
			return nil, fmt.Errorf("%s: %q: must be NUMBER=HOST:PORT, with a number from 1 to %d",
				flag, part, paxos.MaxNodes-1)
		}
		if !Dialable(address) {
			return nil, fmt.Errorf("%s: %q: must be %d=HOST:PORT, with a port from 1 to 65535",
				flag, part, id)
		}
		if _, twice := all[paxos.NodeID(id)]; twice {
			return nil, fmt.Errorf("%s: node %d is listed twice", flag, id)
		}
		if other, taken := at[address]; taken {
			return nil, fmt.Errorf("%s: nodes %d and %d are both at %s", flag, other, id, address)
		}

		all[paxos.NodeID(id)] = address
		at[address] = id
	}

	return all, nil
}

// CheckURL checks that the value of a flag is either empty or an http or https URL with a host.
func CheckURL(flag, address string) error {
	u, err := url.Parse(address)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
	if address == "" || isHTTP {
		return nil
	}
	return fmt.Errorf("%s %q: must be a URL like http://127.0.0.1:2379", flag, address)
}

// Dialable reports whether address has the form HOST:PORT, with a host and a port from 1 to 65535.
func Dialable(address string) bool {
	host, port, err := net.SplitHostPort(address)
	n, notNumber := strconv.Atoi(port)
	return err == nil && notNumber == nil && host != "" && n >= 1 && n <= 65535
}

// IsLoopback reports whether host is localhost or a loopback IP address.
func IsLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// HostOf returns the host in host:port or in a URL, or "" if there is none.
func HostOf(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Hostname()
	}
	host, _, _ := net.SplitHostPort(address)
	return host
}
