package setup

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/synodlab/synod/native/internal/certs"
)

// renew implements `synod cert renew`.
func (f *certFlags) renew(out io.Writer, paths []string) error {
	ca, err := f.openCA()
	if err != nil {
		return err
	}

	s := readSite(f.dir)
	s.warnOfMissingRevocations(out, ca)
	areNamed := len(paths) > 0
	if !areNamed {
		paths, err = s.certificatesInUse(out, ca)
	}

	var renewed []string
	for _, path := range paths {
		if chain, _ := certs.Read(path); len(paths) > 1 && len(chain) > 0 && chain[0].IsCA {
			fmt.Fprintf(out, "skipped %s: it is a CA's\n", printable(path)) // as in admin/*.crt
			continue
		}

		path = s.originalOf(path)
		lifetime := f.validity()
		if !f.isFlagSet("days") {
			lifetime = s.nextLifetime(ca, path, areNamed)
		}

		// A revoked certificate among many must not keep the others from being renewed.
		if failure := ca.Renew(path, lifetime); failure != nil {
			err = errors.Join(err, failure)
			continue
		}
		fmt.Fprintf(out, "renewed %s for %d days\n", printable(path), lifetime/day)
		renewed = append(renewed, path)
	}

	s.deliverCertificates(out, renewed)
	return err
}

// nextLifetime returns the lifetime of a certificate that is renewed without --days.
func (s *site) nextLifetime(ca *certs.Authority, path string, isNamed bool) time.Duration {
	chain, err := certs.Read(path)
	if err != nil {
		return validity // the renewal reports the error
	}
	own := max(certs.Lifetime(chain[0]), day)
	if own < validity && !isNamed && !certs.NamesNodes(chain[0]) && !s.isRoots(path) {
		return own // a routine renewal must not turn temporary access into a year's
	}
	return max(validity, lifetimeUnder(ca, own))
}

func (s *site) warnOfMissingRevocations(out io.Writer, ca *certs.Authority) {
	if ahead := s.listsAhead(ca); len(ahead) > 0 {
		fmt.Fprintf(out, "Warning: %s is missing, or lacks revocations that %s has. "+
			"Run `synod cert revoke` without files to merge them.\n", listIn(s.admin), ahead[0])
	} else if s.hasLostList() {
		fmt.Fprintf(out, "Warning: %s is missing, so it is unknown which certificates are revoked. Copy it back from a node.\n",
			listIn(s.admin))
	}
}

// hasLostList reports whether the list that `synod init` wrote is gone.
func (s *site) hasLostList() bool { return len(s.members) > 0 && !exists(listIn(s.admin)) }

// certificatesInUse returns the files that a renewal without arguments covers, and lists the rest.
func (s *site) certificatesInUse(out io.Writer, ca *certs.Authority) (paths []string, err error) {
	ahead := s.listsAhead(ca)
	if s.hasLostList() && len(ahead) == 0 {
		return nil, errors.New("nothing was renewed; put the revocation list back, or name the files to renew")
	}
	all, err := ca.Inventory()
	for _, c := range all {
		_, isMember := s.ownerOf(c.Path)
		revokes := func(list string) bool { return c.Cert != nil && certs.IsRevoked(c.Cert, list) }
		switch name := printable(c.Path); {
		case errors.Is(c.Problem, certs.ErrKeyRevoked) || slices.ContainsFunc(ahead, revokes):
			fmt.Fprintf(out, "skipped %s: it is revoked\n", name)
		case errors.Is(c.Problem, certs.ErrForeign):
			fmt.Fprintf(out, "skipped %s: %v\n", name, c.Problem)
		case c.Problem != nil:
			err = errors.Join(err, c.Problem)
		case time.Now().After(c.Cert.NotAfter) && !isMember && !s.isRoots(c.Path):
			// The operator may have let it expire in order to end its holder's access.
			fmt.Fprintf(out, "skipped %s: it has expired; name the file to renew it anyway\n", name)
		default:
			paths = append(paths, c.Path)
		}
	}
	return paths, err
}
