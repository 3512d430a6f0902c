package certs

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// loader reads the files of one or more Keepers, and changes their credentials together.
type loader struct {
	keepers []*Keeper
	log     *slog.Logger

	mu        sync.Mutex // also guards the changing fields of the Keepers
	files     fileSet
	loadedAt  time.Time
	loadError atomic.Value // the result of Refusal
}

// Refusal says why some of the files are unusable, or returns "" if all are in use. It never waits
// for a file to be read.
func (l *loader) Refusal() string {
	why, _ := l.loadError.Load().(string)
	return why
}

// fileSet holds the result of reading each file, by name.
type fileSet map[string]fileContents

type fileContents struct {
	data []byte
	err  error
}

func (f fileContents) equal(g fileContents) bool {
	return bytes.Equal(f.data, g.data) && (f.err == nil) == (g.err == nil)
}

func (l *loader) readFiles() fileSet {
	files := fileSet{}
	for _, k := range l.keepers {
		f := &k.use.Files
		for _, name := range [...]string{f.Cert, f.Key, f.CA, f.CRL} {
			if _, done := files[name]; !done && name != "" {
				data, err := os.ReadFile(name)
				files[name] = fileContents{data, err}
			}
		}
	}
	return files
}

// refresh loads the files if they have changed, and logs the result. The caller holds mu.
func (l *loader) refresh() {
	files := l.readFiles()
	// Try refused files again from time to time, because a certificate may have become valid.
	if maps.EqualFunc(files, l.files, fileContents.equal) &&
		(l.Refusal() == "" || time.Since(l.loadedAt) < pollInterval) {
		return
	}
	if err := l.load(files); err != nil {
		if why := err.Error(); why != l.Refusal() {
			l.log.Warn("new certificates cannot be used; keeping the previous ones", "why", why)
			l.loadError.Store(why)
		}
		return
	}
	file := l.keepers[0].use.Files.Cert
	l.log.Info("certificates were replaced", "file", file)
	if l.Refusal() != "" {
		// This is a warning, so that every log that shows the problem also shows its resolution.
		l.log.Warn("the new certificates are in use", "file", file)
		l.loadError.Store("")
	}
}

// load puts the usable files into effect, and returns an error for the others, whose previous
// contents stay in use. In particular, a broken certificate does not delay a revocation.
func (l *loader) load(files fileSet) error {
	var failed []error
	next := make([]credentials, len(l.keepers))
	for i, k := range l.keepers {
		next[i] = *k.credentials
		failed = append(failed, k.parseFiles(files, &next[i])...)
	}

	if l.files != nil {
		// Taking back one file can make another wrong, such as a certificate without its new CA.
		for err := l.takeBackWrongFile(next); err != nil; err = l.takeBackWrongFile(next) {
			failed = append(failed, err)
		}
	}

	for i, k := range l.keepers {
		if next[i].revocationList != k.credentials.revocationList {
			listsLoaded.Add(1)
		}
		if !sameChain(next[i].cert, k.credentials.cert) || !next[i].sameCAs(k.credentials) {
			k.expiryWarnedAt = time.Time{}
		}
		k.credentials = &next[i]
		k.expiry.Store(next[i].findExpiry(&k.use.Files))
	}
	l.warnOfDamage(files)
	l.files = files
	l.loadedAt = time.Now()

	seen := map[string]bool{} // Keepers that share a file report the same error
	return errors.Join(slices.DeleteFunc(failed, func(err error) bool {
		defer func() { seen[err.Error()] = true }()
		return seen[err.Error()]
	})...)
}

// warnOfDamage reports each new certificate or CA file that can be read only in part. Unlike a lost
// revocation, a lost certificate admits nobody, so it does not keep a node from starting.
func (l *loader) warnOfDamage(files fileSet) {
	var names []string
	for _, k := range l.keepers {
		names = append(names, k.use.Files.Cert, k.use.Files.CA)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		_, damage := parseCertificates(files[name].data)
		if damage != nil && !files[name].equal(l.files[name]) {
			l.log.Warn("a part of a certificate file cannot be read", "file", name, "why", damage)
		}
	}
}

