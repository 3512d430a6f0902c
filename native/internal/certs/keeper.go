// Package certs provides TLS support for a node and its tools: certificate files that can be
// replaced while the process runs, TLS listeners, the mapping from certificates to nodes, and a
// small certificate authority (CA) for setting up a first cluster.
//
// # Assumptions and limits
//
// Anyone who has the key of a trusted CA can impersonate any node or client. A certificate is
// checked only when a connection is established. If it expires or is revoked later, open
// connections continue to work, unless [Keeper.WatchRevocations] is used to close them.
package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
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

// Keeper holds the certificates from a set of files, and rereads the files at each handshake. If a
// file becomes unusable, its previous contents stay in use.
type Keeper struct {
	filePaths    Files
	validateCert func(*x509.Certificate) error
	log          *slog.Logger

	mu             sync.Mutex
	fileContents   [4][]byte
	credentials    *credentials
	loadError      string // why the current files are unusable; "" if they are in use
	expiryWarnedAt time.Time
}

const (
	// expiryWarningPeriod is how long before a certificate expires the warnings start. For a
	// short-lived certificate, they start in the last third of its validity period instead.
	expiryWarningPeriod = 14 * 24 * time.Hour
	// expiryWarningInterval is the time between two such warnings.
	expiryWarningInterval = 24 * time.Hour
)

// warnOfExpiry logs a warning if the certificate has expired or expires soon. It runs on each
// handshake. No timer is needed, because monitoring systems connect regularly.
func (k *Keeper) warnOfExpiry(now time.Time) {
	cert := k.credentials.cert
	if cert == nil || now.Sub(k.expiryWarnedAt) < expiryWarningInterval {
		return
	}
	begin, end := cert.Leaf.NotBefore, cert.Leaf.NotAfter
	switch left := end.Sub(now); {
	case left < 0:
		k.log.Error("the certificate has expired; peers and clients will refuse it", "file",
			k.filePaths.Cert, "ended", formatTime(end))
	case left < min(expiryWarningPeriod, end.Sub(begin)/3):
		k.log.Warn("the certificate expires soon; renew it with `synod cert renew`",
			"file", k.filePaths.Cert, "ends", formatTime(end))
	default:
		return
	}
	k.expiryWarnedAt = now
}

// credentials holds the parsed certificates and revocation lists that a handshake needs.
type credentials struct {
	cert           *tls.Certificate // nil for a client that has none
	trustedCAs     *x509.CertPool   // nil means the system's CAs
	revocationList *revocationList  // nil if there is no revocation list
}

// Open reads the files and returns a Keeper for them. If check is not nil, the certificate must
// pass it, both now and whenever the files change.
func Open(files Files, log *slog.Logger, check func(*x509.Certificate) error) (*Keeper, error) {
	k := &Keeper{filePaths: files, validateCert: check, log: log}
	read, err := files.read()
	if err != nil {
		return nil, err
	}
	k.fileContents = read
	if k.credentials, err = k.parseCredentials(read, new(credentials)); err != nil {
		return nil, err
	}
	k.warnOfExpiry(time.Now())
	return k, nil
}

func (f *Files) read() (out [4][]byte, err error) {
	for i, name := range [...]string{f.Cert, f.Key, f.CA, f.CRL} {
		if name != "" {
			if out[i], err = os.ReadFile(name); err != nil {
				return out, err
			}
		}
	}
	return out, nil
}

// parseCredentials parses the contents of the certificate, key, CA and revocation files. If a file
// is unusable, it keeps its previous value from the argument before, and returns an error. The
// other files still take effect, because a broken certificate must not delay a revocation.
func (k *Keeper) parseCredentials(read [4][]byte, before *credentials) (*credentials, error) {
	m, f := *before, &k.filePaths
	var failed []error
	if f.CA != "" {
		if pool := x509.NewCertPool(); pool.AppendCertsFromPEM(normalizePEM(read[2])) {
			m.trustedCAs = pool
		} else {
			failed = append(failed, fmt.Errorf("%s contains no PEM certificate", f.CA))
		}
	}
	if f.CRL != "" &&
		(m.revocationList == nil || !bytes.Equal(m.revocationList.fileContents, read[3])) {
		if revoked, err := parseRevocations(read[3]); err == nil {
			m.revocationList = revoked
		} else {
			failed = append(failed, fmt.Errorf("%s: %w", f.CRL, err))
		}
	}
	if f.Cert != "" {
		if cert, err := k.parseKeyPair(read[0], read[1], before.cert); err == nil {
			m.cert = cert
		} else {
			failed = append(failed, fmt.Errorf("%s with %s: %w", f.Cert, f.Key, err))
		}
	}
	return &m, errors.Join(failed...)
}

