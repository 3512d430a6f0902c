package serve

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/synodlab/synod/native/internal/certs"
)

// tlsFlags are the flags of `synod serve` that name certificates. Their names are etcd's.
type tlsFlags struct {
	clients, peers certs.Files
	clientAuth     bool
	minVersion     string
	suites         []string
	authSet        func() bool // --client-cert-auth was given
}

func (f *tlsFlags) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.clients.Cert, "cert-file", "",
		"`FILE` with this node's certificate, in PEM: all three listeners then speak TLS, and no "+
			"longer anything else; 'synod cert' makes one")
	flags.StringVar(&f.clients.Key, "key-file", "", "`FILE` with the key of --cert-file")
	flags.StringVar(&f.clients.CA, "trusted-ca-file", "",
		"`FILE` with the authorities of which certificates of clients and other nodes must come")
	flags.BoolVar(&f.clientAuth, "client-cert-auth", false,
		"demand certificates of clients; without it: if --trusted-ca-file is given")
	flags.StringVar(&f.peers.Cert, "peer-cert-file", "",
		"`FILE` with a certificate for the connections between nodes; without it: --cert-file")
	flags.StringVar(&f.peers.Key, "peer-key-file", "", "`FILE` with the key of --peer-cert-file")
	flags.StringVar(&f.peers.CA, "peer-trusted-ca-file", "",
		"`FILE` with the authorities of other nodes' certificates; without it: --trusted-ca-file")
	flags.StringVar(&f.clients.CRL, "client-crl-file", "",
		"`FILE` that lists revoked certificates, in PEM or DER; 'synod cert revoke' writes one")
	flags.StringVar(&f.peers.CRL, "peer-crl-file", "",
		"`FILE` that lists revoked certificates of nodes; without it: --client-crl-file")
	flags.StringVar(&f.minVersion, "tls-min-version", "TLS1.2",
		"oldest `VERSION` of TLS that is spoken: TLS1.2 or TLS1.3")
	flags.StringSliceVar(&f.suites, "cipher-suites", nil,
		"the cipher suites of TLS 1.2 that are allowed, as `NAME,NAME`; without it: those of Go")
	f.authSet = func() bool { return flags.Changed("client-cert-auth") }
}

// complete fills in what was left open, and checks which files go together.
func (f *tlsFlags) complete() error {
	c, p := &f.clients, &f.peers
	if !f.authSet() {
		f.clientAuth = c.CA != ""
	}
	switch {
	case (c.Cert == "") != (c.Key == ""):
		return errors.New("--cert-file and --key-file belong together: both are expected, or none")
	case (p.Cert == "") != (p.Key == ""):
		return errors.New("--peer-cert-file and --peer-key-file belong together: both are " +
			"expected, or none")
	case c.Cert == "" && c.CA != "":
		return errors.New("--trusted-ca-file needs a certificate of this node, too: --cert-file")
	case f.clientAuth && c.CA == "":
		return errors.New("--client-cert-auth needs --trusted-ca-file: the authority of which " +
			"the clients' certificates come")
	}
	if p.Cert == "" {
		p.Cert, p.Key = c.Cert, c.Key
	}
	if p.CA == "" {
		p.CA = c.CA
	}
	if p.Cert == "" && p.CA != "" {
		return errors.New("--peer-trusted-ca-file needs a certificate of this node, too: " +
			"--peer-cert-file")
	}
	// A list without an authority would protect nothing, since no certificates are asked for.
	switch {
	case c.CRL != "" && c.CA == "":
		return errors.New("--client-crl-file needs --trusted-ca-file")
	case p.CRL != "" && p.CA == "":
		return errors.New("--peer-crl-file needs --peer-trusted-ca-file or --trusted-ca-file")
	}
	p.CRL = cmp.Or(p.CRL, c.CRL)
	policy, err := certs.ParsePolicy(f.minVersion, f.suites)
	c.Policy, p.Policy = policy, policy
	return err
}

// securesPeers reports whether there is all that mutual TLS between nodes needs.
func (f *tlsFlags) securesPeers() bool { return f.peers.Cert != "" && f.peers.CA != "" }

// security is the TLS of a server: both are nil without.
type security struct {
	clients *certs.Keeper // of the listeners for clients and the page
	peers   *certs.Keeper
	// demand says that clients must have certificates.
	demand bool
	// plain lets in who speaks no TLS, too.
	plain bool
	log   *slog.Logger
}

// open reads the certificates.
func (f *serveFlags) openSecurity(log *slog.Logger) (s security, err error) {
	s = security{demand: f.tls.clientAuth, plain: f.insecure, log: log}
	if f.tls.clients.Cert != "" {
		if s.clients, err = certs.Open(f.tls.clients, log, nil); err != nil {
			return s, err
		}
	}
	if f.tls.securesPeers() {
		if s.peers, err = certs.Open(f.tls.peers, log, f.ownCertificate); err != nil {
			return s, err
		}
	}
	if f.insecure && (s.clients != nil || s.peers != nil) {
		log.Warn("--insecure: connections without TLS are let in, beside those with it")
	}
	return s, nil
}

// ownCertificate refuses the certificate of another node, which all others would refuse. One that
// names no node is left to them: they know where they look for this one.
func (f *serveFlags) ownCertificate(cert *x509.Certificate) error {
	if !certs.NamesNodes(cert) {
		return nil
	}
	return certs.Belongs(cert, f.cluster, uint8(f.node), "")
}

// scheme begins the URLs at which clients and browsers come. While there are clients without TLS,
// they must be able to use what they are told.
func (s *security) scheme() string {
	if s.clients == nil || s.plain {
		return "http://"
	}
	return "https://"
}

// metrics tell when the certificates end.
func (s *security) metrics() (all []prometheus.Collector) {
	for port, files := range map[string]*certs.Keeper{"clients": s.clients, "peers": s.peers} {
		if files != nil {
			all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name:        "synod_certificate_expiry_timestamp_seconds",
				Help:        "When the certificate of a port ends, in seconds since 1970.",
				ConstLabels: prometheus.Labels{"port": port},
			}, func() float64 { return float64(files.Expires().Unix()) }))
		}
	}
	return all
}

// secure puts TLS before a port that speaks it.
func (s *security) secure(p *port) {
	if !p.secure {
		return
	}
	name, files, ask, speak := "page", s.clients, tls.NoClientCert, []string{"h2", "http/1.1"}
	switch {
	case p.role == peerListener:
		name, files, ask, speak = "peers", s.peers, tls.RequireAndVerifyClientCert, speak[1:]
	case p.role == clientListener:
		if name = "clients"; s.demand {
			ask = tls.RequireAndVerifyClientCert
		}
	case s.demand: // the page decides for each path, since monitoring has no certificate
		ask = tls.VerifyClientCertIfGiven
	}
	p.listener = certs.Listen(p.listener, certs.ListenOptions{TLS: files.Server(ask, speak...),
		Plain: s.plain && !p.explicit, Name: name, Logger: s.log})
}
