package rsm

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// alpnProtocols holds both versions of HTTP, because peers use only the first and gRPC clients only
// the second.
var alpnProtocols = []string{"http/1.1", "h2"}

// tlsConfigs returns the settings for accepting connections and for dialing peers. Both are nil if
// the node does not use TLS.
func (c *Config) tlsConfigs(cfg *base.Config) (accept, dial *tls.Config, err error) {
	// Check that the certificate belongs to this node, because every peer would refuse it
	// otherwise.
	isOwn := func(cert *x509.Certificate) error {
		if cert == nil || !certs.NamesNodes(cert) {
			return nil
		}
		if err := certs.Belongs(cert, cfg.Cluster, uint8(cfg.Node), ""); err != nil {
			return fmt.Errorf("%w (see Config.Cluster and Config.Node)", err)
		}
		return nil
	}

	switch t := c.TLS; {
	case c.CertFile != "":
		names := certs.Files{Cert: c.CertFile, Key: c.KeyFile, CA: c.CAFile}
		files, err := certs.Open(names, cfg.Logger, isOwn)
		if err != nil {
			return nil, nil, err
		}
		return files.Server(tls.VerifyClientCertIfGiven, alpnProtocols...), files.Peer(), nil
	case t == nil:
		return nil, nil, nil
	case t.RootCAs == nil:
		// With the system's roots, the owner of any public certificate could change the members.
		return nil, nil, errors.New("Config.TLS needs RootCAs, the CAs of the group")
	case t.InsecureSkipVerify && t.VerifyConnection == nil && t.VerifyPeerCertificate == nil:
		return nil, nil, errors.New("Config.TLS sets InsecureSkipVerify without VerifyConnection")
	case len(t.Certificates) > 0:
		if err := isOwn(t.Certificates[0].Leaf); err != nil {
			return nil, nil, err
		}
	case t.GetClientCertificate == nil || (t.GetCertificate == nil && t.GetConfigForClient == nil):
		return nil, nil, errors.New(
			"Config.TLS needs Certificates, or both GetCertificate and GetClientCertificate")
	}

	dial = c.TLS.Clone()
	dial.NextProtos = alpnProtocols[:1]
	return withClientCertCheck(c.TLS, cmp.Or(c.TLS.ClientCAs, c.TLS.RootCAs)), dial, nil
}

// withClientCertCheck returns a copy of t that verifies the certificates of clients, against cas
// unless t has ClientCAs.
func withClientCertCheck(t *tls.Config, cas *x509.CertPool) *tls.Config {
	t = t.Clone()
	t.NextProtos = alpnProtocols
	t.ClientCAs = cmp.Or(t.ClientCAs, cas)
	if t.ClientAuth == tls.RequireAnyClientCert {
		t.ClientAuth = tls.RequireAndVerifyClientCert
	}
	t.ClientAuth = max(t.ClientAuth, tls.VerifyClientCertIfGiven)
	if get := t.GetConfigForClient; get != nil {
		t.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := get(hello)
			if chosen != nil {
				chosen = withClientCertCheck(chosen, cas)
			}
			return chosen, err
		}
	}
	return t
}
