package certs

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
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
	list, _, err := p.readCRL()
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
			require.ErrorIs(t, p.Renew(p.path(name), time.Hour), ErrKeyRevoked)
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
		der, err := p.sign(template, template.PublicKey, time.Hour)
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
	require.ErrorIs(t, p.Renew(p.path("lost.crt"), time.Hour), ErrKeyRevoked)
}

func TestListedSerialNumberRevokesOnlyThatCertificate(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	first := p.issue("a", Subject{Name: "a"})
	require.NoError(t, p.Renew(p.path("a.crt"), time.Hour))
	// Release 0.5 writes such a list to revoke an old copy.
	der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1),
		RevokedCertificateEntries: []x509.RevocationListEntry{
			{SerialNumber: first.SerialNumber, RevocationTime: time.Now()}}}, p.cert, p.key)
	require.NoError(t, err)
	list, err := parseRevocations(der)
	require.NoError(t, err)
	require.ErrorIs(t, list.check(first), errRevoked)
	require.NoError(t, list.check(p.readCert("a.crt")))
}

func TestSuccessorIsFoundWhereverItWasRenewed(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.issue("a", Subject{Name: "a"})
	inUse := filepath.Join(t.TempDir(), "node.crt")
	require.NoError(t, os.WriteFile(inUse, []byte(p.readFile("a.crt")), 0o600))
	require.NoError(t, p.Renew(inUse, time.Hour))
	successors := func(path string) []Successor {
		all, err := p.Successors([]string{path})
		require.NoError(t, err)
		return all
	}
	found := successors(p.path("a.crt"))
	require.Len(t, found, 1)
	require.Empty(t, successors(inUse))
	require.Empty(t, successors(found[0].Path), "the named file must revoke the key on purpose")

	p.issue("b", Subject{Name: "b"})
	p.writeFile("b.old.crt", p.readFile("b.crt"))
	require.NoError(t, p.Renew(p.path("b.crt"), time.Hour))
	require.Equal(t, []Successor{{Path: p.path("b.crt"), Of: p.path("b.old.crt")}},
		successors(p.path("b.old.crt")))
}

// Stored revocation lists depend on these numbers.
func TestKeySerialIsStable(t *testing.T) {
	require.Equal(t, "ba7816bf8f01cfea414140de5dae2223b00361", keySerial([]byte("abc")).Text(16))
	require.Equal(t, "ba7816bf8f01cfea414140de5dae2223b00362",
		revokedKeyMark([]byte("abc")).Text(16))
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
