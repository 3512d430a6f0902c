package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"time"
)

// Why returns what is wrong with a certificate if that is why a connection failed, as a sentence
// about the other end; "" if it failed for another reason. It is the same text at each attempt.
func Why(err error) string {
	// The other end tells in an alert what it thinks of the certificate that it got. With TLS 1.3
	// that may arrive after the handshake, with the first bytes that are read.
	if alert := (*net.OpError)(nil); errors.As(err, &alert) && alert.Op == "remote error" {
		return "it does not accept this end's certificate: " + alert.Err.Error()
	}
	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		if begin := invalid.Cert.NotBefore; time.Now().Before(begin) {
			return "its certificate is not valid before " + stamp(begin)
		}
		return "its certificate has expired on " + stamp(invalid.Cert.NotAfter)
	}
	var untrusted *tls.CertificateVerificationError
	var authority x509.UnknownAuthorityError
	var name x509.HostnameError
	switch {
	case errors.Is(err, errRevoked):
		return errRevoked.Error()
	case errors.As(err, &authority):
		return "its certificate comes from an authority that is not trusted here"
	case errors.As(err, &invalid), errors.As(err, &name), errors.As(err, &untrusted):
		return "its certificate is not accepted: " + err.Error()
	}
	return ""
}

func stamp(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
