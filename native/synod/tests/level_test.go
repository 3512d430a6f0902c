package tests

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// Package node tests the cluster of release 0.1.
func TestClusterOfRelease02RisesAndAcceptsAUserWhileAVoterIsDown(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := releasedCluster(t, "77c13e5")
	c.start(1)
	c.start(2)
	c.eventually("level 4 without any request", func() bool {
		out, _, _ := run(t, "status", "--json", "--endpoint", c.addrs[0].client)
		return strings.Count(out, `"level":4`) == 2
	})

	client := c.client(2)
	_, err := client.UserAddWithOptions(t.Context(), "ann", "",
		&clientv3.UserAddOptions{NoPassword: true})
	require.NoError(t, err)

	c.start(3)
	client = c.client(3)
	retry(t, func(ctx context.Context) error {
		_, err := client.UserGet(ctx, "ann")
		return err
	})
}
