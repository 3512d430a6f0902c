package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// ExplainError explains a connection error that was caused by a certificate, as a phrase about the
// other end. It returns "" for any other error. The text is the same for each attempt, so that
// callers can suppress repeated log messages.
func ExplainError(err error) string {
	// The other end rejects this end's certificate with a TLS alert. With TLS 1.3, the alert may
	// arrive after the handshake, on the first read.
	if alert := (*net.OpError)(nil); errors.As(err, &alert) && alert.Op == "remote error" {
		return "it does not accept this end's certificate: " + alert.Err.Error()
	}

	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		if begin := invalid.Cert.NotBefore; time.Now().Before(begin) {
			return "its certificate is not valid before " + formatTime(begin)
		}
		if c := invalid.Cert; c.IsCA {
			return fmt.Sprintf("the CA certificate %q in its chain expired on %s",
				c.Subject.CommonName, formatTime(c.NotAfter))
		}
		return "its certificate expired on " + formatTime(invalid.Cert.NotAfter)
	}

	var untrusted *tls.CertificateVerificationError
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	switch {
	case errors.Is(err, errRevoked):
		return errRevoked.Error()
	case errors.As(err, &authority):
		return "its certificate was issued by a CA that is not trusted here"
	case errors.As(err, &invalid), errors.As(err, &name), errors.As(err, &untrusted):
		return "its certificate is not accepted: " + err.Error()
	}
	return ""
}

func formatTime(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
