package certs

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/synodlab/synod/native/internal/safefile"
)

const (
	// CAValidity is the validity period of a new CA. When the CA expires, all its certificates
	// must be replaced.
	CAValidity = 10 * 365 * 24 * time.Hour
	// clockSkewAllowance is how far new certificates are backdated, so that they are immediately
	// valid on machines whose clocks are behind.
	clockSkewAllowance = time.Hour

	caFileBaseName = "ca"
	certFileSuffix = ".crt"
	keyFileSuffix  = ".key"
	certPEMType    = "CERTIFICATE"
)

// ErrExists reports that a certificate or key is in the way of a new one.
var ErrExists = errors.New("already exists and will not be overwritten")

// Subject describes the owner of a certificate.
type Subject struct {
	Name string
	// Hosts are DNS names and IP addresses. If it is not empty, the certificate can also be used as
	// a server certificate.
	Hosts []string
	URIs  []*url.URL // node identities, as returned by NodeURI
}

// Node returns the subject for a node that is reachable at hosts and on the loopback addresses.
func Node(cluster string, number uint8, hosts []string) Subject {
	all := slices.Clone(hosts)
	for _, own := range []string{"localhost", "127.0.0.1", "::1"} {
		if !slices.Contains(all, own) {
			all = append(all, own)
		}
	}
	return Subject{
		Name:  fmt.Sprintf("node %d of %s", number, cluster),
		Hosts: all,
		URIs:  []*url.URL{NodeURI(cluster, number)},
	}
}

// Authority is a certificate authority (CA), stored in a directory as ca.crt and ca.key.
type Authority struct {
	dir  string
	cert *x509.Certificate
	key  crypto.Signer
	// isNew is true until ca.crt is written. Nobody can use the CA's certificates before that.
	isNew bool
}

// NewAuthority creates a CA and its empty revocation list in dir, which it creates if necessary.
func NewAuthority(dir, name string) (*Authority, error) {
	return NewAuthorityWith(dir, name, func(*Authority) error { return nil })
}

// NewAuthorityWith is like NewAuthority, and lets issue create the CA's first certificates. The
// file ca.crt is written last. Until then, a failed or interrupted call can be repeated.
func NewAuthorityWith(dir, name string, issue func(*Authority) error) (*Authority, error) {
	if err := safefile.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	// Otherwise a simultaneous call would take this one for interrupted, and share its key.
	unlock, err := safefile.TryLock(filepath.Join(dir, creationLockName))
	switch {
	case err == nil:
		defer unlock()
	case errors.Is(err, safefile.ErrNoLocks): // simultaneous calls are too rare to refuse every call
	default:
		return nil, fmt.Errorf("cannot create a CA in %s: %w", dir, err)
	}

	pair, err := newKeyPair(filepath.Join(dir, caFileBaseName))
	if err != nil {
		return nil, err
	}
	a := &Authority{dir: dir, key: pair.key, isNew: true}
	der, err := a.sign(&x509.Certificate{
		SerialNumber:          pair.serial,
		Subject:               pkix.Name{CommonName: name},
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, pair.key.Public(), CAValidity)
	if err != nil {
		return nil, err
	}
	if a.cert, err = x509.ParseCertificate(der); err != nil {
		return nil, err
	}

	if err := pair.storeKey(); err != nil {
		return nil, err
	}
	if _, err := a.Revoke(nil); err != nil {
		return nil, err
	}
	if err := issue(a); err != nil {
		return nil, err
	}

	a.isNew = false
	return a, pair.storeCert(der)
}

// AuthorityName returns the name for the CA of a cluster.
func AuthorityName(cluster string) string { return "authority of " + cluster }

// Cluster returns the name of the cluster that the CA serves, or "" if it is unknown. The node
// certificates in the directory decide if they agree, because the CA may have been created without
// the cluster's name.
func (a *Authority) Cluster() string {
	var names []string
	files, _ := os.ReadDir(a.dir) // without them, the CA's name decides
	for _, file := range files {
		if filepath.Ext(file.Name()) != certFileSuffix {
			continue
		}
		if chain, err := Read(filepath.Join(a.dir, file.Name())); err == nil {
			names = append(names, clustersInCert(chain[0])...)
		}
	}
	names = slices.Compact(names)
	if len(names) == 1 {
		return names[0]
	}
	if name, ok := strings.CutPrefix(a.cert.Subject.CommonName, AuthorityName("")); ok {
		return name
	}
	return ""
}

// OpenAuthority loads the CA that is stored in dir.
func OpenAuthority(dir string) (*Authority, error) {
	file := filepath.Join(dir, caFileBaseName)
	certFile, err := os.ReadFile(file + certFileSuffix)
	if err != nil {
		return nil, err
	}
	keyFile, err := os.ReadFile(file + keyFileSuffix)
	if err != nil {
		return nil, err
	}
	pair, err := parseKeyPair(certFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("cannot use %s with %s: %w", file+certFileSuffix, file+keyFileSuffix, err)
	}

	key, signs := pair.PrivateKey.(crypto.Signer)
	if !signs || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("%s is not a CA certificate", file+certFileSuffix)
	}
	return &Authority{dir: dir, cert: pair.Leaf, key: key}, nil
}

