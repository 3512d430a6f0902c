package certs

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// expiryWarningPeriod is how long before a certificate expires the warnings start. For a
	// short-lived certificate, they start in the last third of its validity period instead.
	expiryWarningPeriod = 14 * 24 * time.Hour
	// expiryWarningInterval is the time between two such warnings.
	expiryWarningInterval = 24 * time.Hour
	// maxChainLength ends the search for issuers, which may have signed each other.
	maxChainLength = 6
)

// An Expiry names the certificate whose end will be the first to make handshakes fail.
type Expiry struct {
	Begin, End time.Time // zero if there is no certificate
	File       string
	Issuer     bool // it belongs to an intermediate or root CA
	InCAFile   bool // File is the CA file
	subject    string
	// These describe the node's own certificate, which may outlast its CA's.
	leafBegin, leafEnd time.Time
	leafFile           string
}

// Leaf returns the expiry of the node's own certificate in the same chain.
func (e Expiry) Leaf() Expiry {
	return Expiry{Begin: e.leafBegin, End: e.leafEnd, File: e.leafFile}
}

// All returns e, and then the node's own certificate if that ends later. Clients may do without an
// expired CA for years, so it must not hide the other expiry.
func (e Expiry) All() []Expiry {
	if e.leafEnd.After(e.End) {
		return []Expiry{e, e.Leaf()}
	}
	return []Expiry{e}
}

// Near reports whether the certificate should be replaced now.
func (e Expiry) Near(now time.Time) bool {
	return !e.End.IsZero() && e.End.Sub(now) < min(expiryWarningPeriod, e.End.Sub(e.Begin)/3)
}

// Describe says which certificate ends, and when.
func (e Expiry) Describe(now time.Time) string {
	which := "the certificate"
	verb := "expires"
	if e.Issuer {
		which = fmt.Sprintf("the CA certificate %q", e.subject)
	}
	if now.After(e.End) {
		verb = "expired"
	}
	return fmt.Sprintf("%s in %s %s on %s", which, e.File, verb, formatTime(e.End))
}

// Remedy says how to replace the certificate.
func (e Expiry) Remedy() string {
	if e.Issuer {
		return "put a renewed certificate of that CA into the file, or move to a new CA; renewing the node's own certificate does not help"
	}
	return "on the administrator's machine, run `synod cert renew` and copy the new file to this node, or have your own CA renew it; the node needs no restart"
}

// ExpiryOf returns the expiry of the certificate in a file.
func ExpiryOf(cert *x509.Certificate, file string) Expiry {
	return Expiry{Begin: cert.NotBefore, End: cert.NotAfter, File: file}
}

// Expiry returns the earliest expiry in the chains in use. It never blocks.
func (k *Keeper) Expiry() Expiry { return *k.expiry.Load() }

// Expires rereads the files, and returns the time of that expiry.
func (k *Keeper) Expires() time.Time {
	k.reload()
	return k.Expiry().End
}

// warnOfExpiry logs a warning if a certificate has expired or expires soon.
func (k *Keeper) warnOfExpiry(now time.Time) {
	if now.Sub(k.expiryWarnedAt) < expiryWarningInterval {
		return
	}
	for _, e := range k.Expiry().All() {
		if !e.Near(now) {
			continue
		}
		k.expiryWarnedAt = now
		if now.After(e.End) {
			k.log.Error("a certificate has expired; peers and clients may refuse it",
				"what", e.Describe(now), "remedy", e.Remedy())
		} else {
			k.log.Warn("a certificate expires soon", "what", e.Describe(now), "remedy", e.Remedy())
		}
	}
}

func (c *credentials) findExpiry(files *Files) *Expiry {
	if c.cert == nil {
		return new(Expiry)
	}

	chain := parseChain(c.cert)[1:]
	first := firstToExpire(c.cert.Leaf, append(chain, c.caCerts...), maxChainLength)
	// The other end may have another issuer, which could be any of the trusted CAs.
	if len(c.caCerts) > 0 {
		first = earlier(first, slices.MaxFunc(c.caCerts, compareExpiry))
	}

	e := &Expiry{
		Begin:     first.NotBefore,
		End:       first.NotAfter,
		File:      files.Cert,
		Issuer:    first != c.cert.Leaf,
		subject:   first.Subject.CommonName,
		leafBegin: c.cert.Leaf.NotBefore,
		leafEnd:   c.cert.Leaf.NotAfter,
		leafFile:  files.Cert,
	}
	e.InCAFile = slices.Contains(c.caCerts, first)
	if e.InCAFile {
		e.File = files.CA
	}

	return e
}

// firstToExpire returns the certificate that ends the longest-lived chain from cert through the
// candidates. An old CA that remains in a bundle beside its successor thus causes no warning.
func firstToExpire(cert *x509.Certificate, candidates []*x509.Certificate,
	depth int) *x509.Certificate {
	if issuer := firstIssuerToExpire(cert, candidates, depth); issuer != nil {
		return earlier(cert, issuer)
	}
	return cert
}

// firstIssuerToExpire is like firstToExpire, but leaves out cert itself. It returns nil if no other
// candidate has issued cert.
func firstIssuerToExpire(cert *x509.Certificate, candidates []*x509.Certificate,
	depth int) *x509.Certificate {
	if depth == 0 || (bytes.Equal(cert.RawIssuer, cert.RawSubject) &&
		cert.CheckSignatureFrom(cert) == nil) {
		return nil
	}
	var ends []*x509.Certificate
	for _, c := range candidates {
		if bytes.Equal(cert.RawIssuer, c.RawSubject) && cert.CheckSignatureFrom(c) == nil {
			ends = append(ends, firstToExpire(c, candidates, depth-1))
		}
	}
	if len(ends) == 0 {
		return nil
	}
	return slices.MaxFunc(ends, compareExpiry)
}

// ErrCAExpired reports that a root or intermediate CA has expired.
var ErrCAExpired = errors.New("the CA has expired")

// ExpiredCARemedy says what to do about ErrCAExpired.
const ExpiredCARemedy = `renewing the certificates that it has issued does not help; unless a clock is wrong, follow "Replacing the CA" in the manual`

func expiredCAError(ca *x509.Certificate) error {
	return fmt.Errorf("%w: %q was valid until %s", ErrCAExpired, ca.Subject.CommonName,
		formatTime(ca.NotAfter))
}

// CheckIssuers returns ErrCAExpired if the first certificate of a chain depends on an expired CA,
// either in the chain or in a CA file.
func CheckIssuers(chain []*x509.Certificate, caFile string) error {
	cas, _ := Read(caFile) // without the file, only the intermediates are checked
	// The other end may have sent the chain, and the search tries every path through it.
	intermediates := chain[1:min(len(chain), maxChainLength)]
	ca := firstIssuerToExpire(chain[0], slices.Concat(intermediates, cas), maxChainLength)
	if ca != nil && time.Now().After(ca.NotAfter) {
		return expiredCAError(ca)
	}
	return nil
}

func compareExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// earlier prefers the issuer in a tie, because a certificate is often cut off at its issuer's end.
func earlier(cert, issuer *x509.Certificate) *x509.Certificate {
	if cert.NotAfter.Before(issuer.NotAfter) || cert.Equal(issuer) {
		return cert
	}
	return issuer
}
