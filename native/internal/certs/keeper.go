// Package certs is what a node and the tools beside it know of TLS: certificates in files that are
// replaced while a process runs, listeners that speak TLS, to which node a certificate belongs, and
// a small certificate authority for a first cluster.
//
// # What is assumed, and what is not protected
//
// Whoever has the key of a trusted authority can be any node and any client. A certificate is
// checked when a connection begins, so one that expires or is revoked later stays good for the
// connections that are open, unless [Keeper.WatchRevocations] is used to close them.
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
	Cert string // with its intermediate certificates behind it
	Key  string
	// CA holds the authorities of which the other end's certificate must come. Without it a client
	// trusts those of the system, and a server can ask for no certificates.
	CA string
	// CRL holds lists of revoked certificates, in PEM or DER. It may be "".
	CRL string
	// Policy restricts the protocol. With nil, TLS 1.2 and later have Go's cipher suites.
	Policy *Policy
}

// Keeper has what is in files, and reads them at each handshake. What cannot be used does not take
// the place of what was there before.
type Keeper struct {
	files Files
	check func(*x509.Certificate) error
	log   *slog.Logger

	mu      sync.Mutex
	read    [4][]byte
	using   *material
	refused string // why the files as they are now are not used; "" if they are
	warned  time.Time
}

const (
	// lastDays is how long before its end a certificate is warned of, if it does not last for less
	// than three times as long.
	lastDays = 14 * 24 * time.Hour
	// warnEvery is the time between two such warnings.
	warnEvery = 24 * time.Hour
)

// warnOfEnd warns of a certificate that ends soon. It is looked at whenever somebody connects,
// which monitoring does all the time.
func (k *Keeper) warnOfEnd(now time.Time) {
	cert := k.using.cert
	if cert == nil || now.Sub(k.warned) < warnEvery {
		return
	}
	begin, end := cert.Leaf.NotBefore, cert.Leaf.NotAfter
	switch left := end.Sub(now); {
	case left < 0:
		k.log.Error("the certificate has expired, and whoever connects refuses it", "file",
			k.files.Cert, "ended", stamp(end))
	case left < min(lastDays, end.Sub(begin)/3):
		k.log.Warn("the certificate ends soon; `synod cert renew` makes one that lasts longer",
			"file", k.files.Cert, "ends", stamp(end))
	default:
		return
	}
	k.warned = now
}

// material is what a handshake needs.
type material struct {
	cert    *tls.Certificate // nil for a client that has none
	pool    *x509.CertPool   // nil: the system's
	revoked *revocations     // nil without a list
}

