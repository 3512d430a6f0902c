package certs

import (
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestLeftoversOfARevocationDoNotStopTheNext(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	p.issue("a", Subject{Name: "a"})
	p.writeFile(updateLockName, "")
	p.writeFile("ca.lock", "") // an interrupted command of release 0.12 leaves this too
	p.writeFile(crlFileName+".new", "")

	p.revoke("a.crt")
	require.True(t, p.lists("a.crt"))
}

func TestOnlyTheKeyOfAnInterruptedAttemptIsUsedAgain(t *testing.T) {
	t.Parallel()
	p := newTestCA(t)
	for _, name := range []string{"interrupted", "replaced"} {
		pair, err := newKeyPair(p.path(name))
		require.NoError(t, err)
		require.NoError(t, pair.storeKey())
	}

	key := p.readFile("interrupted.key")
	p.issue("interrupted", Subject{Name: "a"})
	require.Equal(t, key, p.readFile("interrupted.key"))
	_, err := tls.LoadX509KeyPair(p.path("interrupted.crt"), p.path("interrupted.key"))
	require.NoError(t, err)

	require.NoError(t, os.Remove(p.path("interrupted.crt")))
	require.ErrorIs(t, p.Issue("interrupted", Subject{}, time.Hour), ErrExists)
	p.writeFile("replaced.key", key)
	require.ErrorIs(t, p.Issue("replaced", Subject{}, time.Hour), ErrExists)
}

func TestUnfinishedCACanBeCreatedAgainForOtherHosts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	create := func(host string, failure error) error {
		_, err := NewAuthorityWith(dir, "test", func(a *Authority) error {
			return errors.Join(a.Issue("node-1", Node("demo", 1, []string{host}), time.Hour), failure)
		})
		return err
	}
	require.ErrorIs(t, create("first", os.ErrClosed), os.ErrClosed)
	require.NoFileExists(t, filepath.Join(dir, "ca.crt"))
	key := testenv.ReadFile(t, filepath.Join(dir, "node-1.key"))

	require.NoError(t, create("second", nil))
	require.ErrorIs(t, create("third", nil), ErrExists)
	require.Equal(t, key, testenv.ReadFile(t, filepath.Join(dir, "node-1.key")))
	chain, err := Read(filepath.Join(dir, "node-1.crt"))
	require.NoError(t, err)
	require.NoError(t, chain[0].VerifyHostname("second"))
}
