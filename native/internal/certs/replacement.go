package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// This file decides whether new files may replace those in use. A node cannot know what its clients
// and peers trust, so an unusual file may well be right. A new file is therefore refused only if it
// fails a check that its predecessor passes, and a restart accepts it.

// checkReplacement returns the reasons, if any, why the certificate and the CAs of next must not
// replace those in use. It reports no error for a part that has not changed.
func (k *Keeper) checkReplacement(next *credentials) (certErr, caErr error) {
	old := k.credentials
	if old.caDefect == nil && next.caDefect != nil {
		return nil, next.caDefect
	}
	// A certificate that has expired is not worth protecting.
	if old.cert == nil || !certValidAt(old.cert.Leaf, time.Now()) {
		return nil, nil
	}
	if !sameChain(old.cert, next.cert) {
		if err := k.checkSuccessor(old.cert, next); err != nil {
			return err, nil
		}
	}
	return k.checkTrust(old, next)
}

// checkSuccessor returns an error if the certificate of next cannot do the work of old.
func (k *Keeper) checkSuccessor(old *tls.Certificate, next *credentials) error {
	before := parseChain(old)
	after := parseChain(next.cert)

	checks := []func(*x509.Certificate) error{
		checkDates,
		k.use.Identify,
		checkUsage(x509.ExtKeyUsageServerAuth, "server"),
		k.use.Allowed.check,
	}
	if k.use.Peers {
		checks = append(checks, checkUsage(x509.ExtKeyUsageClientAuth, "client"))
	}
	for _, host := range k.use.Hosts {
		checks = append(checks, func(c *x509.Certificate) error {
			if k.use.Peers && NamesNodes(c) {
				return nil // peers check the node's URI instead
			}
			return c.VerifyHostname(host)
		})
	}

	for _, check := range checks {
		if check != nil && check(before[0]) == nil && check(after[0]) != nil {
			return check(after[0])
		}
	}
	for _, check := range []func(*x509.Certificate) error{checkDates, next.revocationList.check} {
		if err := checkEach(after, check); err != nil && checkEach(before, check) == nil {
			return err
		}
	}

	// A node that listens on all addresses may not know its own name. A certificate that has no
	// name in common with the old one is then most likely that of another machine.
	names := hostsInCert(before[0])
	identifies := func(host string) bool {
		return !isLoopback(host) && after[0].VerifyHostname(host) == nil
	}
	narrows := func(host string) bool { return before[0].VerifyHostname(host) == nil } // a wildcard
	if len(names) > 0 && !NamesNodes(after[0]) &&
		!slices.ContainsFunc(slices.Concat(names, k.use.Hosts), identifies) &&
		!slices.ContainsFunc(hostsInCert(after[0]), narrows) {
		return fmt.Errorf("the certificate is valid for none of the previous names %q", names)
	}

	return nil
}

// checkTrust refuses a change after which the CAs no longer verify the node's own certificate.
func (k *Keeper) checkTrust(old, next *credentials) (certErr, caErr error) {
	now := time.Now()
	verify := func(cert, cas *credentials) error {
		_, err := cas.verifyServer(parseChain(cert.cert), now)
		return err
	}
	if old.trustedCAs == nil || verify(old, old) != nil {
		return nil, nil
	}
	switch err := verify(next, next); {
	case err == nil:
	case verify(old, next) == nil:
		// On a port for clients, the CA file says nothing about the server, which may move to a
		// public CA, for example. But `synod cert` uses one CA for nodes and clients.
		if k.use.Peers || NamesNodes(next.cert.Leaf) {
			return fmt.Errorf("%s does not verify the certificate: %w", k.use.Files.CA, err), nil
		}
	case k.use.Peers:
		return nil, fmt.Errorf("it does not verify this node's own certificate: %w", err)
	}
	return nil, nil
}

func checkEach(chain []*x509.Certificate, check func(*x509.Certificate) error) (err error) {
	for _, cert := range chain {
		err = errors.Join(err, check(cert))
	}
	return err
}

func checkDates(cert *x509.Certificate) error {
	if certValidAt(cert, time.Now()) {
		return nil
	}
	return fmt.Errorf("the certificate %q is valid only from %s to %s", cert.Subject.CommonName,
		formatTime(cert.NotBefore), formatTime(cert.NotAfter))
}

func certValidAt(cert *x509.Certificate, t time.Time) bool {
	return !t.Before(cert.NotBefore) && !t.After(cert.NotAfter)
}

func checkUsage(usage x509.ExtKeyUsage, name string) func(*x509.Certificate) error {
	return func(c *x509.Certificate) error {
		if len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 ||
			slices.Contains(c.ExtKeyUsage, usage) ||
			slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny) {
			return nil
		}
		return fmt.Errorf("the certificate is not valid for %s authentication", name)
	}
}

// hostsInCert returns a certificate's host names and addresses, except those of every machine.
func hostsInCert(cert *x509.Certificate) []string {
	hosts := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return slices.DeleteFunc(hosts, isLoopback)
}

func isLoopback(host string) bool {
	return host == "localhost" || host == "127.0.0.1" || net.IPv6loopback.Equal(net.ParseIP(host))
}
