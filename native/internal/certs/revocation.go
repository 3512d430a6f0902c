//lint:file-ignore SA1019 The newer parser refuses version 1, which `openssl ca -gencrl` may write.

package certs

import (
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"log/slog"
	"math/big"
	"slices"
)

const crlPEMType = "X509 CRL"

var errRevoked = errors.New("its certificate has been revoked")

// revocationList is the set of certificates in a revocation list file. The operator supplies the
// file, so, as in etcd, its signature and dates are not checked.
type revocationList struct {
	fileContents []byte
	lists        []*pkix.CertificateList
	serials      map[certID]bool
}

// certID identifies a certificate.
type certID struct{ issuer, serial string }

// parseRevocations reads one list in DER, or any number of them in PEM.
func parseRevocations(file []byte) (*revocationList, error) {
	var lists [][]byte
	text := normalizePEM(file)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == crlPEMType {
			lists = append(lists, block.Bytes)
		}
	}
	if lists == nil {
		lists = [][]byte{file}
	}
	r := &revocationList{fileContents: file, serials: map[certID]bool{}}
	for _, der := range lists {
		list, err := x509.ParseDERCRL(der)
		if err != nil {
			return nil, errors.New(
				"not a certificate revocation list in PEM or DER format; `synod cert revoke` writes one")
		}
		r.add(list)
	}
	return r, nil
}

func (r *revocationList) add(list *pkix.CertificateList) {
	r.lists = append(r.lists, list)
	var issuer pkix.Name
	issuer.FillFromRDNSequence(&list.TBSCertList.Issuer)
	name := issuer.String()
	for _, entry := range list.TBSCertList.RevokedCertificates {
		r.serials[certID{name, entry.SerialNumber.String()}] = true
	}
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
// a key, even those of which the CA has no record. It differs from keySerial, because
// release 0.5 and other tools list a serial number to revoke only that certificate.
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