// takeBackWrongFile finds a certificate or CA file in next that a Keeper refuses, restores its
// predecessor for all Keepers that share it, and returns the reason. It compares contents, because
// a file can have several names.
func (l *loader) takeBackWrongFile(next []credentials) error {
	for i, k := range l.keepers {
		refused := next[i]
		certErr, caErr := k.checkReplacement(&refused)
		if check := k.use.Check; check != nil && !sameChain(refused.cert, k.credentials.cert) {
			if err := check(refused.cert.Leaf); err != nil {
				certErr = err
				caErr = nil
			}
		}

		for j, other := range l.keepers {
			old := other.credentials
			if certErr != nil && sameChain(next[j].cert, refused.cert) {
				next[j].cert = old.cert
				next[j].hasWholeChain = old.hasWholeChain
			}
			if caErr != nil && next[j].sameCAs(&refused) {
				next[j].caBundle = old.caBundle
			}
		}

		switch {
		case certErr != nil:
			return fmt.Errorf("%s: %w", k.use.Files.Cert, certErr)
		case caErr != nil:
			return fmt.Errorf("%s: %w", k.use.Files.CA, caErr)
		}
	}
	return nil
}

// parseFiles updates m from each file that it can parse, and returns the errors of the others.
func (k *Keeper) parseFiles(files fileSet, m *credentials) (failed []error) {
	f := &k.use.Files
	parse := func(name string, update func(data []byte) error) {
		if file := files[name]; file.err != nil {
			failed = append(failed, file.err)
		} else if name != "" {
			if err := update(file.data); err != nil {
				failed = append(failed, fmt.Errorf("%s: %w", name, err))
			}
		}
	}

	parse(f.Cert, func(chain []byte) error {
		key := files[f.Key]
		_, damage := parseCertificates(chain)
		cert, err := parseKeyPair(chain, key.data)
		switch {
		case key.err != nil:
			return key.err
		// At the start, the intact part is used, because the other ends may need no more.
		case damage != nil && (err != nil || m.hasWholeChain):
			return damage
		case err == nil:
			m.cert = &cert
			m.hasWholeChain = damage == nil
			return nil
		case bytes.Contains(normalizePEM(key.data), []byte("ENCRYPTED")):
			err = errors.New(
				"the key has a password, which is not supported: remove it with `openssl pkey -in FILE -out NEW`")
		}
		return fmt.Errorf("cannot use it with %s: %w", f.Key, err)
	})

	parse(f.CA, m.caBundle.parse)
	parse(f.CRL, func(data []byte) error {
		old := m.revocationList
		if old != nil && bytes.Equal(old.fileContents, data) {
			return nil
		}

		list, err := parseRevocations(data)
		if err != nil {
			return err
		}
		m.revocationList = list
		if old != nil {
			list.succeed(old, slices.Concat(m.caCerts, k.credentials.caCerts, parseChain(m.cert)),
				k.log.With("file", f.CRL))
		}
		return nil
	})

	return failed
}

// caBundle is a parsed CA file.
type caBundle struct {
	trustedCAs *x509.CertPool // nil means the system's CAs
	caCerts    []*x509.Certificate
	caDefect   error // why the file looks wrong, although it can be used
}

func (b *caBundle) sameCAs(other *credentials) bool { return b.trustedCAs.Equal(other.trustedCAs) }

// parse replaces b, unless it returns an error.
func (b *caBundle) parse(file []byte) error {
	next := caBundle{trustedCAs: x509.NewCertPool()}
	next.caCerts, next.caDefect = parseCertificates(file)
	for _, cert := range next.caCerts {
		next.trustedCAs.AddCert(cert)
	}
	switch {
	case len(next.caCerts) == 0:
		return cmp.Or(next.caDefect, errors.New("it contains no PEM certificate"))
	case next.caDefect != nil:
	case !slices.ContainsFunc(next.caCerts, func(c *x509.Certificate) bool {
		return (c.IsCA || c.Version < 3) && certValidAt(c, time.Now()) // version 1 has no CA flag
	}):
		next.caDefect = errors.New("it contains no valid CA certificate")
	}
	*b = next
	return nil
}

// verifyServer verifies a server's certificate and intermediates, but not its host name.
func (b *caBundle) verifyServer(chain []*x509.Certificate,
	at time.Time) ([][]*x509.Certificate, error) {
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}
	return chain[0].Verify(
		x509.VerifyOptions{Roots: b.trustedCAs, Intermediates: between, CurrentTime: at})
}

// parseChain returns a certificate and those of its intermediates that can be parsed.
func parseChain(cert *tls.Certificate) (chain []*x509.Certificate) {
	if cert == nil {
		return nil
	}
	for _, der := range cert.Certificate {
		if parsed, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, parsed)
		}
	}
	return chain
}

func sameChain(a, b *tls.Certificate) bool {
	return a == b ||
		(a != nil && b != nil && slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal))
}
