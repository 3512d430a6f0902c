package serve

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// tlsFlags are the TLS flags of `synod serve`. They have the same names as in etcd.
type tlsFlags struct {
	clientFiles, peerFiles certs.Files
	allowedPeers           certs.AllowedNames
	clientAuth             bool
	minVersion             string
	cipherSuites           []string
	isFlagSet              func(flag string) bool
}

func (f *tlsFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.clientFiles.Cert, "cert-file", "",
		"certificate `FILE` of this node, in PEM format; it enables TLS on the client and HTTP listeners and, with a CA file, on the peer listener; 'synod cert' creates one")
	flags.StringVar(&f.clientFiles.Key, "key-file", "", "private key `FILE` for --cert-file")
	flags.StringVar(&f.clientFiles.CA, "trusted-ca-file", "",
		"CA bundle `FILE` that verifies the certificates of clients and other nodes")
	flags.BoolVar(&f.clientAuth, "client-cert-auth", false,
		"require client certificates (default: on with --trusted-ca-file)")

	flags.StringVar(&f.peerFiles.Cert, "peer-cert-file", "",
		"certificate `FILE` for connections between nodes (default: --cert-file)")
	flags.StringVar(&f.peerFiles.Key, "peer-key-file", "",
		"private key `FILE` for --peer-cert-file")
	flags.StringVar(&f.peerFiles.CA, "peer-trusted-ca-file", "",
		"CA bundle `FILE` that verifies other nodes (default: --trusted-ca-file)")
	flags.StringSliceVar(&f.allowedPeers.CommonNames, "peer-cert-allowed-cn", nil,
		"accept another node only if its certificate has one of these common `NAMES`; use it if the CA also signs for applications")
	flags.StringSliceVar(&f.allowedPeers.Hosts, "peer-cert-allowed-hostname", nil,
		"accept another node only if its certificate is valid for one of these `HOSTS`")

	flags.StringVar(&f.clientFiles.CRL, "client-crl-file", "",
		"certificate revocation list `FILE`, in PEM or DER format, which you can replace at any time; 'synod cert revoke' writes one")
	flags.StringVar(&f.peerFiles.CRL, "peer-crl-file", "",
		"certificate revocation list `FILE` for other nodes (default: --client-crl-file)")
	flags.StringVar(&f.minVersion, "tls-min-version", "TLS1.2",
		"minimum TLS `VERSION`: TLS1.2 or TLS1.3")
	flags.StringSliceVar(&f.cipherSuites, "cipher-suites", nil,
		"allowed TLS 1.2 cipher suites for clients and nodes, as `NAME,NAME` (default: Go's default suites)")

	f.isFlagSet = flags.Changed
}

// setDefaultsAndValidate fills in the defaults, and checks that the combination of files is valid.
func (f *tlsFlags) setDefaultsAndValidate() error {
	c := &f.clientFiles
	p := &f.peerFiles
	if !f.isFlagSet("client-cert-auth") {
		f.clientAuth = c.CA != ""
	}

	switch {
	case (c.Cert == "") != (c.Key == ""):
		return errors.New("--cert-file and --key-file must be given together")
	case (p.Cert == "") != (p.Key == ""):
		return errors.New("--peer-cert-file and --peer-key-file must be given together")
	case c.Cert == "" && c.CA != "":
		return errors.New("--trusted-ca-file needs --cert-file, the certificate of this node")
	case f.clientAuth && c.CA == "":
		return errors.New("--client-cert-auth needs --trusted-ca-file, the CA that verifies client certificates")
	}

	if p.Cert == "" {
		p.Cert = c.Cert
		p.Key = c.Key
	}
	if p.CA == "" {
		p.CA = c.CA
	}
	if p.Cert == "" && p.CA != "" {
		return errors.New("--peer-trusted-ca-file needs --peer-cert-file, the certificate of this node")
	}

	// A revocation list without a CA would protect nothing, because no certificates are requested.
	switch {
	case c.CRL != "" && c.CA == "":
		return errors.New("--client-crl-file needs --trusted-ca-file")
	case p.CRL != "" && p.CA == "":
		return errors.New("--peer-crl-file needs --peer-trusted-ca-file or --trusted-ca-file")
	}
	p.CRL = cmp.Or(p.CRL, c.CRL)

	policy, err := certs.ParsePolicy(f.minVersion, f.cipherSuites)
	c.Policy = policy
	p.Policy = policy
	return err
}

// validateAllowedPeers refuses a restriction of peers that would not be enforced.
func (f *tlsFlags) validateAllowedPeers(insecure bool) error {
	flag := "--peer-cert-allowed-cn"
	names := f.allowedPeers.CommonNames
	if hosts := f.allowedPeers.Hosts; len(names) == 0 {
		flag = "--peer-cert-allowed-hostname"
		names = hosts
	} else if len(hosts) > 0 {
		return errors.New("give either --peer-cert-allowed-cn or --peer-cert-allowed-hostname")
	}
	for i := range names {
		names[i] = strings.TrimSpace(names[i])
	}
	switch {
	case len(names) == 0:
	case slices.Contains(names, ""):
		return errors.New(flag + " has an empty name; remove the extra comma")
	case !f.peerTLSEnabled():
		return errors.New(flag + " needs --peer-trusted-ca-file or --trusted-ca-file")
	case insecure:
		return errors.New(flag + " cannot be combined with --insecure, which admits peers without a certificate")
	}
	return nil
}

// peerTLSEnabled reports whether mutual TLS between nodes is fully configured.
func (f *tlsFlags) peerTLSEnabled() bool { return f.peerFiles.Cert != "" && f.peerFiles.CA != "" }