// parseKeyPair parses and checks a certificate and its key. before is the certificate in use, or
// nil. A valid certificate is never replaced by one that is outside its validity period.
func (k *Keeper) parseKeyPair(chain, key []byte,
	before *tls.Certificate) (*tls.Certificate, error) {
	cert, err := tls.X509KeyPair(normalizePEM(chain), normalizePEM(key))
	switch now := time.Now(); {
	case err != nil && bytes.Contains(key, []byte("ENCRYPTED")):
		err = errors.New("the key has a password, which is not supported: " +
			"remove it with `openssl pkey -in FILE -out NEW`")
	case err != nil:
	case before != nil && certValidAt(before.Leaf, now) && !certValidAt(cert.Leaf, now):
		err = fmt.Errorf("the certificate is valid only from %s to %s",
			formatTime(cert.Leaf.NotBefore), formatTime(cert.Leaf.NotAfter))
	case k.validateCert != nil:
		err = k.validateCert(cert.Leaf)
	}
	return &cert, err
}

func certValidAt(cert *x509.Certificate, t time.Time) bool {
	return !t.Before(cert.NotBefore) && !t.After(cert.NotAfter)
}

// normalizePEM repairs changes by editors and `cat` that would hide a block from the PEM decoder,
// such as other line endings or a missing newline. PEM is ASCII, so dropping all other bytes
// removes byte order marks and decodes UTF-16.
func normalizePEM(text []byte) []byte {
	text = slices.DeleteFunc(slices.Clone(text), func(b byte) bool { return b == 0 || b >= 0x80 })
	return []byte(pemNewlineReplacer.Replace(string(text)))
}

var pemNewlineReplacer = strings.NewReplacer("\r\n", "\n", "\r", "\n",
	"-----BEGIN ", "\n-----BEGIN ", "-----END ", "\n-----END ")

// reload rereads the files and returns their contents, keeping the previous contents of any file
// that is unusable.
func (k *Keeper) reload() *credentials {
	k.mu.Lock()
	defer k.mu.Unlock()
	defer func() { k.warnOfExpiry(time.Now()) }()
	read, err := k.filePaths.read()
	if err == nil && slices.EqualFunc(read[:], k.fileContents[:], bytes.Equal) {
		return k.credentials
	}
	if err == nil {
		k.credentials, err = k.parseCredentials(read, k.credentials)
	}
	if err != nil {
		k.fileContents = [4][]byte{} // some files may have taken effect, so parse again next time
		if why := err.Error(); why != k.loadError {
			k.log.Warn("new certificates cannot be used; keeping the previous ones", "why", why)
			k.loadError = why
		}
		return k.credentials
	}
	k.fileContents, k.expiryWarnedAt = read, time.Time{}
	k.log.Info("certificates were replaced", "file", k.filePaths.Cert)
	k.logRecoveryFromLoadError("the new certificates are in use")
	return k.credentials
}

// logRecoveryFromLoadError logs that an earlier problem with the files is resolved. It uses level
// warn, so that every log that shows the problem also shows its resolution.
func (k *Keeper) logRecoveryFromLoadError(text string) {
	if k.loadError != "" {
		k.log.Warn(text, "file", k.filePaths.Cert)
		k.loadError = ""
	}
}

// Expires returns the expiry time of the certificate in use, or the zero time if there is none.
func (k *Keeper) Expires() time.Time {
	if m := k.reload(); m.cert != nil {
		return m.cert.Leaf.NotAfter
	}
	return time.Time{}
}

// Server returns a TLS configuration for listeners. ask is the policy for client certificates, and
// protocols lists the ALPN protocols in order of preference.
func (k *Keeper) Server(ask tls.ClientAuthType, protocols ...string) *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		m := k.reload()
		return k.filePaths.Policy.applyToTLSConfig(&tls.Config{
			Certificates: []tls.Certificate{*m.cert}, ClientCAs: m.trustedCAs, ClientAuth: ask,
			NextProtos: protocols,
			// A resumed session would skip verification, even if its CA has since been removed.
			SessionTicketsDisabled: true,
			VerifyConnection: func(c tls.ConnectionState) error {
				return m.revocationList.checkChains(c.VerifiedChains)
			},
		}), nil
	}}
}

// Peer returns a TLS configuration for dialing other nodes. It verifies that their certificates
// come from the configured CAs, but does not check host names, because a node may move to another
// address. The caller must check which node a certificate belongs to.
func (k *Keeper) Peer() *tls.Config {
	return k.filePaths.Policy.applyToTLSConfig(&tls.Config{
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return k.reload().cert, nil
		},
		NextProtos: []string{"http/1.1"},
		// Skip the standard verification, which would check the host name and use a fixed set of
		// CAs. VerifyConnection verifies the chain against the current CAs instead.
		InsecureSkipVerify: true,
		VerifyConnection: func(c tls.ConnectionState) error {
			between := x509.NewCertPool()
			for _, cert := range c.PeerCertificates[1:] {
				between.AddCert(cert)
			}
			m := k.reload()
			chains, err := c.PeerCertificates[0].Verify(x509.VerifyOptions{
				Roots: m.trustedCAs, Intermediates: between})
			if err != nil {
				return err
			}
			return m.revocationList.checkChains(chains)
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
