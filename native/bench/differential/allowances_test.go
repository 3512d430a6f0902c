package differential

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// allowances has a rule for each row of the page's table, in the order in which they apply. A rule
// edits the answers to remove its own difference, and must leave every other difference in place.
var allowances = []struct {
	topic string
	apply func(*exchange)
}{
	{"Headers", allowHeaders},
	{"Status", allowStatus},
	{"Hashes", allowHashes},
	{"Hashes after a compaction", allowSavedHashes},
	{"Empty ranges", allowEmptyRanges},
	{"Negative revisions", allowNegativeRevisions},
	{"Sort target without an order", allowSortWithoutOrder},
	{"Ties in a sort", allowSortTies},
	{"`keys_only`", allowLeaseWithKeysOnly},
	{"Duplicate keys", allowDuplicateKeys},
	{"Missing key and lease", allowMissingKeyAndLease},
	{"Unknown codes", allowUnknownCodes},
	{"Order of permissions", allowPermissionOrder},
	{"Repeated grants", allowRepeatedGrants},
	{"No login", allowNoLogin},
	{"Stale tokens", allowStaleTokens},
}

var errInvalidCompare = status.Error(codes.InvalidArgument, "synod: invalid compare option")

// allowAnyDifference allows the answers to differ entirely. It is only for exchanges in which one
// is an error.
func (x *exchange) allowAnyDifference() { x.etcd = x.synod }

// replaceEtcdAnswer replaces etcd's answer with its answer to another request, which must change no
// data.
func (x *exchange) replaceEtcdAnswer(method string, request message) {
	x.etcd = x.reference.call(x.caller, method, request)
	allowHeaders(x)
}

func allowHeaders(x *exchange) {
	e, s := x.etcd.header(), x.synod.header()
	if e != nil && s != nil && s.ClusterId != 0 && s.MemberId == 1 && s.RaftTerm != 0 {
		s.ClusterId, s.MemberId, s.RaftTerm = e.ClusterId, e.MemberId, e.RaftTerm
	}
}

func allowStatus(x *exchange) {
	if e, s, ok := responses[*pb.StatusResponse](x); ok && s.Leader == 1 {
		e.Version, e.StorageVersion = s.Version, s.StorageVersion
		e.DbSize, e.DbSizeInUse = s.DbSize, s.DbSizeInUse
		e.Leader, e.RaftTerm = s.Leader, s.RaftTerm
		e.RaftIndex, e.RaftAppliedIndex = s.RaftIndex, s.RaftAppliedIndex
	}
}

func allowHashes(x *exchange) {
	if e, s, ok := responses[*pb.HashKVResponse](x); ok {
		e.Hash = s.Hash
	}
}

// allowSavedHashes applies if etcd returns a hash that it computed before its latest compaction.
func allowSavedHashes(x *exchange) {
	e, ok := x.etcd.response.(*pb.HashKVResponse)
	switch {
	case !ok || e.CompactRevision >= x.compactRevision:
	case e.HashRevision == 0: // after a compaction at 0, which a request uses for "current"
		e.HashRevision, e.CompactRevision = e.Header.Revision, x.compactRevision
	case e.HashRevision == x.compactRevision:
		e.CompactRevision = x.compactRevision
	case e.HashRevision < x.compactRevision:
		x.etcd = answer{err: rpctypes.ErrGRPCCompacted}
	}
}

// allowSortWithoutOrder expects the answer that etcd gives for an ascending order.
func allowSortWithoutOrder(x *exchange) {
	r, ok := x.request.(*pb.RangeRequest)
	if ok && x.etcd.err == nil && sortsWithoutOrder(r) &&
		(r.Limit > 0 || x.method == "RangeStream") {
		ascending := *r
		ascending.SortOrder = pb.RangeRequest_ASCEND
		x.replaceEtcdAnswer("Range", &ascending)
	}
}

// allowSortTies knows only the sort of readLongRanges, since no other range is long enough to
// differ.
func allowSortTies(x *exchange) {
	eachRange(x.request, x.etcd.response, func(r *pb.RangeRequest, e *pb.RangeResponse) {
		if len(e.Kvs) > len(keys) && r.GetSortTarget() == pb.RangeRequest_VALUE {
			slices.SortFunc(e.Kvs, func(a, b *mvccpb.KeyValue) int {
				return cmp.Or(bytes.Compare(a.Value, b.Value), bytes.Compare(a.Key, b.Key))
			})
		}
	})
}

func allowLeaseWithKeysOnly(x *exchange) {
	eachRange(x.request, x.synod.response, func(r *pb.RangeRequest, s *pb.RangeResponse) {
		if r.GetKeysOnly() && r.SortTarget != pb.RangeRequest_VALUE {
			for _, pair := range s.Kvs {
				pair.Lease = 0
			}
		}
	})
}

// passedValidation reports whether a request succeeded, or failed only because of its caller.
func (a answer) passedValidation() bool {
	return a.is(nil, rpctypes.ErrGRPCPermissionDenied) || a.lacksLogin()
}

func (a answer) lacksLogin() bool {
	return a.is(rpctypes.ErrGRPCUserEmpty, rpctypes.ErrGRPCInvalidAuthToken)
}

func allowDuplicateKeys(x *exchange) {
	if x.synod.is(rpctypes.ErrGRPCDuplicateKey) && x.etcd.passedValidation() &&
		contains(x.request, func(r *pb.TxnRequest) bool {
			return putsDeletedKey(r.Success) || putsDeletedKey(r.Failure)
		}) {
		x.allowAnyDifference()
	}
}

