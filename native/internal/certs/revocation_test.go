package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func (p testCA) readFile(name string) string {
	text, err := os.ReadFile(p.path(name))
	require.NoError(p.t, err)
	return string(text)
}

func (p testCA) writeFile(name, text string) {
	require.NoError(p.t, os.WriteFile(p.path(name), []byte(text), 0o600))
}

// newNodeKeeper returns the Keeper of a new node, which reads the CA's revocation list.
func (p testCA) newNodeKeeper(name string, policy *Policy) *Keeper {
	p.issue(name, Node("demo", 1, nil))
	_, err := p.Revoke(nil)
	require.NoError(p.t, err)
	k, err := Open(Files{Cert: p.path(name + ".crt"), Key: p.path(name + ".key"),
		CA: p.path("ca.crt"), CRL: p.path(crlFileName), Policy: policy},
		slog.New(slog.DiscardHandler), nil)
	require.NoError(p.t, err)
	return k
}

// handshake returns the errors of the two ends of a handshake.
func handshake(t *testing.T, server *Keeper, client *tls.Config) (atServer, atClient error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	done := make(chan error)
	go func() {
		c, err := l.Accept()
		if err == nil {
			defer c.Close()
			err = tls.Server(c, server.Server(tls.RequireAndVerifyClientCert)).Handshake()
		}
		done <- err
	}()
	c, atClient := tls.Dial("tcp", l.Addr().String(), client)
	if atClient == nil {
		defer c.Close()
	}
	return <-done, atClient
}

func TestRevokedCertificateIsRefusedInBothDirections(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	a, b, c := p.newNodeKeeper("a", nil), p.newNodeKeeper("b", nil), p.newNodeKeeper("c", nil)
	_, err := p.Revoke([]string{p.path("b.crt")})
	require.NoError(t, err)
	list := p.readFile(crlFileName)
	der, _ := pem.Decode([]byte(list))
	p.writeFile("a.key", "a broken key must not hold up the list")
	for _, text := range []string{list, string(der.Bytes), "\ufeff" + list, "no list at all"} {
		p.writeFile(crlFileName, text)
		atServer, _ := handshake(t, a, b.Peer())
		require.Equal(t, errRevoked.Error(), ExplainError(atServer))
		_, atClient := handshake(t, b, a.Peer())
		require.Equal(t, errRevoked.Error(), ExplainError(atClient))
		atServer, _ = handshake(t, a, c.Peer())
		require.NoError(t, atServer)
	}
	_, err = p.Revoke(nil)
	require.ErrorIs(t, err, ErrNoList, "revocations must not be forgotten")
	_, err = newTestCA(t).Revoke([]string{p.path("b.crt")})
	require.ErrorContains(t, err, "was not issued by")
}

func TestEveryCAInABundleIsReadDespiteFormatting(t *testing.T) {
	t.Parallel()
	p, other := newTestCA(t), newTestCA(t)
	first, second := p.readFile("ca.crt"), other.readFile("ca.crt")
	want := x509.NewCertPool()
	require.True(t, want.AppendCertsFromPEM([]byte(first+second)))
	for name, text := range map[string]string{
		"marks":       "\ufeff" + first + "\ufeff" + second,
		"no line end": strings.TrimSpace(first) + second,
		"CR":          strings.ReplaceAll(first+second, "\n", "\r"),
		"indented":    "  " + strings.ReplaceAll(first+second, "\n", "\r\n  "),
		"UTF-16":      "\xff\xfe" + strings.Join(strings.Split(first+second, ""), "\x00") + "\x00",
	} {
		p.writeFile("both.crt", text)
		k, err := Open(Files{CA: p.path("both.crt")}, nil, nil)
		require.NoError(t, err, name)
		require.True(t, want.Equal(k.reload().trustedCAs), name)
	}
}

func TestExpiredCertificateDoesNotReplaceAValidOne(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	valid := p.issue("a", Subject{Name: "a"})
	k := p.openKeeper("a", io.Discard)
	require.NoError(t, p.Renew(p.path("a.crt"), -time.Minute))
	require.Equal(t, valid.NotAfter, k.Expires())
	require.NoError(t, p.Renew(p.path("a.crt"), 2*time.Hour))
	require.True(t, k.Expires().After(valid.NotAfter))
}

func TestTLSPolicyRefusesOtherVersionsAndCipherSuites(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	policy := func(version string, suites ...string) *Policy {
		policy, err := ParsePolicy(version, suites)
		require.NoError(t, err)
		return policy
	}
	chacha := policy("TLS1.2", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305")
	old := p.newNodeKeeper("client", chacha).Peer()
	old.MaxVersion = tls.VersionTLS12
	for name, server := range map[string]*Policy{"same": chacha, "newer": policy("TLS1.3"),
		"other": policy("TLS1.2", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")} {
		err, _ := handshake(t, p.newNodeKeeper(name, server), old)
		require.Equal(t, name == "same", err == nil, name)
	}
	for _, wrong := range [][]string{{"1.3"}, {"TLS1.2", "RC4"},
		{"TLS1.3", "TLS_AES_128_GCM_SHA256"}} {
		_, err := ParsePolicy(wrong[0], wrong[1:])
		require.Error(t, err, wrong)
	}
}
