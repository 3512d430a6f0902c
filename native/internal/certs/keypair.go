package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"

	"github.com/synodlab/synod/native/internal/safefile"
)

// This file creates a key and its first certificate, which are two files, so that an interrupted
// attempt can be repeated.
//
// A key without a certificate may be in use elsewhere, or may have been revoked, so it is normally
// in the way. Before a new key is written, its serial number therefore goes into the file
// .NAME.unfinished, which is removed after the certificate. Only a key that matches this marker is
// used again, and no key is ever replaced.

const keyPEMType = "PRIVATE KEY"

// A keyPair is a key that is about to get its certificate.
type keyPair struct {
	path   string // of both files, without their suffixes
	key    crypto.Signer
	serial *big.Int
	stored bool // an earlier attempt has written the key
}

// newKeyPair returns a new key, or the one that an interrupted attempt has left. It writes nothing.
func newKeyPair(path string) (*keyPair, error) {
	left, _ := readKeyPair(path) // an unreadable key is in the way like any other
	isUnfinished := left != nil && left.isMarked()

	if err := checkNameIsFree(path + certFileSuffix); err != nil {
		// Only the marker's removal was interrupted. It must not outlive this certificate.
		if isUnfinished && errors.Is(err, ErrExists) {
			_ = safefile.Remove(left.markerPath())
		}
		return nil, err
	}
	if isUnfinished {
		return left, nil
	}
	if err := checkNameIsFree(path + keyFileSuffix); err != nil {
		return nil, err
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return pairFor(path, key)
}

func pairFor(path string, key crypto.Signer) (*keyPair, error) {
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return nil, err
	}
	return &keyPair{path: path, key: key, serial: keySerial(public)}, nil
}

// readKeyPair reads a key that storeKey has written.
func readKeyPair(path string) (*keyPair, error) {
	text, err := os.ReadFile(path + keyFileSuffix)
	if err != nil {
		return nil, err
	}

	var parsed any
	if block, _ := pem.Decode(normalizePEM(text)); block != nil {
		parsed, _ = x509.ParsePKCS8PrivateKey(block.Bytes) // the result is nil after an error
	}
	key, ok := parsed.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s has no key from `synod cert`", path+keyFileSuffix)
	}

	p, err := pairFor(path, key)
	if err == nil {
		p.stored = true
	}
	return p, err
}

func (p *keyPair) markerPath() string {
	return filepath.Join(filepath.Dir(p.path), "."+filepath.Base(p.path)+".unfinished")
}

func (p *keyPair) markerText() string { return p.serial.Text(16) + "\n" }

func (p *keyPair) isMarked() bool {
	text, err := os.ReadFile(p.markerPath())
	return err == nil && string(text) == p.markerText()
}

// storeKey writes the marker and then the key, unless they exist already.
func (p *keyPair) storeKey() error {
	if p.stored {
		return nil
	}
	secret, err := x509.MarshalPKCS8PrivateKey(p.key)
	if err != nil {
		return err
	}
	if err := safefile.Replace(p.markerPath(), []byte(p.markerText()), 0o644); err != nil {
		return err
	}
	return createPEMFile(p.path+keyFileSuffix, keyPEMType, 0o600, secret)
}

// storeCert completes the pair.
func (p *keyPair) storeCert(der []byte) error {
	if err := createPEMFile(p.path+certFileSuffix, certPEMType, 0o644, der); err != nil {
		return err
	}
	return safefile.Remove(p.markerPath())
}

// checkNameIsFree returns an error unless it is certain that no file has the name.
func checkNameIsFree(path string) error {
	_, err := os.Lstat(path)
	if err == nil {
		return fmt.Errorf("%s %w", path, ErrExists)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// createPEMFile writes a PEM file, and fails if the file already exists.
func createPEMFile(path, kind string, mode os.FileMode, der []byte) error {
	err := safefile.Create(path, encodePEM(kind, der), mode)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s %w", path, ErrExists)
	}
	return err
}

// replacePEMFile replaces a PEM file atomically, because a node may read it at any time.
func replacePEMFile(path, kind string, blocks ...[]byte) error {
	return safefile.Replace(path, encodePEM(kind, blocks...), 0o644)
}

func encodePEM(kind string, blocks ...[]byte) (text []byte) {
	for _, der := range blocks {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})...)
	}
	return text
}