// serverTLS is the TLS configuration of a server. Without TLS, both Keepers are nil.
type serverTLS struct {
	clientCerts *certs.Keeper // for the client and HTTP listeners
	peerCerts   *certs.Keeper
	// requireClientCert is set if clients must present a certificate.
	requireClientCert bool
	// allowPlaintext is set if plaintext connections are also allowed.
	allowPlaintext bool
	log            *slog.Logger
}

// loadCertificates loads the certificates for all ports of p.
func (f *serveFlags) loadCertificates(p *serverConfig) (serverTLS, error) {
	s := serverTLS{requireClientCert: f.tls.clientAuth, allowPlaintext: f.insecure, log: p.log}
	if err := f.tls.validateAllowedPeers(f.insecure); err != nil {
		return s, err
	}

	var uses []certs.Use
	if f.tls.clientFiles.Cert != "" {
		uses = append(uses, certs.Use{
			Files:    f.tls.clientFiles,
			Hosts:    p.clientHosts(),
			Identify: f.checkOwnCertificate,
		})
	}
	if f.tls.peerTLSEnabled() {
		uses = append(uses, certs.Use{
			Files:   f.tls.peerFiles,
			Peers:   true,
			Hosts:   specificHosts(p.node.Peers[p.node.Node]),
			Check:   f.checkOwnCertificate,
			Allowed: f.tls.allowedPeers,
		})
	}

	keepers, err := certs.OpenAll(p.log, uses...)
	if err != nil {
		return s, err
	}
	for i, use := range uses {
		if use.Peers {
			s.peerCerts = keepers[i]
		} else {
			s.clientCerts = keepers[i]
		}
	}

	if s.clientCerts != nil && len(s.clientCerts.UnnamedHosts()) > 0 {
		p.log.Warn("the certificate is not valid for this node's address, so clients may refuse it",
			"hosts", strings.Join(s.clientCerts.UnnamedHosts(), ","),
			"remedy", health.CertificateMismatch.New().At(p.node.Node, true).Do)
	}
	if key := f.tls.clientFiles.Key; f.folder != "" && certs.IsExposed(key) {
		p.log.Warn("every user of this machine can read the key; run `chmod 600` on it",
			"file", key)
	}
	if f.insecure && len(uses) > 0 {
		p.log.Warn("--insecure is set: accepting plaintext connections as well as TLS")
	}

	return s, nil
}

// clientHosts returns the hosts that clients are told to connect to.
func (sc *serverConfig) clientHosts() (hosts []string) {
	if len(sc.advertiseClientURLs) > 0 {
		return specificHosts(sc.advertiseClientURLs...)
	}
	for _, port := range sc.ports {
		if port.role == clientListener && port.usesTLS {
			hosts = append(hosts, specificHosts(port.address)...)
		}
	}
	return hosts
}

// specificHosts returns the hosts of addresses or URLs, without those like 0.0.0.0.
func specificHosts(addresses ...string) (hosts []string) {
	for _, address := range addresses {
		if host := cli.HostOf(address); addressScopeOf(host) != scopeUnspecified {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// checkOwnCertificate rejects a certificate that names a different node, because all peers would
// reject it too. A certificate that names no node is accepted here: only the peers can check it,
// against the host that they dial.
func (f *serveFlags) checkOwnCertificate(cert *x509.Certificate) error {
	if !certs.NamesNodes(cert) {
		return nil
	}
	return certs.Belongs(cert, f.clusterName, uint8(f.nodeID), "")
}

// urlScheme returns the URL scheme for clients and browsers. It stays http:// while plaintext
// connections are allowed, so that clients without TLS can use the URLs.
func (s *serverTLS) urlScheme() string {
	if s.clientCerts == nil || s.allowPlaintext {
		return "http://"
	}
	return "https://"
}

// certExpiryMetrics returns gauges with the expiry times of the certificates.
func (s *serverTLS) certExpiryMetrics() (all []prometheus.Collector) {
	byPort := map[string]*certs.Keeper{"clients": s.clientCerts, "peers": s.peerCerts}
	for port, files := range byPort {
		if files != nil {
			all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name:        "synod_certificate_expiry_timestamp_seconds",
				Help:        "Earliest expiry in a port's certificate chain, as a Unix time.",
				ConstLabels: prometheus.Labels{"port": port},
			}, func() float64 { return float64(files.Expires().Unix()) }))
		}
	}
	return all
}

// wrapListener wraps the listener of p in TLS, if p uses TLS. A peer listener passes the
// certificates that it refuses to onInvalid.
func (s *serverTLS) wrapListener(p *listenPort, onInvalid func(*x509.Certificate)) {
	if !p.usesTLS {
		return
	}

	name := "page"
	files := s.clientCerts
	ask := tls.NoClientCert
	speak := []string{"h2", "http/1.1"}
	switch {
	case p.role == peerListener:
		name = "peers"
		files = s.peerCerts
		ask = tls.RequireAndVerifyClientCert
		speak = speak[1:]
	case p.role == clientListener:
		name = "clients"
		if s.requireClientCert {
			ask = tls.RequireAndVerifyClientCert
		}
	// Monitoring tools have no certificate, so make it optional here. The HTTP handler decides
	// which paths require one.
	case s.requireClientCert:
		ask = tls.VerifyClientCertIfGiven
	}

	if p.role != peerListener {
		onInvalid = nil
	}
	p.listener = certs.Listen(p.listener, certs.ListenOptions{
		TLS:       files.Server(ask, speak...),
		Plain:     s.allowPlaintext && !p.hasURLScheme,
		Name:      name,
		Logger:    s.log,
		OnInvalid: onInvalid,
	})
}
