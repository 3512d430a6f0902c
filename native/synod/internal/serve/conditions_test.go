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

// filesWithExpired writes a chain from "leaf" through "middle" to "root", of which one has expired.
func filesWithExpired(t *testing.T, expired string) certs.Files {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	issue := func(name, by string) []byte {
		end := time.Now().AddDate(1, 0, 0)
		if name == expired {
			end = time.Now().Add(-time.Hour)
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
	return certs.Files{Cert: write(append(issue("leaf", "middle"), issue("middle", "root")...)),
		Key: write(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
		CA:  write(issue("root", "root"))}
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
		use := certs.Use{Files: filesWithExpired(t, c.expired)}
		keepers, err := certs.OpenAll(slog.New(slog.DiscardHandler), use, use)
		require.NoError(t, err)
		s := serverTLS{clientCerts: keepers[0], peerCerts: keepers[1],
			requireClientCert: c.clientAuth}
		set := s.conditions(time.Now(), c.hasPeers)
		require.Len(t, set, 1, "%+v", c)
		require.Equal(t, c.critical, set.Has(health.CertificateExpired), "%+v", c)
	}
}
