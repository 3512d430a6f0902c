package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
)

func TestTokensAreTheOnlyUrgentAuthCommands(t *testing.T) {
	for action := kv.EnableAuth; action <= kv.RenewToken; action++ {
		for _, caller := range []kv.Caller{{}, {Trusted: true}, {User: "ann"}} {
			command := kv.AppendRequest(nil, &kv.Request{Op: kv.OpAuth, Caller: caller,
				Auth: &kv.AuthChange{Action: action}})
			require.Equal(t, action == kv.AddToken || action == kv.RenewToken,
				storeCodec{}.IsUrgent(command), action)
			require.False(t, storeCodec{}.IsUrgent(command[:2]))
		}
	}
}
