package robustness

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/model"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// vote is a slot, and the ballot at which a node accepted an entry for it.
type vote struct {
	slot   paxos.Slot
	ballot paxos.Ballot
}

// chosenRequests reads the chosen commands, in log order, from the data directories of stopped
// nodes. It treats an entry as chosen if a majority accepted it at the same ballot. It cannot rely
// on the chosen prefix in the logs, because a node may not record that a command is chosen until it
// writes the next one.
func chosenRequests(t *testing.T, dirs []string) []model.EtcdRequest {
	votes, chosen := map[vote]int{}, map[paxos.Slot]paxos.Entry{}
	for _, dir := range dirs {
		for v, e := range readLog(t, dir) {
			votes[v]++
			if votes[v] > len(dirs)/2 {
				chosen[v.slot] = e
			}
		}
	}
	store := kv.New(kv.Limits{Sessions: 1 << 10, Window: 1 << 16})
	var out []model.EtcdRequest
	seen := map[[2]uint64]bool{}
	for _, slot := range slices.Sorted(maps.Keys(chosen)) {
		e := chosen[slot]
		id := [2]uint64{e.Client, e.Seq}
		if e.Kind != paxos.Value || seen[id] {
			continue
		}
		seen[id] = true
		var r kv.Request
		require.NoError(t, kv.DecodeRequest(e.Data, &r))
		var answer kv.Response
		require.NoError(t, kv.DecodeResponse(store.Apply(e.Data, nil), &answer))
		if request, found := toModel(t, &r, &answer); found {
			out = append(out, request)
		}
	}
	return out
}

// readLog returns the entries that a node has accepted.
func readLog(t *testing.T, dir string) map[vote]paxos.Entry {
	log, err := disk.Open(dir, disk.Options{Header: func(dst []byte) []byte { return dst }})
	require.NoError(t, err)
	defer log.Close()
	require.EqualValues(t, 1, log.First(), "%s: a part of the log was released", filepath.Base(dir))
	accepted := map[vote]paxos.Entry{}
	require.NoError(t, log.Replay(nil, func(_ uint64, b []byte) error {
		var rec paxos.Record
		if _, err := paxos.DecodeRecord(b, &rec, make([]paxos.Entry, 1<<12)); err != nil {
			return err
		}
		if rec.Kind != paxos.Accepted {
			return nil
		}
		for i, e := range rec.Entries {
			e.Data = slices.Clone(e.Data)
			accepted[vote{rec.Span.Lo + paxos.Slot(i), rec.Ballot}] = e
		}
		return nil
	}))
	return accepted
}

// toModel converts a command to a request in etcd's model. It returns false for internal commands,
// which clients cannot send, and for failed lease grants.
func toModel(t *testing.T, r *kv.Request, answer *kv.Response) (out model.EtcdRequest, ok bool) {
	switch r.Op {
	case kv.OpPut, kv.OpDelete:
		out.Type, out.Txn = model.Txn, &model.TxnRequest{
			OperationsOnSuccess: operations(t, []kv.Request{*r})}
	case kv.OpTxn:
		txn := &model.TxnRequest{Conditions: []model.EtcdCondition{},
			OperationsOnSuccess: operations(t, r.Txn.Success),
			OperationsOnFailure: operations(t, r.Txn.Failure)}
		for _, c := range r.Txn.Compare {
			condition := model.EtcdCondition{Key: string(c.Key)}
			switch c.Target {
			case kv.CompareVersion:
				condition.ExpectedVersion = c.Number
			case kv.CompareMod:
				condition.ExpectedRevision = c.Number
			default:
				t.Fatalf("etcd's model does not support the comparison %+v", c)
			}
			txn.Conditions = append(txn.Conditions, condition)
		}
		out.Type, out.Txn = model.Txn, txn
	case kv.OpCompact:
		out.Type, out.Compact = model.Compact, &model.CompactRequest{Revision: r.Revision}
	case kv.OpLeaseGrant:
		if answer.Code != kv.OK {
			return out, false
		}
		out.Type = model.LeaseGrant
		out.LeaseGrant = &model.LeaseGrantRequest{LeaseID: answer.Leases[0].ID}
	case kv.OpLeaseRevoke:
		out.Type = model.LeaseRevoke
		out.LeaseRevoke = &model.LeaseRevokeRequest{LeaseID: r.Lease.ID}
	default:
		return out, false
	}
	return out, true
}

func operations(t *testing.T, all []kv.Request) []model.EtcdOperation {
	out := []model.EtcdOperation{}
	for i := range all {
		switch r := &all[i]; r.Op {
		case kv.OpRange:
			out = append(out, model.EtcdOperation{Type: model.RangeOperation,
				Range: model.RangeOptions{Start: string(r.Range.Key), End: string(r.Range.End),
					Limit: r.Range.Limit}})
		case kv.OpPut:
			out = append(out, model.EtcdOperation{Type: model.PutOperation,
				Put: model.PutOptions{Key: string(r.Put.Key), LeaseID: r.Put.Lease,
					Value: model.ToValueOrHash(string(r.Put.Value))}})
		case kv.OpDelete:
			out = append(out, model.EtcdOperation{Type: model.DeleteOperation,
				Delete: model.DeleteOptions{Key: string(r.Delete.Key)}})
		default:
			t.Fatalf("the model has no operation %v", r.Op)
		}
	}
	return out
}
