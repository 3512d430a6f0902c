package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func (p testCA) revoke(name string) {
	_, err := p.Revoke([]string{p.path(name)})
	assert.NoError(p.t, err)
}

func (p testCA) readCert(name string) *x509.Certificate {
	all, err := Read(p.path(name))
	require.NoError(p.t, err)
	return all[0]
}

// lists reports whether a program that compares only serial numbers would refuse a certificate.
func (p testCA) lists(name string) bool {
	list, err := p.readCRL()
	require.NoError(p.t, err)
	return isListed(list, p.readCert(name).SerialNumber)
}

func TestRevokingAnyCertificateOfAKeyRevokesAll(t *testing.T) {
	t.Parallel()
	copies := []string{"first.crt", "second.crt", "third.crt"}
	for _, revoked := range copies {
		p := newTestCA(t)
		p.issue("a", Subject{Name: "a"})
		p.issue("namesake", Subject{Name: "a"})
		for _, name := range copies {
			p.writeFile(name, p.readFile("a.crt"))
			require.NoError(t, p.Renew(p.path("a.crt"), time.Hour))
			require.NoError(t, p.Renew(p.path("namesake.crt"), time.Hour))
		}
		p.revoke(revoked)
		for _, name := range append(copies, "a.crt") {
			require.True(t, p.lists(name), name)
			require.True(t, p.KnowsHistory(p.path(name)))
			require.ErrorIs(t, p.Renew(p.path(name), time.Hour), errKeyRevoked)
		}
		require.False(t, p.lists("namesake.crt"))
	}
}

func TestRevocationCoversCertificatesWithoutARecord(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	template := p.issue("key", Subject{Name: "a"})
	template.SerialNumber = nil // release 0.5 chose random numbers
	for _, name := range []string{"lost.crt", "a.crt"} {
		der, err := p.sign(template, template.PublicKey, nil, time.Hour)
		require.NoError(t, err)
		require.NoError(t, replacePEMFile(p.path(name), certPEMType, der))
	}
	p.writeFile("known.crt", p.readFile("a.crt"))
	require.NoError(t, p.Renew(p.path("a.crt"), time.Hour))
	p.revoke("a.crt")
	require.False(t, p.KnowsHistory(p.path("a.crt")))
	require.True(t, p.lists("known.crt"))
	list := p.newNodeKeeper("node", nil).reload().revocationList
	require.ErrorIs(t, list.check(p.readCert("lost.crt")), errRevoked)
	require.ErrorIs(t, p.Renew(p.path("lost.crt"), time.Hour), errKeyRevoked)
}

// Stored revocation lists depend on this number.
func TestKeySerialIsStable(t *testing.T) {
	require.Equal(t, "ba7816bf8f01cfea414140de5dae2223b00361", keySerial([]byte("abc")).Text(16))
}

func TestSimultaneousRevocationsAllCount(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	for i := range 6 {
		p.issue(fmt.Sprint(i), Subject{})
	}
	var all sync.WaitGroup
	for i := range 6 {
		all.Go(func() { p.revoke(fmt.Sprint(i, ".crt")) })
	}
	all.Wait()
	for i := range 6 {
		require.True(t, p.lists(fmt.Sprint(i, ".crt")))
	}
}

func TestRevocationClosesOnlyTheHoldersConnections(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	node := p.newNodeKeeper("node", nil)
	p.issue("revoked", Node("demo", 2, nil))
	p.issue("other", Node("demo", 3, nil))
	revoked, other := p.openKeeper("revoked", io.Discard), p.openKeeper("other", io.Discard)
	connect := func(from, to *Keeper) (ping func() error) {
		tcp, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		l := Listen(tcp, ListenOptions{TLS: to.Server(tls.RequireAndVerifyClientCert),
			Logger: slog.New(slog.DiscardHandler)})
		plain, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		out, err := Handshake(t.Context(), tls.Client, plain, from.Peer())
		require.NoError(t, err)
		in, err := l.Accept()
		require.NoError(t, err)
		t.Cleanup(func() { _, _, _ = in.Close(), out.Close(), l.Close() })
		return func() error {
			_, _ = out.Write([]byte{0})
			_, err := in.Read([]byte{0})
			return err
		}
	}
	ending := []func() error{connect(node, revoked), connect(revoked, node)}
	staying := []func() error{connect(node, other), connect(other, node)}
	p.revoke("revoked.crt")
	node.closeRevoked()
	for i := range ending {
		require.Error(t, ending[i]())
		require.NoError(t, staying[i]())
	}
}
