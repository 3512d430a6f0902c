package serve

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/health"
)

// serverWithExpired uses a chain from "leaf" through "middle" to "root". The given certificates
// expired that long ago.
func serverWithExpired(t *testing.T, expired map[string]time.Duration) *serverTLS {
	now := time.Now()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	issue := func(name, by string) []byte {
		end := now.AddDate(1, 0, 0)
		if ago, ok := expired[name]; ok {
			end = now.Add(-ago)
		}
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, NotBefore: end.AddDate(-2, 0, 0), NotAfter: end,
			IsCA: name != "leaf", BasicConstraintsValid: true,
		}, &x509.Certificate{Subject: pkix.Name{CommonName: by}}, public, key)
		require.NoError(t, err)
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	}
	write := func(content []byte) string {
		path := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(path, content, 0o600))
		return path
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	use := certs.Use{Files: certs.Files{
		Cert: write(append(issue("leaf", "middle"), issue("middle", "root")...)),
		Key:  write(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
		CA:   write(issue("root", "root"))}}
	keepers, err := certs.OpenAll(slog.New(slog.DiscardHandler), use, use)
	require.NoError(t, err)
	return &serverTLS{clientCerts: keepers[0], peerCerts: keepers[1]}
}

func TestExpiredCAIsCriticalOnlyIfNodesVerifyIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		expired                        string
		clientAuth, hasPeers, critical bool
	}{
		{expired: "leaf", critical: true},
		{expired: "middle"},
		{expired: "middle", clientAuth: true},
		{expired: "middle", hasPeers: true, critical: true},
		{expired: "root"},
		{expired: "root", clientAuth: true, critical: true},
		{expired: "root", hasPeers: true, critical: true},
	} {
		s := serverWithExpired(t, map[string]time.Duration{c.expired: time.Hour})
		s.requireClientCert = c.clientAuth
		set := s.conditions(time.Now(), c.hasPeers)
		require.Len(t, set, 1, "%+v", c)
		require.Equal(t, c.critical, set.Has(health.CertificateExpired), "%+v", c)
	}
}

func TestExpiredCADoesNotHideTheEndOfTheNodesCertificate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		leafExpiredAgo time.Duration
		conditions     int
		critical       bool
	}{
		{leafExpiredAgo: -time.Hour, conditions: 2},
		{leafExpiredAgo: time.Minute, conditions: 2, critical: true},
		{leafExpiredAgo: time.Hour, conditions: 1, critical: true}, // together with the CA
	} {
		s := serverWithExpired(t,
			map[string]time.Duration{"middle": time.Hour, "leaf": c.leafExpiredAgo})
		set := s.conditions(time.Now(), false)
		require.Len(t, set, c.conditions, "%+v", c)
		require.Equal(t, c.critical, set.Has(health.CertificateExpired), "%+v", c)
	}
}