// Issue creates a certificate and its key as FILE.crt and FILE.key in the CA's directory. It never
// overwrites a key, or a certificate that may be in use. An interrupted call can be repeated.
func (a *Authority) Issue(file string, s Subject, lifetime time.Duration) error {
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: s.Name},
		URIs:        s.URIs,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if len(s.Hosts) > 0 {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range s.Hosts {
		addHost(template, host)
	}
	return a.createCertAndKey(file, template, lifetime)
}

func addHost(template *x509.Certificate, host string) {
	if ip := net.ParseIP(host); ip != nil {
		template.IPAddresses = append(template.IPAddresses, ip)
	} else {
		template.DNSNames = append(template.DNSNames, host)
	}
}

func removeHost(template *x509.Certificate, host string) {
	template.IPAddresses = slices.DeleteFunc(template.IPAddresses, net.ParseIP(host).Equal)
	template.DNSNames = slices.DeleteFunc(template.DNSNames,
		func(name string) bool { return strings.EqualFold(name, host) })
}

// Expires returns the end of the CA's own certificate.
func (a *Authority) Expires() time.Time { return a.cert.NotAfter }

// HasIssued reports whether a node's or client's certificate comes from this CA.
func (a *Authority) HasIssued(cert *x509.Certificate) bool {
	return !cert.IsCA && cert.CheckSignatureFrom(a.cert) == nil
}

// createCertAndKey generates a key, signs a certificate for it, and writes both to files.
func (a *Authority) createCertAndKey(file string, template *x509.Certificate,
	lifetime time.Duration) error {
	path := filepath.Join(a.dir, file)
	pair, err := newKeyPair(path)
	// An interrupted attempt to create this CA has issued it, perhaps for other hosts.
	isRepeated := errors.Is(err, ErrExists) && a.isNew && a.hasIssuedFile(path+certFileSuffix)
	if isRepeated {
		pair, err = readKeyPair(path)
	}
	if err != nil {
		return err
	}

	template.SerialNumber = pair.serial
	cert, err := a.sign(template, pair.key.Public(), lifetime)
	if err != nil {
		return err
	}

	if isRepeated {
		return replacePEMFile(path+certFileSuffix, certPEMType, cert)
	}
	if err := pair.storeKey(); err != nil {
		return err
	}
	return pair.storeCert(cert)
}

func (a *Authority) hasIssuedFile(path string) bool {
	chain, err := Read(path)
	return err == nil && a.HasIssued(chain[0])
}

// sign creates a certificate for key. If the CA has no certificate yet, the result is self-signed.
func (a *Authority) sign(template *x509.Certificate, key crypto.PublicKey,
	lifetime time.Duration) ([]byte, error) {
	now := time.Now()
	template.NotBefore = now.Add(-clockSkewAllowance)
	template.NotAfter = now.Add(lifetime)
	parent := a.cert
	if parent == nil {
		parent = template
	}
	if now.After(parent.NotAfter) {
		return nil, fmt.Errorf("%w; %s", expiredCAError(parent), ExpiredCARemedy)
	}
	if parent != template && template.NotAfter.After(parent.NotAfter) {
		return nil, fmt.Errorf(
			"the CA expires on %s, before the certificate would: choose fewer days, or create a new CA",
			parent.NotAfter.Format(time.DateOnly))
	}
	return x509.CreateCertificate(rand.Reader, template, parent, key, a.key)
}

