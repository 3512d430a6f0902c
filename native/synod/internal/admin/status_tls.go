package admin

import (
	"context"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file finds the faults of certificates that no node can see by itself. None of them affects a
// probe, or whether a node can be stopped.

// localFiles is what the command has found on its own machine.
type localFiles struct {
	revocations []certs.ListVersion // those of the administrator's folder
	notes       health.Set
}

// inspectLocalFiles examines the value of --config, and the command's own certificate.
func inspectLocalFiles(config, ownCert string, now time.Time) (l localFiles) {
	var all []certs.Issued
	if cli.IsAdminFolder(config) {
		l.revocations = certs.ReadListVersions(filepath.Join(config, cli.FolderRevocations))
		if ca, err := certs.OpenAuthority(config); err == nil {
			all, _ = ca.Inventory() // the status does not depend on a readable CA
		}
	}
	isOwn := func(c certs.Issued) bool { return c.Path == filepath.Clean(ownCert) }
	if chain, err := certs.Read(ownCert); err == nil {
		all = append(slices.DeleteFunc(all, isOwn), certs.Issued{Path: ownCert, Cert: chain[0]})
	}
	for _, c := range all {
		if c.Problem == nil {
			l.notes.Add(expiryNote(certs.ExpiryOf(c.Cert, c.Path), now))
		}
	}
	files, _ := os.ReadDir(config) // there are none unless it is a folder
	for _, file := range files {
		key := filepath.Join(config, file.Name())
		if filepath.Ext(key) == ".key" && certs.IsExposed(key) {
			l.notes.Add(health.LocalKeyExposed.Saying("every user of this machine can read %s",
				key))
			break // one remedy covers all
		}
	}
	return l
}

func expiryNote(e certs.Expiry, now time.Time) health.Condition {
	if !e.Near(now) {
		return health.Condition{}
	}
	note := health.LocalCertificateExpiring.Saying("%s", e.Describe(now))
	if now.After(e.End) { // a renewal without arguments may skip it
		return note.Advising("on this machine, run `synod cert renew %s` and copy the file to its "+
			"holder, or delete it if it is no longer needed", cli.ShellQuote(e.File))
	}
	return note
}

// tlsConditions returns the problems and the notes about certificates.
func (s *survey) tlsConditions() (set health.Set) {
	for _, id := range slices.Sorted(maps.Keys(s.errs)) {
		if wrong, ok := errors.AsType[*wrongHostError](s.errs[id]); ok {
			found := health.CertificateMismatch.Saying("its certificate is not valid for its "+
				"address %s, so clients refuse it", wrong.address)
			set.Add(found.About(paxos.NodeID(id)).At(0, true))
		}
	}
	lists := map[paxos.NodeID][]certs.ListVersion{}
	for id, a := range s.answers {
		if a.Self != nil && a.Self.TLS != nil && a.Self.TLS.VerifiesClients {
			lists[paxos.NodeID(id)] = a.Self.TLS.Revocations
		}
	}
	all := slices.Concat(slices.Collect(maps.Values(lists))...)
	for _, id := range slices.Sorted(maps.Keys(lists)) {
		switch {
		case hasOlderList(lists[id], all) || lacksList(lists[id], s.local.revocations):
			set.Add(health.RevocationsOutdated.New().About(id))
		case hasOlderList(s.local.revocations, lists[id]):
			set.Add(health.LocalRevocationsOutdated.Saying("it has a newer revocation list than " +
				"the administrator's folder").About(id))
		}
	}
	return append(set, s.local.notes...)
}

func hasOlderList(own, others []certs.ListVersion) bool {
	return slices.ContainsFunc(own,
		func(v certs.ListVersion) bool { return slices.ContainsFunc(others, v.OlderThan) })
}

// lacksList reports whether own has neither the entries of some wanted list nor a later edition.
func lacksList(own, wanted []certs.ListVersion) bool {
	return slices.ContainsFunc(wanted, func(w certs.ListVersion) bool {
		return w.Entries != "" && !slices.ContainsFunc(own,
			func(v certs.ListVersion) bool { return v.Entries == w.Entries || w.OlderThan(v) })
	})
}

// A wrongHostError reports that the certificate at a node's address does not name that address.
type wrongHostError struct {
	error
	address string
}

// wrongHostPattern matches the texts of x509.HostnameError, whose type gRPC does not keep.
var wrongHostPattern = regexp.MustCompile(`x509: (certificate is valid for|certificate is not ` +
	`valid for any names|cannot validate certificate for|certificate relies on legacy)`)

// explainMemberError returns the error to report for a node's advertised address.
func explainMemberError(address string, cause error) error {
	err, host := errors.New(errorWithHint(cause)), cli.HostOf(address)
	// A node that listens on all addresses may advertise 0.0.0.0, which no client uses.
	if wrongHostPattern.MatchString(err.Error()) && host != "" &&
		!net.ParseIP(host).IsUnspecified() {
		return &wrongHostError{err, address}
	}
	return err
}

// checkFirstNodesAddress tries the advertised address of the node that answered first, which the
// command may have reached by another name. The node's own doubt is not enough, because a proxy
// with another certificate may answer there.
func (f *statusFlags) checkFirstNodesAddress(ctx context.Context, s *survey) {
	self := s.first.Self
	if self == nil || self.TLS == nil || len(self.TLS.UnnamedHosts) == 0 {
		return
	}
	for _, m := range s.first.Members {
		if m.Node == self.Node && m.Up {
			_, err := f.queryMember(ctx, &m, downNodeStatusTimeout)
			if errors.As(err, new(*wrongHostError)) {
				s.errs[m.Node] = err
			}
		}
	}
}
