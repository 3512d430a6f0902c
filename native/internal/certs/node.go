package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// nodeURIScheme is the scheme of the URI that identifies a node in a certificate. The URI has no
// host part, because RFC 5280 requires a fully qualified domain name there, which a cluster does
// not have.
const nodeURIScheme = "synod"

// NodeURI returns the URI that identifies a node among its certificate's subject alternative names:
// synod:CLUSTER/node/NUMBER.
func NodeURI(cluster string, node uint8) *url.URL {
	return &url.URL{
		Scheme: nodeURIScheme,
		Opaque: url.PathEscape(cluster) + "/node/" + strconv.Itoa(int(node)),
	}
}

// Belongs returns an error unless the certificate belongs to the given node. A certificate with
// node URIs belongs only to the nodes that it names. A certificate without any, as other CAs
// usually issue, must be valid for one of hosts, the node's known addresses.
func Belongs(cert *x509.Certificate, cluster string, node uint8, hosts ...string) error {
	want := NodeURI(cluster, node).String()
	names := nodeURIsInCert(cert)
	switch {
	case slices.Contains(names, want):
		return nil
	case len(names) > 0:
		return fmt.Errorf("the certificate belongs to %s, not to %s",
			strings.Join(names, " and "), want)
	case len(hosts) == 0:
		return fmt.Errorf(
			"the address of node %d is unknown, and its certificate names no node: use `synod member add %d --address`",
			node, node)
	case !slices.ContainsFunc(hosts, func(h string) bool { return cert.VerifyHostname(h) == nil }):
		return fmt.Errorf("the certificate names neither %s nor %s, the known address of node %d",
			want, strings.Join(hosts, " or "), node)
	}
	return nil
}

// NamesNodes reports whether a certificate contains any node URI.
func NamesNodes(cert *x509.Certificate) bool { return len(nodeURIsInCert(cert)) > 0 }

func nodeURIsInCert(cert *x509.Certificate) (names []string) {
	for _, uri := range cert.URIs {
		if uri.Scheme == nodeURIScheme {
			names = append(names, uri.String())
		}
	}
	return names
}

// clustersInCert returns the cluster of each node URI in a certificate.
func clustersInCert(cert *x509.Certificate) (names []string) {
	for _, uri := range cert.URIs {
		escaped, _, _ := strings.Cut(uri.Opaque, "/")
		if name, err := url.PathUnescape(escaped); err == nil && uri.Scheme == nodeURIScheme {
			names = append(names, name)
		}
	}
	return names
}

// AllowedNames holds the values of --peer-cert-allowed-cn and --peer-cert-allowed-hostname. An
// empty list allows every certificate.
type AllowedNames struct{ CommonNames, Hosts []string }

func (a AllowedNames) check(cert *x509.Certificate) error {
	name := cert.Subject.CommonName
	isValidFor := func(host string) bool { return cert.VerifyHostname(host) == nil }
	switch {
	case len(a.CommonNames) > 0 && !slices.Contains(a.CommonNames, name):
		return fmt.Errorf("the common name %q is not in --peer-cert-allowed-cn", name)
	case len(a.Hosts) > 0 && !slices.ContainsFunc(a.Hosts, isValidFor):
		return fmt.Errorf("the certificate %q names no host in --peer-cert-allowed-hostname", name)
	}
	return nil
}

// verify implements tls.Config.VerifyPeerCertificate.
func (a AllowedNames) verify(chain [][]byte, _ [][]*x509.Certificate) error {
	if len(a.CommonNames)+len(a.Hosts) == 0 || len(chain) == 0 {
		return nil // tls.Config.ClientAuth decides whether a certificate is required
	}
	cert, err := x509.ParseCertificate(chain[0])
	if err != nil {
		return err
	}
	if err := a.check(cert); err != nil {
		// With this type, the listener reports the certificate, so that a voter who is missing from
		// the list is not taken for lost and replaced.
		return &tls.CertificateVerificationError{
			Err:                    err,
			UnverifiedCertificates: []*x509.Certificate{cert},
		}
	}
	return nil
}

// IsHost reports whether host is valid as a host in a certificate: an IP address, or a DNS name
// whose first label may be the wildcard "*".
func IsHost(host string) bool {
	if net.ParseIP(host) != nil {
		return true
	}
	last := ""
	for last = range strings.SplitSeq(strings.TrimPrefix(host, "*."), ".") {
		if last == "" || len(last) > 63 || strings.Trim(last, dnsLabelChars) != "" {
			return false
		}
	}
	// Reject an all-numeric last label: 10.0.0.300 is a mistyped address, not a name.
	return len(host) <= 253 && strings.Trim(last, "0123456789") != ""
}

const dnsLabelChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
