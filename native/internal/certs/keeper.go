// Package certs provides TLS support for a node and its tools: certificate files that can be
// replaced while the process runs, TLS listeners, the mapping from certificates to nodes, and a
// small certificate authority (CA) for setting up a first cluster.
//
// # Assumptions and limits
//
// Anyone who has the key of a trusted CA can impersonate any node or client. A certificate is
// checked when a connection is established. The connection stays open if the certificate expires or
// its CA is removed, but [Keeper.Watch] closes it if the certificate is revoked.
//
// # Refused files
//
// A running node refuses a changed file that has one of these faults, unless the previous file has
// it too:
//
//   - Any file: It is missing or cannot be parsed. Except for a key, that includes a damaged PEM
//     block or DER beside intact blocks.
//   - Certificate: It does not match the key, is outside its validity period, or is revoked. It
//     belongs to another node, lacks an advertised host or all previous names, or is not valid for
//     servers.
//   - Certificate for peers: In addition, the CA file does not verify it, its name is not allowed,
//     or it is not valid for clients.
//   - CA: It has no valid CA certificate. For peers, it does not verify the node's own certificate.
//
// If peers have their own files, the certificate for clients may come from any CA, but moving it to
// a CA of `synod cert` that the node does not trust needs a restart.
//
// At its start, a node has no previous file. It uses the intact part of a damaged certificate or CA
// file, with a warning, but it does not start with a damaged revocation list.
package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"
)

// Files are the names of PEM files, and the settings that go with them.
type Files struct {
	Cert string // the certificate, followed by any intermediate certificates
	Key  string
	// CA holds the CA certificates that verify the other end. Without it, a client trusts the
	// system's CAs, and a server cannot require client certificates.
	CA string
	// CRL holds lists of revoked certificates, in PEM or DER. It may be "".
	CRL string
	// Policy restricts the TLS versions and cipher suites. If it is nil, TLS 1.2 and later are
	// allowed, with Go's default cipher suites.
	Policy *Policy
}

// Use describes what a set of files is used for. Only Files is required.
type Use struct {
	Files Files
	// Peers is set if nodes present the certificate to each other, as servers and as clients.
	Peers bool
	// Hosts are the names and addresses at which the other ends reach this one.
	Hosts []string
	// Check must accept the certificate, both at the start and whenever it changes.
	Check func(*x509.Certificate) error
	// Identify must accept a new certificate if it accepts the one in use.
	Identify func(*x509.Certificate) error
	// Allowed restricts the certificates of the other ends.
	Allowed AllowedNames
}

// Keeper holds the certificates from a set of files, and rereads the files at each handshake. If a
// file becomes unusable, its previous contents stay in use.
type Keeper struct {
	*loader
	use Use

	credentials    *credentials
	expiryWarnedAt time.Time
	expiry         atomic.Pointer[Expiry]
}

// credentials holds the parsed certificates and revocation lists that a handshake needs.
type credentials struct {
	cert          *tls.Certificate // nil for a client that has none
	hasWholeChain bool             // no part of its file was damaged
	caBundle
	revocationList *revocationList // nil if there is no revocation list
}

// Open reads the files and returns a Keeper for them. If check is not nil, the certificate is a
// peer's, and must pass the check both now and whenever the files change.
func Open(files Files, log *slog.Logger, check func(*x509.Certificate) error) (*Keeper, error) {
	all, err := OpenAll(log, Use{Files: files, Peers: check != nil, Check: check})
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// OpenAll returns a Keeper for each use. A file that several of them share is read once, and a new
// version of it takes effect for all of them or for none.
func OpenAll(log *slog.Logger, uses ...Use) ([]*Keeper, error) {
	l := &loader{log: log}
	for _, use := range uses {
		l.keepers = append(l.keepers, &Keeper{loader: l, use: use, credentials: new(credentials)})
	}
	if err := l.load(l.readFiles()); err != nil {
		return nil, err
	}
	for _, k := range l.keepers {
		if k.use.Check != nil {
			if err := k.use.Check(k.credentials.cert.Leaf); err != nil {
				return nil, fmt.Errorf("%s: %w", k.use.Files.Cert, err)
			}
		}
		k.warnOfExpiry(time.Now())
	}
	return l.keepers, nil
}

// reload rereads the files and returns their contents, keeping the previous contents of any file
// that is unusable.
func (k *Keeper) reload() *credentials {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.refresh()
	k.warnOfExpiry(time.Now())
	return k.credentials
}

// current returns the credentials in use, without reading the files.
func (k *Keeper) current() *credentials {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.credentials
}

// UnnamedHosts returns those of Use.Hosts for which the certificate is not valid.
func (k *Keeper) UnnamedHosts() []string {
	leaf := k.current().cert.Leaf
	return slices.DeleteFunc(slices.Clone(k.use.Hosts),
		func(host string) bool { return leaf.VerifyHostname(host) == nil })
}

// Server returns a TLS configuration for listeners. ask is the policy for client certificates, and
// protocols lists the ALPN protocols in order of preference.
func (k *Keeper) Server(ask tls.ClientAuthType, protocols ...string) *tls.Config {
	verify := func(c tls.ConnectionState) error {
		return k.current().revocationList.checkChains(c.VerifiedChains...)
	}
	forClient := func(*tls.ClientHelloInfo) (*tls.Config, error) {
		m := k.reload()
		return k.use.Files.Policy.applyToTLSConfig(&tls.Config{
			Certificates: []tls.Certificate{*m.cert},
			ClientCAs:    m.trustedCAs,
			ClientAuth:   ask,
			NextProtos:   protocols,
			// A resumed session would skip verification, even if its CA has since been removed.
			SessionTicketsDisabled: true,
			VerifyPeerCertificate:  k.use.Allowed.verify,
			VerifyConnection:       verify,
		}), nil
	}
	return &tls.Config{GetConfigForClient: forClient, VerifyConnection: verify} // see Handshake
}

// Peer returns a TLS configuration for dialing other nodes. It verifies that their certificates
// come from the configured CAs, but does not check host names, because a node may move to another
// address. The caller must check which node a certificate belongs to.
func (k *Keeper) Peer() *tls.Config {
	return k.use.Files.Policy.applyToTLSConfig(&tls.Config{
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return k.reload().cert, nil
		},
		NextProtos: []string{"http/1.1"},
		// Skip the standard verification, which would check the host name and use a fixed set of
		// CAs. VerifyConnection verifies the chain against the current CAs instead.
		InsecureSkipVerify: true,
		// This is not part of VerifyConnection, which also verifies witnesses.
		VerifyPeerCertificate: k.use.Allowed.verify,
		VerifyConnection: func(c tls.ConnectionState) error {
			m := k.reload()
			chains, err := m.verifyServer(c.PeerCertificates, time.Now())
			if err != nil {
				// An open connection outlives its certificate, and must still be revocable.
				return cmp.Or(m.revocationList.checkChains(c.PeerCertificates), err)
			}
			return m.revocationList.checkChains(chains...)
		},
	})
}

// Client returns a TLS configuration for short-lived tools. It does not pick up later changes to
// the files.
func (k *Keeper) Client() *tls.Config {
	m := k.reload()
	c := &tls.Config{RootCAs: m.trustedCAs, MinVersion: tls.VersionTLS12}
	if m.cert != nil {
		// Always present the certificate, even if the server asks for another CA, so that the
		// server's error names the real problem.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return m.cert, nil
		}
	}
	return c
}
