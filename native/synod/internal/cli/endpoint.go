package cli

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
)

// An Endpoint is an address at which a node serves clients.
type Endpoint struct {
	Network, Address string // as for net.Dial and net.Listen
	Scheme           string // http, https, unix or unixs; "" for a plain HOST:PORT
}

// ParseEndpoint parses HOST:PORT, or a URL in one of the forms that etcd accepts. It allows an
// empty host and port 0, which only a listener can use.
func ParseEndpoint(text string) (Endpoint, error) {
	e := Endpoint{Network: "tcp", Address: strings.TrimSpace(text)}
	scheme, rest, _ := strings.Cut(e.Address, ":")
	_, notPort := strconv.Atoi(rest) // in "unix:2379" or "http:2379", the first part is a host name
	if notPort != nil && slices.Contains([]string{"http", "https", "unix", "unixs"}, scheme) {
		e.Scheme = scheme
		e.Address = strings.TrimPrefix(rest, "//")
	}
	if strings.HasPrefix(e.Scheme, "unix") {
		e.Network = "unix"
		if e.Address == "" {
			return e, errors.New("the socket path is missing")
		}
		return e, nil
	}
	e.Address = strings.TrimSuffix(e.Address, "/")
	_, port, err := net.SplitHostPort(e.Address)
	if err != nil {
		return e, errors.New("must be HOST:PORT")
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65535 {
		return e, errors.New("must have a port from 0 to 65535")
	}
	return e, nil
}

// Secure reports whether the endpoint uses TLS. Without a scheme, it returns byDefault.
func (e Endpoint) Secure(byDefault bool) bool {
	return strings.HasSuffix(e.Scheme, "s") || (e.Scheme == "" && byDefault)
}
