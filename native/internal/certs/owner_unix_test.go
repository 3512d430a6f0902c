//go:build unix

package certs

import (
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestRenewalByRootLeavesTheRecordsToTheOwnerOfTheCA(t *testing.T) {
	t.Parallel()
	const owner = 4321
	p := newTestCA(t)
	p.issue("a", Subject{Name: "a"})
	if err := os.Chown(p.dir, owner, owner); err != nil {
		testenv.Missing(t, "changing the owner of a file needs root")
	}
	require.NoError(t, p.Renew(p.path("a.crt"), time.Hour))
	info, err := os.Stat(p.path(renewedDirName))
	require.NoError(t, err)
	require.EqualValues(t, owner, info.Sys().(*syscall.Stat_t).Uid)
}
