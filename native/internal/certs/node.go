package certs

import (
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// scheme begins the URI in a certificate that says to which node it belongs. There is no host in
// it: RFC 5280 asks for a full domain name there, and a cluster has none.
const scheme = "synod"

// NodeURI is the name of a node in its certificate, among the subject's alternative names:
// synod:CLUSTER/node/NUMBER.
func NodeURI(cluster string, node uint8) *url.URL {
	return &url.URL{Scheme: scheme,
		Opaque: url.PathEscape(cluster) + "/node/" + strconv.Itoa(int(node))}
}

// Belongs returns why a certificate is not that of a node. One that names nodes is that of these
// alone. One that names none, as those of other authorities, must be good for one of the
// hosts at which the node is known to be.
func Belongs(cert *x509.Certificate, cluster string, node uint8, hosts ...string) error {
	want := NodeURI(cluster, node).String()
	names := nodeNames(cert)
	switch {
	case slices.Contains(names, want):
		return nil
	case len(names) > 0:
		return fmt.Errorf("the certificate belongs to %s, and not to %s",
			strings.Join(names, " and "), want)
	case len(hosts) == 0:
		return fmt.Errorf("the address of node %d is unknown, and its certificate names no node: "+
			"use `synod member add %d --address`", node, node)
	case !slices.ContainsFunc(hosts, func(h string) bool { return cert.VerifyHostname(h) == nil }):
		return fmt.Errorf("the certificate names neither %s nor %s, where node %d is known to be",
			want, strings.Join(hosts, " or "), node)
	}
	return nil
}

// NamesNodes reports whether a certificate says to which nodes it belongs.
func NamesNodes(cert *x509.Certificate) bool { return len(nodeNames(cert)) > 0 }

func nodeNames(cert *x509.Certificate) (names []string) {
	for _, uri := range cert.URIs {
		if uri.Scheme == scheme {
			names = append(names, uri.String())
		}
	}
	return names
}

// IsHost reports whether a text can stand in a certificate as a host: an IP address, or a name,
// whose first part may be a star for all.
func IsHost(host string) bool {
	if net.ParseIP(host) != nil {
		return true
	}
	last := ""
	for last = range strings.SplitSeq(strings.TrimPrefix(host, "*."), ".") {
		if last == "" || len(last) > 63 || strings.Trim(last, labelBytes) != "" {
			return false
		}
	}
	// 10.0.0.300 is no name, but an address with a mistake.
	return len(host) <= 253 && strings.Trim(last, "0123456789") != ""
}

const labelBytes = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
