package base

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/synodlab/synod/native/internal/textfile"
)

// minWitnessSecretBytes is the length of the shortest secret that the witness accepts.
const minWitnessSecretBytes = 16

// ReadWitnessSecret returns the secret in a file, for a node and for the witness alike. Errors
// contain neither the secret nor the file's name, because the secret may have been given as the name.
func ReadWitnessSecret(file string) (string, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("cannot read the witness secret file: %w", errors.Unwrap(err))
	}
	text, err := textfile.Decode("witness secret file", content)
	if err != nil {
		return "", err
	}

	// The secret travels in an HTTP header, which holds only ASCII reliably.
	secret := strings.TrimSpace(string(text))
	if len(secret) < minWitnessSecretBytes ||
		strings.ContainsFunc(secret, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", fmt.Errorf("the witness secret file must contain one word of at least %d ASCII characters",
			minWitnessSecretBytes)
	}
	return secret, nil
}
