package status

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// This file finds the faults of certificates that no node can see by itself. None of them affects a
// probe, or whether a node can be stopped.

// localFiles is what the command has found on its own machine.
type localFiles struct {
	isAdmin     bool
	revocations []certs.ListVersion // those of the administrator's folder
	notes       health.Set
}

// inspectLocalFiles examines the value of --config, and the command's own certificate.
func inspectLocalFiles(config, ownCert string, now time.Time) (l localFiles) {
	var all []certs.Issued
	if cli.IsAdminFolder(config) {
		l.isAdmin = true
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
		return note.Advising(
			"on this machine, run `synod cert renew %s` and copy the file to its holder, or delete it if it is no longer needed",
			cli.ShellQuote(e.File))
	}
	return note
}

// tlsConditions returns the problems and the notes about certificates.
func (s *survey) tlsConditions() (set health.Set) {
	for _, id := range slices.Sorted(maps.Keys(s.Errs)) {
		if wrong, ok := errors.AsType[*remote.WrongHostError](s.Errs[id]); ok {
			found := health.CertificateMismatch.Saying(
				"its certificate is not valid for its address %s, so clients refuse it",
				wrong.Address)
			set.Add(found.About(paxos.NodeID(id)).At(0, true))
		}
	}
	return slices.Concat(set, s.revocationConditions(), s.local.notes)
}

// revocationConditions compares the nodes' lists with each other, and with the administrator's.
func (s *survey) revocationConditions() (set health.Set) {
	lists := map[paxos.NodeID][]certs.ListVersion{}
	var notes health.Set
	for _, id := range slices.Sorted(maps.Keys(s.Answers)) {
		switch self := s.Answers[id].Self; {
		case self.TLS == nil: // it has no certificate for its clients, or uses package rsm
			if lacksEntries(nil, s.local.revocations) { // otherwise it has nothing to miss
				notes.Add(health.RevocationsUnknown.New().About(paxos.NodeID(id)))
			}
		case self.TLS.VerifiesClients:
			lists[paxos.NodeID(id)] = self.TLS.Revocations
		}
	}
	all := slices.Concat(slices.Collect(maps.Values(lists))...)
	for _, id := range slices.Sorted(maps.Keys(lists)) {
		set.Add(s.local.compareList(lists[id], all).About(id))
		if s.local.isAdmin && lacksEntries(s.local.revocations, s.local.ofOwnCA(lists[id])) {
			set.Add(health.LocalRevocationsOutdated.Saying(
				"it has revocations that the administrator's folder lacks").About(id))
		}
	}
	return append(set, notes...)
}

// compareList returns a condition if a node lacks revocations. It advises a plain copy only if that
// is known to undo none.
func (l localFiles) compareList(own, all []certs.ListVersion) health.Condition {
	isBehind := hasOlderList(own, all)
	if len(l.revocations) > 0 {
		isBehind = lacksEntries(own, slices.Concat(l.revocations, l.ofOwnCA(all)))
	}
	switch {
	case !isBehind:
		return health.Condition{}
	case !l.isAdmin:
		return health.RevocationsOutdated.New().Advising(
			"run `synod status` with the administrator's folder, which says what to copy; without folders, put a list with the revocations of all nodes in that node's --client-crl-file")
	case lacksEntries(l.revocations, l.ofOwnCA(all)):
		return health.RevocationsOutdated.Saying(
			"the revocation lists have diverged, so it may accept revoked certificates").Advising(
			"fetch each node's revoked.crl to this machine as node.crl, and merge it with `synod cert revoke node.crl`; only then copy the administrator's list to the nodes")
	case lacksEntries(l.revocations, own):
		return health.RevocationsOutdated.New().Advising(
			"append the administrator's revoked.crl to that node's, which also has the revocations of another CA")
	}
	return health.RevocationsOutdated.New()
}

// ofOwnCA leaves out the lists that are known to come from another CA than the administrator's.
func (l localFiles) ofOwnCA(lists []certs.ListVersion) []certs.ListVersion {
	return slices.DeleteFunc(slices.Clone(lists), func(v certs.ListVersion) bool {
		return len(l.revocations) > 0 && !slices.ContainsFunc(l.revocations,
			func(own certs.ListVersion) bool { return own.CA == v.CA })
	})
}

func hasOlderList(own, others []certs.ListVersion) bool {
	return slices.ContainsFunc(own,
		func(v certs.ListVersion) bool { return slices.ContainsFunc(others, v.OlderThan) })
}

// lacksEntries reports whether some wanted list may revoke a certificate that own does not.
func lacksEntries(own, wanted []certs.ListVersion) bool {
	return slices.ContainsFunc(wanted, func(w certs.ListVersion) bool {
		return w.Entries != "" && !slices.ContainsFunc(own,
			func(v certs.ListVersion) bool { return v.Covers(w) })
	})
}

// checkFirstNodesAddress tries the advertised address of the node that answered first, which the
// command may have reached by another name. The node's own doubt is not enough, because a proxy
// with another certificate may answer there.
func (f *statusFlags) checkFirstNodesAddress(ctx context.Context, s *survey) {
	self := s.First.Self
	if self == nil || self.TLS == nil || len(self.TLS.UnnamedHosts) == 0 {
		return
	}
	for _, m := range s.First.Members {
		if m.Node == self.Node && m.Up {
			_, err := remote.QueryMember(f.connection.QueryOnce(ctx), &m, remote.DownNodeTimeout)
			if errors.As(err, new(*remote.WrongHostError)) {
				s.Errs[m.Node] = err
			}
		}
	}
}
