package certs

import (
	"crypto/x509"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// testNode is node 1 at the host "one", with Keepers for its clients and its peers.
type testNode struct {
	testCA
	keepers []*Keeper
	log     *safeBuffer
}

func newTestNode(t *testing.T, s Subject, withPeers bool, hosts ...string) testNode {
	n := testNode{testCA: newTestCA(t), log: new(safeBuffer)}
	n.issue("own", s)
	files := Files{Cert: n.path("own.crt"), Key: n.path("own.key"), CA: n.path("ca.crt"),
		CRL: n.path(crlFileName)}
	isOwn := func(c *x509.Certificate) error {
		if !NamesNodes(c) {
			return nil
		}
		return Belongs(c, "demo", 1)
	}
	uses := []Use{{Files: files, Hosts: hosts, Identify: isOwn}}
	if withPeers {
		files.Cert = n.dir + "/./own.crt"
		uses = append(uses, Use{Files: files, Hosts: hosts, Peers: true, Check: isOwn,
			Allowed: AllowedNames{CommonNames: []string{s.Name}}})
	}
	var err error
	n.keepers, err = OpenAll(slog.New(slog.NewTextHandler(n.log, nil)), uses...)
	require.NoError(t, err)
	return n
}

// install copies the files named "new" over the node's own.
func (n testNode) install(from testCA) {
	n.writeFile("own.crt", from.readFile("new.crt"))
	n.writeFile("own.key", from.readFile("new.key"))
}

func (n testNode) requireServes(cert *x509.Certificate, want bool) {
	n.t.Helper()
	for _, k := range n.keepers {
		require.Equal(n.t, want, k.reload().cert.Leaf.Equal(cert), n.log)
	}
}

func TestOnlyASuitableCertificateReplacesAGoodOne(t *testing.T) {
	t.Parallel()
	one := []string{"one"}
	node := Node("demo", 1, one)
	at := func(hosts ...string) Subject {
		return Subject{Name: node.Name, Hosts: append(hosts, "localhost")}
	}
	for name, c := range map[string]struct {
		old, next                            Subject
		hosts                                []string
		otherCA, revoked, noPeers, isAdopted bool
	}{
		"new key":                 {old: node, next: node, hosts: one, isAdopted: true},
		"without the URI":         {old: node, next: at("one"), hosts: one, isAdopted: true},
		"fewer names":             {old: at("one", "x"), next: at("one"), isAdopted: true},
		"after a wildcard":        {old: at("*.a.test"), next: at("b.a.test"), isAdopted: true},
		"correction":              {old: at("two"), next: at("one"), hosts: one, isAdopted: true},
		"other node":              {old: node, next: Node("demo", 2, one)},
		"other node, for clients": {old: node, next: Node("demo", 2, one), noPeers: true},
		"other cluster":           {old: node, next: Node("test", 1, one)},
		"other host":              {old: at("one", "all"), next: at("two", "all"), hosts: one},
		"other unknown host":      {old: at("one"), next: at("two")},
		"forgotten host":          {old: node, next: Node("demo", 1, nil), hosts: one},
		"client only":             {old: at(), next: Subject{Name: node.Name}},
		"name not allowed":        {old: node, next: Subject{Name: "billing", Hosts: one}},
		"revoked":                 {old: node, next: node, revoked: true},
		"retired CA":              {old: at("one"), next: at("one"), otherCA: true},
		"retired CA, for clients": {old: node, next: node, otherCA: true, noPeers: true},
		"public CA, for clients": {old: node, next: at("one"), otherCA: true, noPeers: true,
			isAdopted: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTestNode(t, c.old, !c.noPeers, c.hosts...)
			issuer := n.testCA
			if c.otherCA {
				issuer = newTestCA(t)
			}
			cert := issuer.issue("new", c.next)
			if c.revoked {
				n.revoke("new.crt")
			}
			n.install(issuer)
			n.requireServes(cert, c.isAdopted)
			require.Equal(t, !c.isAdopted, strings.Count(n.log.String(), "cannot be used") == 1)
		})
	}
}

func TestWrongCAFileDoesNotReplaceAGoodOne(t *testing.T) {
	t.Parallel()
	n, other := newTestNode(t, Node("demo", 1, nil), true), newTestCA(t).readFile("ca.crt")
	good := n.readFile("ca.crt") + other
	n.writeFile("ca.crt", good)
	for _, text := range []string{good, other, good[:len(good)-100], n.readFile("own.crt"), ""} {
		n.writeFile("ca.crt", text)
		for _, k := range n.keepers {
			require.Len(t, k.reload().caCerts, 2)
		}
	}
}

func TestNewCAAndCertificateMayArriveInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"both cert new", "cert both new", "new cert", "cert new"} {
		n, next := newTestNode(t, Node("demo", 1, nil), true), newTestCA(t)
		cert := next.issue("new", Node("demo", 1, nil))
		for i, step := range strings.Fields(order) {
			switch step {
			case "both":
				n.writeFile("ca.crt", n.readFile("ca.crt")+next.readFile("ca.crt"))
			case "new":
				n.writeFile("ca.crt", next.readFile("ca.crt"))
			case "cert":
				n.install(next)
			}
			n.requireServes(cert, i > 0)
		}
		require.Equal(t, []*x509.Certificate{next.cert}, n.keepers[0].reload().caCerts)
	}
}

func TestCertificateFromAnotherCAStartsAndIsRenewed(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	old := p.issue("a", Node("demo", 1, nil))
	all, err := OpenAll(slog.New(slog.DiscardHandler), Use{Peers: true, Hosts: []string{"other"},
		Files: Files{Cert: p.path("a.crt"), Key: p.path("a.key"), CA: newTestCA(t).path("ca.crt")}})
	require.NoError(t, err)
	require.NoError(t, p.Renew(p.path("a.crt"), time.Hour))
	require.False(t, all[0].reload().cert.Leaf.Equal(old))
}

func TestOnlyItsOwnCAWithdrawsARevocation(t *testing.T) {
	t.Parallel()
	n, other := newTestNode(t, Node("demo", 1, nil), true), newTestCA(t)
	empty := n.readFile(crlFileName)
	ann, bob := n.issue("ann", Subject{Name: "ann"}), other.issue("bob", Subject{Name: "bob"})
	check := func(c *x509.Certificate) error {
		return n.keepers[0].reload().revocationList.check(c)
	}
	require.NoError(t, os.Remove(n.path("own.key")), "a missing key must not hold up the list")
	n.revoke("ann.crt")
	require.ErrorIs(t, check(ann), errRevoked)
	other.revoke("bob.crt")
	n.writeFile(crlFileName, other.readFile(crlFileName))
	require.ErrorIs(t, check(ann), errRevoked)
	require.ErrorIs(t, check(bob), errRevoked)
	n.writeFile(crlFileName, empty)
	require.NoError(t, check(ann))
	require.Contains(t, n.log.String(), "omits certificates")
}