// Lifetime returns the lifetime with which an Authority has issued a certificate.
func Lifetime(cert *x509.Certificate) time.Duration {
	return cert.NotAfter.Sub(cert.NotBefore) - clockSkewAllowance
}

// Renew replaces a certificate issued by this CA with one that has the same public key and names
// but a new validity period. Its private key is not needed. It refuses a key that is revoked.
func (a *Authority) Renew(path string, lifetime time.Duration) error {
	return a.reissue(path, lifetime, func(*x509.Certificate) {})
}

// Move is like Renew, and also replaces one host with another.
func (a *Authority) Move(path, from, to string, lifetime time.Duration) error {
	return a.reissue(path, lifetime, func(template *x509.Certificate) {
		if !isLoopback(from) { // every machine has those addresses
			removeHost(template, from)
		}
		removeHost(template, to)
		addHost(template, to)
	})
}

var errHoldsKey = errors.New(
	"it also holds a private key, which a renewal would overwrite; renew a file with only the certificate")

func (a *Authority) reissue(path string, lifetime time.Duration,
	change func(template *x509.Certificate)) error {
	unlock, err := a.lock()
	switch {
	case err == nil:
		defer unlock()
	case errors.Is(err, safefile.ErrNoLocks): // Revoke does not run on such a file system
	case a.isReadOnly(): // nodes refuse a revoked key even without a record
	default:
		return err
	}

	old, err := readChain(path)
	if err != nil {
		return err
	}
	if text, _ := os.ReadFile(path); bytes.Contains(normalizePEM(text), []byte("PRIVATE KEY-----")) {
		return fmt.Errorf("%s: %w", path, errHoldsKey)
	}
	if old[0].IsCA {
		return fmt.Errorf(
			"%s is a CA certificate and cannot be renewed: a new CA needs new certificates everywhere",
			path)
	}
	if err := old[0].CheckSignatureFrom(a.cert); err != nil {
		return fmt.Errorf("%s was not issued by the CA in %s: %w", path, a.dir, err)
	}
	if err := a.checkNotRevoked(old[0]); err != nil {
		return fmt.Errorf("cannot renew %s: %w", path, err)
	}

	template := &x509.Certificate{
		Subject:     old[0].Subject,
		URIs:        old[0].URIs,
		DNSNames:    old[0].DNSNames,
		IPAddresses: old[0].IPAddresses,
		KeyUsage:    old[0].KeyUsage,
		ExtKeyUsage: old[0].ExtKeyUsage,
	}
	change(template)
	cert, err := a.sign(template, old[0].PublicKey, lifetime)
	if err != nil {
		return err
	}

	// Record both first, so that a crash cannot leave a certificate that Revoke would miss.
	if err := errors.Join(a.record(old[0].Raw), a.record(cert)); err != nil && !a.isReadOnly() {
		return err
	}
	return replacePEMFile(path, certPEMType, cert)
}

// isReadOnly reports whether this process cannot create files in the CA's directory.
func (a *Authority) isReadOnly() bool {
	probe, err := os.CreateTemp(a.dir, ".synod-probe-")
	if err == nil {
		probe.Close()
		_ = os.Remove(probe.Name()) // an empty leftover does no harm
	}
	return errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EROFS)
}

// Read returns the certificates in a PEM file. It returns an error if there are none. If the file
// is damaged, it returns the intact ones with the error.
func Read(path string) ([]*x509.Certificate, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	all, err := parseCertificates(text)
	if err != nil {
		return all, fmt.Errorf("%s: %w", path, err)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s contains no PEM certificate", path)
	}
	return all, nil
}

var errSeveralHolders = errors.New(
	"it has certificates for several keys; put each into a file of its own")

// readChain is like Read, for a caller that acts only on the first certificate. It refuses a file
// in which that would pass over another node or client.
func readChain(path string) ([]*x509.Certificate, error) {
	chain, err := Read(path)
	if err != nil {
		return nil, err
	}
	for _, c := range chain[1:] {
		if !c.IsCA && !bytes.Equal(c.RawSubjectPublicKeyInfo, chain[0].RawSubjectPublicKeyInfo) {
			return nil, fmt.Errorf("%s: %w", path, errSeveralHolders)
		}
	}
	return chain, nil
}
