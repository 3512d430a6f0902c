package differential

import (
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// sendScriptedRequests covers the cases that random requests reach rarely or must avoid.
func sendScriptedRequests(p *serverPair) {
	p.mustSend("Status", &pb.StatusRequest{})
	p.mustSend("HashKV", &pb.HashKVRequest{})
	expireLease(p)
	p.send("root", "Txn", &pb.TxnRequest{Success: operations(
		&pb.PutRequest{Key: []byte("missing"), IgnoreValue: true, Lease: 9})})
	compactEachRevision(p)
	readLongRanges(p)
	exceedLimits(p)
	enableAuth(p)
	p.send(anonymous, "Txn", &pb.TxnRequest{})
	p.send(expiredCaller, "AuthStatus", &pb.AuthStatusRequest{})
	p.send("root", "UserDelete", &pb.AuthUserDeleteRequest{Name: "root"})
	p.send("root", "UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: "root", Role: "root"})
	changePasswords(p)
	grantUnusualPermissions(p)
}

func expireLease(p *serverPair) {
	key := []byte("leased")
	p.mustSend("WatchCreate", &pb.WatchCreateRequest{Key: key, PrevKv: true})
	p.mustSend("LeaseGrant", &pb.LeaseGrantRequest{ID: -1, TTL: -1}) // gets the shortest TTL
	p.mustSend("LeaseGrant", &pb.LeaseGrantRequest{ID: 1, TTL: 3})
	p.mustSend("Put", &pb.PutRequest{Key: key, Lease: 1})
	for _, s := range []*server{p.etcd, p.synod} {
		require.Eventually(p.t, func() bool {
			return s.call("root", "Range", allKeys()).header().GetRevision() > p.revision
		}, timeout, 50*time.Millisecond, "the lease did not expire")
	}
	p.mustSend("WatchFinish", &pb.WatchProgressRequest{})
	p.mustSend("LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: 1})
}

func compactEachRevision(p *serverPair) {
	for revision := int64(-1); revision <= p.revision+1; revision++ {
		p.compact("root", revision)
		for at := int64(-1); at <= p.revision; at++ {
			p.send("root", "HashKV", &pb.HashKVRequest{Revision: at})
			p.mustSend("WatchCreate",
				&pb.WatchCreateRequest{RangeEnd: []byte{0}, StartRevision: at, PrevKv: true})
			p.mustSend("WatchFinish", &pb.WatchProgressRequest{})
		}
	}
}

func readLongRanges(p *serverPair) {
	for i := range 100 {
		p.mustSend("Put", &pb.PutRequest{Key: fmt.Append(nil, i), Value: fmt.Append(nil, i%3)})
	}
	r := allKeys()
	for _, r.Limit = range []int64{10, 11, 99, 100, 0} {
		p.mustSend("RangeStream", r)
	}
	r.SortTarget = pb.RangeRequest_MOD
	p.mustSend("RangeStream", r)
	r.SortTarget, r.SortOrder = pb.RangeRequest_VALUE, pb.RangeRequest_ASCEND
	p.mustSend("Range", r)
}

func exceedLimits(p *serverPair) {
	key := []byte("large")
	for _, n := range []int{127, 128, 129} {
		r := &pb.TxnRequest{Success: slices.Repeat(operations(&pb.RangeRequest{Key: key}), n)}
		p.send("root", "Txn", r)
		p.send("root", "Txn", &pb.TxnRequest{Success: operations(r)})
	}
	for _, kib := range []int{1535, 1537} {
		p.send("root", "Put", &pb.PutRequest{Key: key, Value: make([]byte, kib<<10)})
	}
}

func changePasswords(p *serverPair) {
	const name = "alice"
	passwords := []string{"", "one"}
	logIn := func() {
		for _, password := range passwords {
			p.send(name, "UserGet", &pb.AuthUserGetRequest{Name: name})
			p.send(name, "Authenticate", &pb.AuthenticateRequest{Name: name, Password: password})
		}
	}
	for _, options := range []*authpb.UserAddOptions{nil, {}, {NoPassword: true}} {
		for _, first := range passwords {
			p.mustSend("UserAdd",
				&pb.AuthUserAddRequest{Name: name, Password: first, Options: options})
			logIn()
			for _, next := range passwords {
				p.send("root", "UserChangePassword",
					&pb.AuthUserChangePasswordRequest{Name: name, Password: next})
				logIn()
			}
			p.mustSend("UserDelete", &pb.AuthUserDeleteRequest{Name: name})
		}
	}
}

const reorderedRole = "reordered"

// grantUnusualPermissions leaves the servers with different roles, so it must come last.
func grantUnusualPermissions(p *serverPair) {
	grantAgain := func(role, end string) {
		p.mustSend("RoleAdd", &pb.AuthRoleAddRequest{Name: role})
		p.mustSend("RoleGrantPermission", grant(role, authpb.READ, "a", "b"))
		p.mustSend("RoleGrantPermission", grant(role, authpb.READ, "a", "c"))
		p.mustSend("RoleGrantPermission", grant(role, authpb.WRITE, "a", end))
		p.mustSend("RoleGet", &pb.AuthRoleGetRequest{Role: role})
	}
	grantAgain(reorderedRole, "b")
	grantAgain("red", "c")
	p.send("root", "RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: "red"})
	p.send("root", "RoleGrantPermission", grant("red", 3, "b", ""))
}
