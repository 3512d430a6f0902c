//lint:file-ignore SA1019 The newer parser refuses version 1, which `openssl ca -gencrl` may write.

package certs

import (
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"os"
	"slices"
)

const crlPEMType = "X509 CRL"

var errRevoked = errors.New("its certificate has been revoked")

// revocationList is the set of certificates in a revocation list file. The operator supplies the
// file, so, as in etcd, its signature and dates are not checked.
type revocationList struct {
	fileContents []byte
	encoded      [][]byte // each list of the file, in DER
	lists        []*pkix.CertificateList
	serials      map[certID]bool
}

// certID identifies a certificate.
type certID struct{ issuer, serial string }

// ErrNoList reports a file in which nothing looks like a revocation list.
var ErrNoList = errors.New(
	"not a certificate revocation list in PEM format, or a single one in DER; `synod cert revoke` writes one")

// parseRevocations reads one list in DER, or any number of them in PEM. It refuses a file that it
// can read only in part, because the rest may revoke a certificate.
func parseRevocations(file []byte) (*revocationList, error) {
	r := &revocationList{fileContents: file, serials: map[certID]bool{}}
	blocks, err := decodePEM(file)
	if err != nil {
		return nil, err
	}
	if len(blocks) == 0 {
		blocks = []*pem.Block{{Bytes: file}}
	}

	for i, block := range blocks {
		list, err := x509.ParseDERCRL(block.Bytes)
		switch {
		case err == nil: // a list counts under any label
			r.add(list)
			r.encoded = append(r.encoded, block.Bytes)
		case block.Type == crlPEMType:
			return nil, damagedBlock(i + 1)
		}
	}
	if len(r.lists) == 0 {
		return nil, ErrNoList
	}
	return r, nil
}

// loadRevocations reads and parses a file.
func loadRevocations(path string) (*revocationList, error) {
	file, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r, err := parseRevocations(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

// ListIssuers returns the name of the CA of each revocation list in a file, or the reason why a
// node would refuse the file.
func ListIssuers(path string) (names []string, err error) {
	r, err := loadRevocations(path)
	if err != nil {
		return nil, err
	}
	for _, list := range r.lists {
		names = append(names, issuerOf(list))
	}
	return names, nil
}

func (r *revocationList) add(list *pkix.CertificateList) {
	r.lists = append(r.lists, list)
	name := issuerOf(list)
	for _, entry := range list.TBSCertList.RevokedCertificates {
		r.serials[certID{name, entry.SerialNumber.String()}] = true
	}
}

func issuerOf(list *pkix.CertificateList) string {
	var issuer pkix.Name
	issuer.FillFromRDNSequence(&list.TBSCertList.Issuer)
	return issuer.String()
}

// succeed prepares r to replace old. Only a CA's own list can withdraw its revocations, so r
// inherits the lists of those among cas that have none in the new file.
func (r *revocationList) succeed(old *revocationList, cas []*x509.Certificate, log *slog.Logger) {
	for _, ca := range cas {
		signed := func(list *pkix.CertificateList) bool { return ca.CheckCRLSignature(list) == nil }
		if slices.ContainsFunc(r.lists, signed) {
			continue
		}
		for _, list := range old.lists {
			if len(list.TBSCertList.RevokedCertificates) > 0 && signed(list) {
				log.Warn("the new file lacks the revocation list of a trusted CA; keeping its previous list until the next restart",
					"ca", ca.Subject.CommonName)
				r.add(list)
			}
		}
	}
	for id := range old.serials {
		if !r.serials[id] {
			log.Warn("the new revocation list omits certificates that were revoked; check that it is not an old copy")
			return
		}
	}
}

// keySerial returns the serial number that stands for a public key in DER: the first 19 bytes of
// its SHA-256 hash, which fit into the 20 that RFC 5280 allows.
func keySerial(publicKey []byte) *big.Int {
	sum := sha256.Sum256(publicKey)
	return new(big.Int).SetBytes(sum[:19])
}

// revokedKeyMark returns the number with which a list revokes all of its issuer's certificates for
// a key, even those of which the CA has no record. It differs from keySerial, because in the lists
// of release 0.5 and of other tools, a serial number revokes only that certificate.
func revokedKeyMark(publicKey []byte) *big.Int {
	serial := keySerial(publicKey)
	return serial.Add(serial, big.NewInt(1))
}

// check returns an error if a certificate or its key is revoked. r may be nil.
func (r *revocationList) check(c *x509.Certificate) error {
	if r == nil {
		return nil
	}
	issuer := c.Issuer.String()
	if r.serials[certID{issuer, c.SerialNumber.String()}] ||
		r.serials[certID{issuer, revokedKeyMark(c.RawSubjectPublicKeyInfo).String()}] {
		return errRevoked
	}
	return nil
}

// checkChains returns an error if any certificate of the chains is revoked. r may be nil.
func (r *revocationList) checkChains(chains ...[]*x509.Certificate) error {
	return checkEach(slices.Concat(chains...), r.check)
}