// Open reads the files. The certificate must pass check, unless that is nil, now and whenever the
// files change.
func Open(files Files, log *slog.Logger, check func(*x509.Certificate) error) (*Keeper, error) {
	k := &Keeper{files: files, check: check, log: log}
	read, err := files.read()
	if err != nil {
		return nil, err
	}
	k.read = read
	if k.using, err = k.parse(read, new(material)); err != nil {
		return nil, err
	}
	k.warnOfEnd(time.Now())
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

// parse returns what the files hold. If a part of that cannot be used, it returns an error too, and
// takes the part from before: a broken certificate must not hold up a revocation.
func (k *Keeper) parse(read [4][]byte, before *material) (*material, error) {
	m, f := *before, &k.files
	var failed []error
	if f.CA != "" {
		if pool := x509.NewCertPool(); pool.AppendCertsFromPEM(cleanPEM(read[2])) {
			m.pool = pool
		} else {
			failed = append(failed, fmt.Errorf("%s holds no certificate in PEM", f.CA))
		}
	}
	if f.CRL != "" && (m.revoked == nil || !bytes.Equal(m.revoked.file, read[3])) {
		if revoked, err := parseRevocations(read[3]); err == nil {
			m.revoked = revoked
		} else {
			failed = append(failed, fmt.Errorf("%s: %w", f.CRL, err))
		}
	}
	if f.Cert != "" {
		if cert, err := k.parsePair(read[0], read[1], before.cert); err == nil {
			m.cert = cert
		} else {
			failed = append(failed, fmt.Errorf("%s with %s: %w", f.Cert, f.Key, err))
		}
	}
	return &m, errors.Join(failed...)
}

// parsePair returns the certificate that is to replace the one from before, which may be nil.
func (k *Keeper) parsePair(chain, key []byte, before *tls.Certificate) (*tls.Certificate, error) {
	cert, err := tls.X509KeyPair(cleanPEM(chain), cleanPEM(key))
	switch now := time.Now(); {
	case err != nil && bytes.Contains(key, []byte("ENCRYPTED")):
		err = errors.New("the key has a password, and nobody can be asked for it: " +
			"`openssl pkey -in FILE -out NEW` takes it away")
	case err != nil:
	case before != nil && validAt(before.Leaf, now) && !validAt(cert.Leaf, now):
		err = fmt.Errorf("the certificate is valid only from %s to %s", stamp(cert.Leaf.NotBefore),
			stamp(cert.Leaf.NotAfter))
	case k.check != nil:
		err = k.check(cert.Leaf)
	}
	return &cert, err
}

func validAt(cert *x509.Certificate, t time.Time) bool {
	return !t.Before(cert.NotBefore) && !t.After(cert.NotAfter)
}

// cleanPEM undoes what editors and `cat` do to PEM, and what would hide a block from its decoder.
// PEM is ASCII, so dropping all other bytes removes byte order marks and decodes UTF-16.
func cleanPEM(text []byte) []byte {
	text = slices.DeleteFunc(slices.Clone(text), func(b byte) bool { return b == 0 || b >= 0x80 })
	return []byte(pemLines.Replace(string(text)))
}

var pemLines = strings.NewReplacer("\r\n", "\n", "\r", "\n", "-----BEGIN ", "\n-----BEGIN ",
	"-----END ", "\n-----END ")

// now returns what the files hold, or what they held before if that cannot be used.
func (k *Keeper) now() *material {
	k.mu.Lock()
	defer k.mu.Unlock()
	defer func() { k.warnOfEnd(time.Now()) }()
	read, err := k.files.read()
	if err == nil && slices.EqualFunc(read[:], k.read[:], bytes.Equal) {
		return k.using
	}
	if err == nil {
		k.using, err = k.parse(read, k.using)
	}
	if err != nil {
		k.read = [4][]byte{} // a part may have changed, so whatever comes next is parsed
		if why := err.Error(); why != k.refused {
			k.log.Warn("new certificates cannot be used, those from before stay in use", "why", why)
			k.refused = why
		}
		return k.using
	}
	k.read, k.warned = read, time.Time{}
	k.log.Info("certificates were replaced", "file", k.files.Cert)
	k.settle("the new certificates are in use")
	return k.using
}

// settle ends a warning, at the level at which it began.
func (k *Keeper) settle(text string) {
	if k.refused != "" {
		k.log.Warn(text, "file", k.files.Cert)
		k.refused = ""
	}
}

// Expires is when the certificate in use ends.
func (k *Keeper) Expires() time.Time {
	if m := k.now(); m.cert != nil {
		return m.cert.Leaf.NotAfter
	}
	return time.Time{}
}

// Server is for listeners. It asks clients for certificates as ask says; protocols are what is
// spoken above TLS, the best first.
func (k *Keeper) Server(ask tls.ClientAuthType, protocols ...string) *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		m := k.now()
		return k.files.Policy.apply(&tls.Config{
			Certificates: []tls.Certificate{*m.cert}, ClientCAs: m.pool, ClientAuth: ask,
			NextProtos: protocols,
			// A session that is resumed would pass by authorities that were taken away since.
			SessionTicketsDisabled: true,
			VerifyConnection: func(c tls.ConnectionState) error {
				return m.revoked.check(c.VerifiedChains)
			},
		}), nil
	}}
}

// Peer is for dialing other nodes. Their certificates must come from the authorities in the files;
// to which node they belong is judged by who dials, since a node may move to another address.
func (k *Keeper) Peer() *tls.Config {
	return k.files.Policy.apply(&tls.Config{
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return k.now().cert, nil
		},
		NextProtos: []string{"http/1.1"},
		// What is skipped is the comparison with the name that is dialed, and with authorities as
		// they were at the start: VerifyConnection takes those of now.
		InsecureSkipVerify: true,
		VerifyConnection: func(c tls.ConnectionState) error {
			between := x509.NewCertPool()
			for _, cert := range c.PeerCertificates[1:] {
				between.AddCert(cert)
			}
			m := k.now()
			chains, err := c.PeerCertificates[0].Verify(x509.VerifyOptions{
				Roots: m.pool, Intermediates: between})
			if err != nil {
				return err
			}
			return m.revoked.check(chains)
		},
	})
}

// Client is for tools that connect to a server and end soon.
func (k *Keeper) Client() *tls.Config {
	m := k.now()
	c := &tls.Config{RootCAs: m.pool, MinVersion: tls.VersionTLS12}
	if m.cert != nil {
		// It is shown in any case: a server that does not trust its authority then says so.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return m.cert, nil
		}
	}
	return c
}
