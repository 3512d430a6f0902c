package differential

import (
	"math"
	"math/rand/v2"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// sendRandomRequests sends requests before, while and after authentication is enabled.
func sendRandomRequests(p *serverPair, seed uint64) {
	g := &requestGenerator{serverPair: p, Rand: rand.New(rand.NewPCG(seed, 0))}
	g.runSteps(1500)
	enableAuth(p)
	g.runSteps(3000)
	p.mustSend("AuthDisable", &pb.AuthDisableRequest{})
	g.runSteps(200)
}

func (p *serverPair) compact(caller string, revision int64) {
	if p.send(caller, "Compact", &pb.CompactionRequest{Revision: revision, Physical: true}) {
		p.compactRevision = revision
	}
}

func enableAuth(p *serverPair) {
	p.send("root", "AuthEnable", &pb.AuthEnableRequest{})
	p.mustSend("UserAdd", &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	p.send("root", "AuthEnable", &pb.AuthEnableRequest{})
	p.mustSend("UserGrantRole", &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	p.mustSend("AuthEnable", &pb.AuthEnableRequest{})
	p.mustSend("Authenticate", &pb.AuthenticateRequest{Name: "root", Password: "secret"})
}

func (g *requestGenerator) caller() string {
	if g.oneIn(12) {
		return pick(g, anonymous, expiredCaller)
	}
	return pick(g, "root", "alice", "bob")
}

func (g *requestGenerator) runSteps(n int) {
	for range n {
		switch n := g.IntN(100); {
		case n < 2:
			g.watchStep()
		case n < 4:
			g.compact(g.caller(), g.someRevision())
		case n < 5:
			g.send(g.caller(), "HashKV", &pb.HashKVRequest{Revision: g.someRevision()})
		case n < 16:
			g.userStep(pick(g, "root", g.caller()))
		case n < 26:
			g.roleStep(pick(g, "root", g.caller()))
		default:
			g.dataStep(g.caller())
		}
	}
	g.mustSend("Range", allKeys())
}

func (g *requestGenerator) dataStep(caller string) {
	switch n := g.IntN(100); {
	case n < 20:
		g.send(caller, "Range", g.rangeRequest())
	case n < 28:
		g.send(caller, "RangeStream", g.rangeRequest())
	case n < 55:
		g.send(caller, "Put", g.putRequest())
	case n < 59:
		g.send(caller, "DeleteRange", g.deleteRequest())
	case n < 87:
		g.inWriteTxn = !g.oneIn(4)
		g.send(caller, "Txn", g.txnRequest(2))
		g.inWriteTxn = false
	case n < 92:
		g.send(caller, "LeaseGrant", &pb.LeaseGrantRequest{ID: g.leaseID(),
			TTL: pick[int64](g, 3600, 7200, 86400, math.MaxInt64)})
	case n < 94:
		g.send(caller, "LeaseRevoke", &pb.LeaseRevokeRequest{ID: g.leaseID()})
	case n < 96:
		g.send(caller, "LeaseKeepAlive", &pb.LeaseKeepAliveRequest{ID: g.leaseID()})
	case n < 99:
		g.send(caller, "LeaseTimeToLive",
			&pb.LeaseTimeToLiveRequest{ID: g.leaseID(), Keys: g.oneIn(2)})
	default:
		g.send(caller, "LeaseLeases", &pb.LeaseLeasesRequest{})
	}
}

// watchStep runs a few watches on one stream. It neither compacts nor changes permissions
// meanwhile, because the events would then depend on timing.
func (g *requestGenerator) watchStep() {
	caller := pick(g, "root", g.caller())
	for range 1 + g.IntN(6) {
		r := g.watchRequest()
		g.send(caller, "WatchCreate", r)
		if r.StartRevision > 0 && r.StartRevision < g.compactRevision {
			break // the time at which this watch's ID becomes free is not defined
		}
		for range g.IntN(8) {
			g.dataStep("root")
		}
	}
	// Progress is reported only once the store has reached the start of every watch.
	g.mustSend("Put", &pb.PutRequest{Key: []byte("a")})
	g.mustSend("WatchFinish", &pb.WatchProgressRequest{})
}

func (g *requestGenerator) role() string {
	if g.oneIn(15) {
		return pick(g, "", "root")
	}
	return pick(g, "red", "green", "blue")
}

func (g *requestGenerator) userStep(caller string) {
	name, password := pick(g, "alice", "bob"), pick(g, "one", "one", "one", "two")
	if g.oneIn(8) {
		name, password = pick(g, "", "carol"), pick(g, "", "one")
	}
	login := &pb.AuthenticateRequest{Name: name, Password: password}
	switch n := g.IntN(40); {
	case n < 6:
		g.send(caller, "UserAdd", &pb.AuthUserAddRequest{Name: name, Password: password,
			Options: sometimes(g, 2, &authpb.UserAddOptions{NoPassword: name == "carol"})})
		g.send(anonymous, "Authenticate", login)
	case n < 7:
		g.send(caller, "UserDelete", &pb.AuthUserDeleteRequest{Name: name})
	case n < 8:
		g.send(caller, "UserChangePassword",
			&pb.AuthUserChangePasswordRequest{Name: name, Password: password})
	case n < 17:
		g.send(caller, "UserGrantRole", &pb.AuthUserGrantRoleRequest{User: name, Role: g.role()})
	case n < 19:
		g.send(caller, "UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: name, Role: g.role()})
	case n < 22:
		g.send(g.caller(), "UserGet", &pb.AuthUserGetRequest{Name: name})
	case n < 23:
		g.send(caller, "UserList", &pb.AuthUserListRequest{})
	case n < 25:
		g.send(g.caller(), "AuthStatus", &pb.AuthStatusRequest{})
	default:
		g.send(caller, "Authenticate", login)
	}
}

func (g *requestGenerator) roleStep(caller string) {
	role := g.role()
	keys := pick(g, [][2]string{{"\x00", "\x00"}, {"a", ""}, {"a", "b"}, {"a", "d"}, {"a/", "a0"},
		{"b", "c"}, {"c", "\x00"}, {"d", ""}, {"f", "e"}, {"", "b"}}...)
	revoke := &pb.AuthRoleRevokePermissionRequest{Role: role, Key: []byte(keys[0]),
		RangeEnd: []byte(keys[1])}
	switch n := g.IntN(30); {
	case n < 5:
		g.send(caller, "RoleAdd", &pb.AuthRoleAddRequest{Name: role})
	case n < 6:
		g.send(caller, "RoleDelete", &pb.AuthRoleDeleteRequest{Role: role})
	case n < 10:
		g.send(caller, "RoleRevokePermission", revoke)
	case n < 15:
		g.send(g.caller(), "RoleGet", &pb.AuthRoleGetRequest{Role: role})
	case n < 16:
		g.send(caller, "RoleList", &pb.AuthRoleListRequest{})
	default:
		// Several ranges start at this key, so etcd might keep an earlier grant as well.
		if keys[0] == "a" {
			g.send("root", "RoleRevokePermission", revoke)
		}
		g.send(caller, "RoleGrantPermission",
			grant(role, authpb.Permission_Type(g.IntN(3)), keys[0], keys[1]))
	}
}

func grant(role string, access authpb.Permission_Type, key, end string) message {
	return &pb.AuthRoleGrantPermissionRequest{Name: role,
		Perm: &authpb.Permission{PermType: access, Key: []byte(key), RangeEnd: []byte(end)}}
}
