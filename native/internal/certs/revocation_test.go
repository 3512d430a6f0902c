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

func (p place) read(name string) string {
	text, err := os.ReadFile(p.file(name))
	require.NoError(p.t, err)
	return string(text)
}

func (p place) write(name, text string) {
	require.NoError(p.t, os.WriteFile(p.file(name), []byte(text), 0o600))
}

// node returns the Keeper of a new node, which reads the CA's revocation list.
func (p place) node(name string, policy *Policy) *Keeper {
	p.issue(name, Node("demo", 1, nil))
	_, err := p.Revoke(nil)
	require.NoError(p.t, err)
	k, err := Open(Files{Cert: p.file(name + ".crt"), Key: p.file(name + ".key"),
		CA: p.file("ca.crt"), CRL: p.file(crlFileName), Policy: policy},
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
	p := newPlace(t)
	a, b, c := p.node("a", nil), p.node("b", nil), p.node("c", nil)
	_, err := p.Revoke([]string{p.file("b.crt")})
	require.NoError(t, err)
	list := p.read(crlFileName)
	der, _ := pem.Decode([]byte(list))
	p.write("a.key", "a broken key must not hold up the list")
	for _, text := range []string{list, string(der.Bytes), "\ufeff" + list, "no list at all"} {
		p.write(crlFileName, text)
		atServer, _ := handshake(t, a, b.Peer())
		require.Equal(t, errRevoked.Error(), ExplainError(atServer))
		_, atClient := handshake(t, b, a.Peer())
		require.Equal(t, errRevoked.Error(), ExplainError(atClient))
		atServer, _ = handshake(t, a, c.Peer())
		require.NoError(t, atServer)
	}
	_, err = p.Revoke(nil)
	require.ErrorContains(t, err, "not a revocation list", "revocations must not be forgotten")
	_, err = newPlace(t).Revoke([]string{p.file("b.crt")})
	require.ErrorContains(t, err, "was not issued by")
}

func TestEveryCAInABundleIsReadDespiteFormatting(t *testing.T) {
	t.Parallel()
	p, other := newPlace(t), newPlace(t)
	first, second := p.read("ca.crt"), other.read("ca.crt")
	want := x509.NewCertPool()
	require.True(t, want.AppendCertsFromPEM([]byte(first+second)))
	for name, text := range map[string]string{
		"marks":       "\ufeff" + first + "\ufeff" + second,
		"no line end": strings.TrimSpace(first) + second,
		"CR":          strings.ReplaceAll(first+second, "\n", "\r"),
		"indented":    "  " + strings.ReplaceAll(first+second, "\n", "\r\n  "),
		"UTF-16":      "\xff\xfe" + strings.Join(strings.Split(first+second, ""), "\x00") + "\x00",
	} {
		p.write("both.crt", text)
		k, err := Open(Files{CA: p.file("both.crt")}, nil, nil)
		require.NoError(t, err, name)
		require.True(t, want.Equal(k.reload().trustedCAs), name)
	}
}

func TestExpiredCertificateDoesNotReplaceAValidOne(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	valid := p.issue("a", Subject{Name: "a"})
	k := p.open("a", io.Discard)
	require.NoError(t, p.Renew(p.file("a.crt"), -time.Minute))
	require.Equal(t, valid.NotAfter, k.Expires())
	require.NoError(t, p.Renew(p.file("a.crt"), 2*time.Hour))
	require.True(t, k.Expires().After(valid.NotAfter))
}

func TestTLSPolicyRefusesOtherVersionsAndCipherSuites(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	policy := func(version string, suites ...string) *Policy {
		policy, err := ParsePolicy(version, suites)
		require.NoError(t, err)
		return policy
	}
	chacha := policy("TLS1.2", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305")
	old := p.node("client", chacha).Peer()
	old.MaxVersion = tls.VersionTLS12
	for name, server := range map[string]*Policy{"same": chacha, "newer": policy("TLS1.3"),
		"other": policy("TLS1.2", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")} {
		err, _ := handshake(t, p.node(name, server), old)
		require.Equal(t, name == "same", err == nil, name)
	}
	for _, wrong := range [][]string{{"1.3"}, {"TLS1.2", "RC4"},
		{"TLS1.3", "TLS_AES_128_GCM_SHA256"}} {
		_, err := ParsePolicy(wrong[0], wrong[1:])
		require.Error(t, err, wrong)
	}
}