// putsDeletedKey reports whether one operation of a branch puts a key that another one deletes.
func putsDeletedKey(branch []*pb.RequestOp) bool {
	for i, op := range branch {
		others := &pb.TxnRequest{Success: slices.Concat(branch[:i], branch[i+1:])}
		if contains(requestIn(op), func(put *pb.PutRequest) bool {
			return contains(others, func(d *pb.DeleteRangeRequest) bool {
				return inRange(put.Key, d)
			})
		}) {
			return true
		}
	}
	return false
}

func allowMissingKeyAndLease(x *exchange) {
	needsBoth := func(r *pb.PutRequest) bool { return r.IgnoreValue && r.Lease != 0 }
	if x.method == "Txn" && contains(x.request, needsBoth) &&
		x.etcd.is(rpctypes.ErrGRPCLeaseNotFound) && x.synod.is(rpctypes.ErrGRPCKeyNotFound) {
		x.allowAnyDifference()
	}
}

func allowUnknownCodes(x *exchange) {
	if x.synod.is(errInvalidCompare) && contains(x.request, func(c *pb.Compare) bool {
		return pb.Compare_CompareTarget_name[int32(c.Target)] == "" ||
			pb.Compare_CompareResult_name[int32(c.Result)] == ""
	}) {
		x.allowAnyDifference()
	}
	r, _ := x.request.(*pb.AuthRoleGrantPermissionRequest)
	if p := r.GetPerm(); p != nil && p.PermType > authpb.READWRITE &&
		x.synod.is(rpctypes.ErrGRPCInvalidAuthMgmt) {
		x.allowAnyDifference()
	}
}

func allowNegativeRevisions(x *exchange) {
	if e, s, ok := responses[*pb.HashKVResponse](x); ok && e.HashRevision < 0 {
		e.HashRevision = s.Header.Revision
	}
	if x.method != "Txn" || !x.etcd.is(rpctypes.ErrGRPCCompacted) {
		return
	}
	// Expect etcd's answer for revision 0. Only read-only transactions have negative revisions.
	for _, r := range requestParts[*pb.RangeRequest](x.request) {
		r.Revision = max(r.Revision, 0)
	}
	x.replaceEtcdAnswer("Txn", x.request)
}

// allowEmptyRanges expects the answer that etcd gives to root, provided that etcd permits the
// request with each empty range reduced to its start key. No generated request with an empty range
// changes any data, so it can be repeated.
func allowEmptyRanges(x *exchange) {
	if !contains(x.request, hasEmptyRange) {
		return
	}
	if e, _, ok := responses[*pb.WatchResponse](x); ok &&
		e.CancelReason == rpctypes.ErrGRPCPermissionDenied.Error() {
		e.CancelReason = "mvcc: watcher range is empty"
	}
	if x.etcd.is(rpctypes.ErrGRPCPermissionDenied) &&
		x.reference.call(x.caller, "Txn", withoutEmptyRanges(dryRun(x.request))).err == nil {
		x.caller = "root"
		x.replaceEtcdAnswer(x.method, x.request)
	}
}

// withoutEmptyRanges returns a copy of txn in which each empty range is reduced to its start key.
func withoutEmptyRanges(txn *pb.TxnRequest) *pb.TxnRequest {
	encoded, _ := txn.Marshal()
	txn = new(pb.TxnRequest)
	_ = txn.Unmarshal(encoded)
	for _, r := range requestParts[keyRanger](txn) {
		if hasEmptyRange(r) {
			reflect.ValueOf(r).Elem().FieldByName("RangeEnd").SetZero()
		}
	}
	return txn
}

// allowPermissionOrder knows the one role whose first permission is granted again.
func allowPermissionOrder(x *exchange) {
	e, _, ok := responses[*pb.AuthRoleGetResponse](x)
	if ok && x.request.(*pb.AuthRoleGetRequest).Role == reorderedRole {
		e.Perm = append(e.Perm[1:], e.Perm[0])
	}
}

// allowRepeatedGrants keeps only the last of etcd's permissions for each range.
func allowRepeatedGrants(x *exchange) {
	if e, _, ok := responses[*pb.AuthRoleGetResponse](x); ok {
		slices.Reverse(e.Perm)
		e.Perm = slices.CompactFunc(e.Perm, func(a, b *authpb.Permission) bool {
			return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.RangeEnd, b.RangeEnd)
		})
		slices.Reverse(e.Perm)
	}
}

func allowNoLogin(x *exchange) {
	if x.reference.tokens[x.caller] != "" || !x.synod.is(rpctypes.ErrGRPCUserEmpty) {
		return
	}
	switch r := x.request.(type) {
	case *pb.TxnRequest:
		if x.etcd.err == nil && requestParts[interface{ GetKey() []byte }](r) == nil {
			x.allowAnyDifference()
		}
	case *pb.AuthUserGetRequest:
		if r.Name == "" && x.etcd.is(rpctypes.ErrGRPCUserNotFound) {
			x.allowAnyDifference()
		}
	}
}

func allowStaleTokens(x *exchange) {
	if x.method == "AuthStatus" && x.etcd.is(rpctypes.ErrGRPCInvalidAuthToken) {
		x.caller = anonymous
		x.replaceEtcdAnswer(x.method, x.request)
	}
}
