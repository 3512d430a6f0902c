package base

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestWitnessSecretIsTheSameHoweverItsFileWasSaved(t *testing.T) {
	const secret = "0123456789abcdef"
	wide := strings.Join(strings.Split(secret+"\r\n", ""), "\x00") + "\x00"
	config := Config{WitnessSecretFile: filepath.Join(t.TempDir(), "secret")}

	for _, content := range []string{secret, "\ufeff" + secret + "\r\n", "\xff\xfe" + wide} {
		testenv.WriteFile(t, config.WitnessSecretFile, []byte(content))
		got, err := config.WitnessSecret()
		require.NoError(t, err, "%q", content)
		require.Equal(t, secret, got)
	}

	for _, content := range []string{wide, secret + " x", secret + "\xe9", "\ufeff" + secret[1:]} {
		testenv.WriteFile(t, config.WitnessSecretFile, []byte(content))
		_, err := config.WitnessSecret()
		require.Error(t, err, "%q", content)
		require.NotContains(t, err.Error(), secret[1:])
	}
}
