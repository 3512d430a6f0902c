package serve

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/synodlab/synod/native/internal/certs"
)

// tlsFlags are the flags of `synod serve` that name certificates. Their names are etcd's.
type tlsFlags struct {
	clients, peers certs.Files
	clientAuth     bool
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
	return nil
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

// listen puts TLS before the listeners for which there are certificates.
func (s *security) listen(listeners *[3]net.Listener) {
	clients := tls.NoClientCert
	page := clients
	if s.demand {
		// The page tells by itself who needs a certificate: probes and monitoring have none.
		clients, page = tls.RequireAndVerifyClientCert, tls.VerifyClientCertIfGiven
	}
	for i, l := range [...]struct {
		name  string
		files *certs.Keeper
		ask   tls.ClientAuthType
		speak []string
	}{
		// gRPC speaks h2 alone. Who knows HTTP/1.1, too, comes for what monitoring asks.
		clientListener: {"clients", s.clients, clients, []string{"http/1.1", "h2"}},
		peerListener:   {"peers", s.peers, tls.RequireAndVerifyClientCert, []string{"http/1.1"}},
		pageListener:   {"page", s.clients, page, []string{"h2", "http/1.1"}},
	} {
		if l.files == nil {
			continue
		}
		listeners[i] = certs.Listen(listeners[i], certs.ListenOptions{
			TLS: l.files.Server(l.ask, l.speak...), Plain: s.plain, Name: l.name, Logger: s.log})
	}
}
