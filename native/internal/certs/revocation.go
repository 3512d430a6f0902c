package certs

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"time"
)

const (
	crlPEMType = "X509 CRL"
	// crlFileName is the name of the revocation list in an Authority's directory.
	crlFileName = "revoked.crl"
	// crlPollInterval is how often WatchRevocations reads the files.
	crlPollInterval = time.Second
)

var errRevoked = errors.New("its certificate has been revoked")

// revocationList is the set of certificates in a revocation list file. The operator supplies the
// file, so, as in etcd, its signature and dates are not checked.
type revocationList struct {
	fileContents []byte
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
		//lint:ignore SA1019 Its successor refuses version 1, which `openssl ca -gencrl` may write.
		list, err := x509.ParseDERCRL(der)
		if err != nil {
			return nil, errors.New("not a certificate revocation list in PEM or DER format; " +
				"`synod cert revoke` writes one")
		}
		var issuer pkix.Name
		issuer.FillFromRDNSequence(&list.TBSCertList.Issuer)
		name := issuer.String()
		for _, entry := range list.TBSCertList.RevokedCertificates {
			r.serials[certID{name, entry.SerialNumber.String()}] = true
		}
	}
	return r, nil
}

// checkChains returns an error if any certificate of the chains is revoked. r may be nil.
func (r *revocationList) checkChains(chains [][]*x509.Certificate) error {
	if r != nil && slices.ContainsFunc(slices.Concat(chains...), func(c *x509.Certificate) bool {
		return r.serials[certID{c.Issuer.String(), c.SerialNumber.String()}]
	}) {
		return errRevoked
	}
	return nil
}

// WatchRevocations calls revoked whenever a certificate is added to the revocation list, until ctx
// is done.
func (k *Keeper) WatchRevocations(ctx context.Context, revoked func()) {
	for known := k.reload().revocationList; known != nil; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(crlPollInterval):
		}
		current := k.reload().revocationList
		for id := range current.serials {
			if !known.serials[id] {
				revoked()
				break
			}
		}
		known = current
	}
}

// Revoke adds the certificates in the given files to the CA's revocation list, which it creates if
// necessary. It returns the path of the list.
func (a *Authority) Revoke(paths []string) (string, error) {
	file, now := filepath.Join(a.dir, crlFileName), time.Now()
	list, err := readCRL(file)
	if err != nil {
		return "", err
	}
	entries := list.RevokedCertificateEntries
	for _, path := range paths {
		chain, err := Read(path)
		if err != nil {
			return "", err
		}
		if chain[0].IsCA || chain[0].CheckSignatureFrom(a.cert) != nil {
			return "", fmt.Errorf("%s was not issued by the CA in %s", path, a.dir)
		}
		serial := chain[0].SerialNumber
		if !slices.ContainsFunc(entries, func(e x509.RevocationListEntry) bool {
			return e.SerialNumber.Cmp(serial) == 0
		}) {
			entries = append(entries,
				x509.RevocationListEntry{SerialNumber: serial, RevocationTime: now})
		}
	}
	der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: new(big.Int).Add(list.Number, big.NewInt(1)), RevokedCertificateEntries: entries,
		ThisUpdate: now.Add(-clockSkewAllowance), NextUpdate: a.cert.NotAfter}, a.cert, a.key)
	if err != nil {
		return "", err
	}
	return file, replacePEMFile(file, crlPEMType, der)
}

// readCRL returns the list that Revoke has written, or an empty one.
func readCRL(file string) (*x509.RevocationList, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return &x509.RevocationList{Number: new(big.Int)}, nil
	}
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(normalizePEM(text)); block != nil {
		if list, err := x509.ParseRevocationList(block.Bytes); err == nil && list.Number != nil {
			return list, nil
		}
	}
	return nil, fmt.Errorf("%s is not a revocation list written by `synod cert revoke`", file)
}
