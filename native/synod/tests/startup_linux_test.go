package tests

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestNodeWithoutSpaceToCatchUpAnswersClients(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	if exec.Command("unshare", "--mount", "true").Run() != nil {
		testenv.Missing(t, "only root may mount file systems")
	}
	c := newProcessCluster(t, "--log-level", "info")
	c.startAll()
	c.awaitHealthy()
	require.NoError(t, c.stop(3))
	client := c.client(1)
	for i := range 100 {
		put(t, client, fmt.Sprint(i), strings.Repeat("v", 1_000_000))
	}

	mount := filepath.Join(c.dir, "small")
	require.NoError(t, os.Mkdir(mount, 0o700))
	c.prepareWithShell(3, "unshare --mount",
		fmt.Sprintf("mount -t tmpfs -o size=64m none %s && cp -a %s %[1]s/data", mount, c.dataDir(3)))
	c.start(3, "--data-dir", filepath.Join(mount, "data"))

	c.awaitEndOfStartup(3, "(disk|space)")
	_, err := c.client(3).Status(t.Context(), c.addrs[2].client)
	require.NoError(t, err)
}
