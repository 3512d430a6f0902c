package etcd

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"

	"github.com/synodlab/synod/native/internal/pbwire"
)

func TestLockMessagesHaveEtcdsFields(t *testing.T) {
	fieldsOf := func(m pbwire.Message) (all [][]any) {
		fields := toProtobufAPIV2(m).ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			f := fields.Get(i)
			all = append(all, []any{f.Number(), f.Name(), f.JSONName(), f.Kind(), f.HasPresence()})
		}
		return all
	}
	for name, own := range map[string]pbwire.Message{
		"v3lockpb.LockRequest":          new(lockRequest),
		"v3lockpb.LockResponse":         new(lockResponse),
		"v3lockpb.UnlockRequest":        new(unlockRequest),
		"v3lockpb.UnlockResponse":       new(headerResponse),
		"v3electionpb.CampaignRequest":  new(campaignRequest),
		"v3electionpb.CampaignResponse": new(campaignResponse),
		"v3electionpb.LeaderKey":        new(leaderKey),
		"v3electionpb.LeaderRequest":    new(leaderRequest),
		"v3electionpb.LeaderResponse":   new(leaderResponse),
		"v3electionpb.ProclaimRequest":  new(proclaimRequest),
		"v3electionpb.ProclaimResponse": new(headerResponse),
		"v3electionpb.ResignRequest":    new(resignRequest),
		"v3electionpb.ResignResponse":   new(headerResponse),
	} {
		theirs := outerMessage(name, own)
		require.NotSame(t, own, theirs, name)
		require.Equal(t, fieldsOf(theirs), fieldsOf(own), name)
	}
}

func TestInterceptorSeesEtcdsLockMessages(t *testing.T) {
	t.Parallel()
	rename := func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (
		any, error) {
		assert.IsType(t, new(v3lockpb.LockRequest), r)
		answer, err := next(ctx, &v3lockpb.LockRequest{Name: []byte("renamed")})
		assert.IsType(t, new(v3lockpb.LockResponse), answer)
		return answer, err
	}
	conn := dialServer(t, NewServer(newReplica(t, nil), grpc.UnaryInterceptor(rename)))
	answer, err := v3lockpb.NewLockClient(conn).Lock(t.Context(), new(v3lockpb.LockRequest))
	require.NoError(t, err)
	require.Regexp(t, "^renamed/[1-9a-f]", string(answer.Key), "the call is granted a lease")
}
