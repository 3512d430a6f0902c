package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestExpiryIsTheEarliestInTheChainInUse(t *testing.T) {
	const day = 24 * time.Hour
	now, p := time.Now().Truncate(time.Second), newTestCA(t)
	key := func(name string) ed25519.PrivateKey {
		seed := sha256.Sum256([]byte(name))
		return ed25519.NewKeyFromSeed(seed[:])
	}
	issue := func(name, by string, days time.Duration) string {
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-99 * day),
			NotAfter: now.Add(days * day), IsCA: name != "leaf", BasicConstraintsValid: true,
		}, &x509.Certificate{Subject: pkix.Name{CommonName: by}}, key(name).Public(), key(by))
		require.NoError(t, err)
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	der, err := x509.MarshalPKCS8PrivateKey(key("leaf"))
	require.NoError(t, err)
	p.writeFile("key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	leaf, root := issue("leaf", "middle", 50), issue("root", "root", 90)
	chain := leaf + issue("middle", "root", 70)
	for name, c := range map[string]struct {
		chain, bundle, file string
		days                time.Duration
	}{
		"the leaf":          {chain, root, "chain", 50},
		"an intermediate":   {leaf + issue("middle", "root", 2), root, "chain", 2},
		"an expired one":    {leaf + issue("middle", "root", -1), root, "chain", -1},
		"one in the bundle": {leaf, root + issue("middle", "root", 2), "bundle", 2},
		"the root":          {chain, issue("root", "root", 3) + issue("x", "x", 90), "bundle", 3},
		"a renewed root":    {chain, issue("root", "root", 3) + root, "chain", 50},
		"an unused CA":      {chain, issue("x", "x", -1) + root, "chain", 50},
		"the clients' CA":   {chain, issue("x", "x", 4), "bundle", 4},
		"a cycle":           {chain + issue("root", "middle", 1), root, "chain", 50},
	} {
		p.writeFile("chain", c.chain)
		p.writeFile("bundle", c.bundle)
		var log strings.Builder
		k, err := Open(Files{Cert: p.path("chain"), Key: p.path("key"), CA: p.path("bundle")},
			slog.New(slog.NewTextHandler(&log, nil)), nil)
		require.NoError(t, err, name)
		require.Equal(t, c.days*day, k.Expires().Sub(now), name)
		require.Equal(t, p.path(c.file), k.Expiry().File, name)
		require.Equal(t, c.days < 14, strings.Contains(log.String(), "CA certificate"), name)
	}
}
