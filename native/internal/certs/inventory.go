package certs

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"runtime"
)

// An Issued describes a certificate file in a CA's directory.
type Issued struct {
	Path    string
	Cert    *x509.Certificate // nil if the file is unusable
	Problem error             // why it cannot be renewed, such as ErrKeyRevoked
}

// ErrForeign reports a certificate of another CA.
var ErrForeign = errors.New("another CA has issued it")

// Inventory lists the certificates of nodes and clients in the CA's directory.
func (a *Authority) Inventory() (all []Issued, err error) {
	paths, err := certFilesIn(a.dir, "")
	for _, path := range paths {
		switch chain, err := Read(path); {
		case err != nil:
			all = append(all, Issued{Path: path, Problem: err})
		case chain[0].IsCA:
		case !a.HasIssued(chain[0]):
			all = append(all, Issued{path, chain[0], ErrForeign})
		default:
			all = append(all, Issued{path, chain[0], a.checkNotRevoked(chain[0])})
		}
	}
	return all, err
}

// IsExposed reports whether the modes of a key and its directory let every user read it.
func IsExposed(keyFile string) bool {
	file, fileErr := os.Stat(keyFile)
	dir, dirErr := os.Stat(filepath.Dir(keyFile))
	return runtime.GOOS != "windows" && fileErr == nil && dirErr == nil &&
		file.Mode()&0o004 != 0 && dir.Mode()&0o001 != 0
}
