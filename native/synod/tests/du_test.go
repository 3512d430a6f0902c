package tests

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/usage"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestDuShowsAnAdministratorWhatFilledTheStore(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t, "--quota-backend-bytes", "4MiB", "--bcrypt-cost", "4")
	client, at := c.client(1), "ETCDCTL_DIAL_TIMEOUT=1m SYNOD_ENDPOINT="+c.addrs[0].client+" "
	put(t, client, "/app/config/a", "small")
	for _, line := range []string{"lease grant 3600", "user add root:secret", "user add bob:secret",
		"role add root", "user grant-role root root"} {
		runLine(t, 0, at+"ctl "+line)
	}
	c.eventually("a full store", func() bool {
		_, err := client.Put(t.Context(), "/app/beats/1", strings.Repeat("x", 200<<10))
		return err == rpctypes.ErrNoSpace
	})
	var r usage.Report
	require.NoError(t, json.Unmarshal([]byte(runLine(t, 0, at+"du --json")), &r))
	require.Equal(t, "/app/beats/", r.MostRewritten.Prefix)
	require.EqualValues(t, 4<<20, r.Quota)
	require.Equal(t, r.QuotaUsed, r.Total.Bytes()+r.LeaseBytes)

	runLine(t, cli.ExitBad, at+"du --depth 17")
	for _, request := range []string{`{"rows":1001}`, `{"depth":0}`, `{"separator":""}`, `{`} {
		err := client.ActiveConnection().Invoke(t.Context(), usage.Method,
			wrapperspb.Bytes([]byte(request)), new(wrapperspb.BytesValue))
		require.Equal(t, codes.InvalidArgument, status.Code(err), request)
	}

	runLine(t, 0, at+"ctl auth enable")
	require.NotContains(t, runLine(t, cli.ExitUnmet, at+"du"), "/app/")
	require.Contains(t, runLine(t, cli.ExitUnmet, at+"du --user bob:secret"), "root role")
	require.Contains(t, runLine(t, 0, at+"du /app/beats/ --user root:secret"), "/app/beats/1\n")
}
