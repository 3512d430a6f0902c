package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/synodlab/synod/native/internal/textfile"
)

// This file reads PEM files that people have edited or joined. Package pem silently skips whatever
// it cannot decode, so it cannot tell a comment from a lost certificate or list.

const pemBegin, pemEnd = "-----BEGIN ", "-----END "

var (
	errDamagedBlock = errors.New("a PEM block is damaged or incomplete")
	errBinaryInPEM  = errors.New(
		"it has DER or other binary data among its PEM blocks; convert each part to PEM before you join them")
	errPEMEncoding = errors.New(
		"it is UTF-16 without a byte order mark, or joins parts in different encodings; save each part as UTF-8")
)

func damagedBlock(number int) error {
	return fmt.Errorf("%w (block %d); copy it again from its source", errDamagedBlock, number)
}

// decodePEM returns the intact blocks of a file. It also returns an error if the file has a damaged
// block, a part in another encoding, or binary data beside the intact blocks.
func decodePEM(file []byte) (blocks []*pem.Block, damage error) {
	checkSkipped := func(text []byte) {
		if damage == nil && hasBlockRemains(text) {
			damage = damagedBlock(len(blocks) + 1)
		}
	}

	text := normalizePEM(file)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(text) {
		consumed := text[:len(text)-len(rest)]
		checkSkipped(consumed[:bytes.LastIndex(consumed, []byte(pemBegin))])
		blocks = append(blocks, block)
		text = rest
	}
	checkSkipped(text)

	if hasUndecodedPart(file) {
		return blocks, errPEMEncoding
	}
	if len(blocks) > 0 && hasBinaryData(file) {
		return blocks, errBinaryInPEM
	}
	return blocks, damage
}

// blockRemains matches a line with a block's boundary, with a boundary that was cut short, or with
// the beginning of DER in base64.
var blockRemains = regexp.MustCompile(
	`-----(BEGIN|END) |^-----B[EGIN]*$|^M[A-I][A-Za-z0-9+/]{58}`)

// hasBlockRemains reports whether the normalized text between two blocks is more than a comment.
func hasBlockRemains(text []byte) bool {
	for line := range strings.Lines(boundaryJoiner.Replace(string(text))) {
		line = strings.TrimSpace(line)
		// A block that was commented out is left out on purpose.
		if !strings.HasPrefix(line, "#") && blockRemains.MatchString(line) {
			return true
		}
	}
	return false
}

// garbledText matches what a block in another encoding becomes when it is read as UTF-16.
var garbledText = regexp.MustCompile(`[^\x00-\x7f\x{fffd}]{100}`)

// hasUndecodedPart reports whether a PEM file has a block in an encoding that the file's start does
// not declare. Such a block would pass for a comment.
func hasUndecodedPart(file []byte) bool {
	text := textfile.ToUTF8(file)
	return bytes.Contains(text, []byte("-\x00-\x00-\x00")) ||
		(!utf8.Valid(file) && garbledText.Match(text))
}

// hasBinaryData reports whether a PEM file has a part that is not text.
func hasBinaryData(file []byte) bool {
	// A crash can leave zeros in place of appended data.
	if bytes.Contains(file, make([]byte, 16)) {
		return true
	}
	// This is how the object identifier of a common name, an organization or a country begins in DER.
	if bytes.Contains(file, []byte{0x06, 0x03, 0x55, 0x04}) {
		return true
	}
	// No text has these control characters, which include DER's tags for numbers and identifiers.
	return bytes.ContainsAny(textfile.ToUTF8(file), "\x01\x02\x03\x05\x06")
}

// normalizePEM decodes a file, and repairs changes by editors and `cat` that would hide a block from
// the PEM decoder, such as other line endings or a missing newline.
func normalizePEM(file []byte) []byte {
	// PEM is ASCII. Other bytes belong to comments, or to the byte order marks of joined files.
	text := slices.DeleteFunc(textfile.ToUTF8(file), func(b byte) bool { return b >= utf8.RuneSelf })
	return []byte(pemNewlineReplacer.Replace(string(text)))
}

// RepairPEM returns a file as programs need it that rely on package pem alone, and how many of its
// blocks they would find with and without the repair.
func RepairPEM(file []byte) (repaired []byte, with, without int) {
	repaired = normalizePEM(file)
	return repaired, countBlocks(repaired), countBlocks(file)
}

func countBlocks(text []byte) (count int) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		count++
	}
	return count
}

// parseKeyPair returns the certificate chain and the private key in two PEM files.
func parseKeyPair(chain, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(normalizePEM(chain), normalizePEM(key))
	if err != nil && (hasUndecodedPart(chain) || hasUndecodedPart(key)) {
		err = errPEMEncoding
	}
	return pair, err
}

var (
	pemNewlineReplacer = strings.NewReplacer("\r\n", "\n", "\r", "\n",
		pemBegin, "\n"+pemBegin, pemEnd, "\n"+pemEnd)
	// boundaryJoiner puts each boundary back on its original line.
	boundaryJoiner = strings.NewReplacer("\n"+pemBegin, pemBegin, "\n"+pemEnd, pemEnd)
)

// parseCertificates returns the intact certificates of a PEM file. It also returns an error if the
// file may hold others.
func parseCertificates(file []byte) (all []*x509.Certificate, damage error) {
	blocks, damage := decodePEM(file)
	for i, block := range blocks {
		if block.Type != certPEMType {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err == nil && len(block.Headers) > 0 {
			err = errors.New("a certificate must have no headers") // as in x509.CertPool
		}
		if err == nil {
			all = append(all, cert)
		} else if damage == nil {
			damage = fmt.Errorf("%w (block %d): %w", errDamagedBlock, i+1, err)
		}
	}
	return all, damage
}
