package web

import (
	"net"
	"net/url"
	"slices"
	"strings"
)

// allowedHosts lists the host names under which the page may be requested, in lower case and
// without ports.
//
// The list guards against DNS rebinding, in which an attacker points a web page's host name at this
// server so that the browser lets the page read its responses. Only the name matters for that
// attack, so the port is ignored, and may belong to a tunnel or proxy. IP addresses and localhost
// cannot be rebound, and are always allowed.
type allowedHosts []string

func (o *Options) allowedHosts() (out allowedHosts) {
	for _, host := range append([]string{o.Address}, o.Hosts...) {
		out = append(out, hostName(host))
	}
	return out
}

func (h allowedHosts) has(host string) bool {
	name := hostName(host)
	return name == "localhost" || strings.HasSuffix(name, ".localhost") ||
		net.ParseIP(name) != nil ||
		(name != "" && slices.Contains(h, name))
}

// hostName returns the normalized host name in a Host header or address, without the port.
func hostName(host string) string {
	name := (&url.URL{Host: host}).Hostname()
	return strings.ToLower(strings.TrimSuffix(name, "."))
}

// isPublicPath reports whether a path is served under any host name. Monitoring systems and load
// balancers use names that a node cannot know. A foreign web page that reads these paths sees
// counters and states, but no keys or values, and cannot change anything.
func isPublicPath(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch first {
	case "health", "healthz", "livez", "readyz", "version", "metrics":
		return true
	}
	return false
}
