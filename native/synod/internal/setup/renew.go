package setup

import (
	"errors"
	"fmt"
	"io"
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
	if len(paths) == 0 {
		paths, err = s.certificatesInUse(out, ca)
	}
	var renewed []string
	for _, path := range paths {
		if chain, _ := certs.Read(path); len(paths) > 1 && len(chain) > 0 && chain[0].IsCA {
			fmt.Fprintf(out, "skipped %s: it is a CA's\n", printable(path)) // as in admin/*.crt
			continue
		}
		path = s.originalOf(path)
		// A revoked certificate among many must not keep the others from being renewed.
		if failure := ca.Renew(path, f.validity()); failure != nil {
			err = errors.Join(err, failure)
			continue
		}
		fmt.Fprintf(out, "renewed %s for %d days\n", printable(path), f.validityDays)
		renewed = append(renewed, path)
	}
	return errors.Join(err, s.deliverCertificates(out, renewed))
}

// certificatesInUse returns the files that a renewal without arguments covers, and lists the rest.
func (s *site) certificatesInUse(out io.Writer, ca *certs.Authority) (paths []string, err error) {
	all, err := ca.Inventory()
	for _, c := range all {
		_, isMember := s.ownerOf(c.Path)
		switch name := printable(c.Path); {
		case errors.Is(c.Problem, certs.ErrKeyRevoked):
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
