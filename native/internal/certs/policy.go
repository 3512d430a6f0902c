package certs

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Policy restricts the versions and cipher suites of TLS.
type Policy struct {
	minTLSVersion uint16
	cipherSuites  []uint16 // nil means Go's defaults
}

// ParsePolicy parses the values of --tls-min-version and --cipher-suites, which use etcd's syntax.
func ParsePolicy(minVersion string, suites []string) (*Policy, error) {
	p := &Policy{
		minTLSVersion: map[string]uint16{
			"TLS1.2": tls.VersionTLS12,
			"TLS1.3": tls.VersionTLS13,
		}[minVersion],
	}
	if p.minTLSVersion == 0 {
		return nil, fmt.Errorf("--tls-min-version %q: must be TLS1.2 or TLS1.3", minVersion)
	}

	known := append(tls.CipherSuites(), tls.InsecureCipherSuites()...)
	for _, name := range suites {
		name = strings.TrimSpace(name)
		if strings.HasSuffix(name, "_CHACHA20_POLY1305") { // the old names of two suites
			name += "_SHA256"
		}
		i := slices.IndexFunc(known, func(s *tls.CipherSuite) bool { return s.Name == name })
		if i < 0 {
			return nil, fmt.Errorf(
				"--cipher-suites: %q is unknown; use a name like TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
				name)
		}
		p.cipherSuites = append(p.cipherSuites, known[i].ID)
	}

	if p.minTLSVersion == tls.VersionTLS13 && p.cipherSuites != nil {
		return nil, errors.New(
			"--cipher-suites has no effect with --tls-min-version TLS1.3, whose suites cannot be chosen")
	}
	return p, nil
}

func (p *Policy) applyToTLSConfig(c *tls.Config) *tls.Config {
	c.MinVersion = tls.VersionTLS12
	if p != nil {
		c.MinVersion = p.minTLSVersion
		c.CipherSuites = p.cipherSuites
	}
	return c
}
