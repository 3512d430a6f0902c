package tests

import (
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/node"
)

// accessCallers are the columns of the tables below. Each has a certificate, and may have a token.
// The user ann may read and write /app/, read /ro and write /wo.
var accessCallers = []accessCaller{
	{},                                    // no certificate
	{cert: "revoked"},                     // it names root
	{cert: "foreign"},                     // it names root, but comes from another CA
	{cert: "nameless"},                    // it has no common name
	{cert: "client"},                      // no such user exists
	{cert: "node-2"},                      // a node's certificate
	{cert: "deleted"},                     // its user had the role root
	{cert: "root", tokenOf: "deleted"},    // a token takes precedence, even an invalid one
	{cert: "root", tokenOf: "repassword"}, // the password has changed since the login
	{cert: "ann"},
	{cert: "root", tokenOf: "ann"},
	{cert: "root"},
}

// These rows give the outcome of a call for each caller. TLS is a refused handshake.
const (
	forAnyone  = "TLS TLS TLS ok     ok   ok   ok   ok     ok     ok   ok   ok"
	forAnyUser = "TLS TLS TLS noname ok   ok   ok   badtok badtok ok   ok   ok"
	forAnn     = "TLS TLS TLS noname deny deny deny badtok badtok ok   ok   ok"
	forRoot    = "TLS TLS TLS noname deny deny deny badtok badtok deny deny ok"
)

// accessCall is a request in JSON, in which 'text' stands for bytes. Many requests are harmless
// because they fail after the check of access, and then the error that counts as "ok" is given.
type accessCall struct{ method, request, want, okError string }

// accessCalls lists every gRPC method. Lease 1 holds a key of root, and lease 2 is free for ann.
var accessCalls = slices.Concat(keyCalls("/app/x", forAnn, forAnn, forAnn),
	keyCalls("/ro", forAnn, forRoot, forRoot), keyCalls("/wo", forRoot, forAnn, forRoot),
	keyCalls("/sec", forRoot, forRoot, forRoot),
	lockCalls("/app/e", forAnn), lockCalls("/sec/e", forRoot), []accessCall{
		{"KV/Range", `{"key":'/app/',"range_end":'/app0'}`, forAnn, ""},
		{"KV/Range", `{"key":'/app/',"range_end":'/app1'}`, forRoot, ""},
		{"KV/Put", `{"key":'/app/x',"lease":1}`, forRoot, ""},
		{"KV/Compact", `{"revision":999999}`, forRoot, "future revision"},
		{"Lease/LeaseGrant", `{"TTL":600}`, forAnyUser, ""},
		{"Lease/LeaseTimeToLive", `{"ID":1}`, forAnyUser, ""},
		{"Lease/LeaseTimeToLive", `{"ID":1,"keys":true}`, forRoot, ""},
		{"Lease/LeaseLeases", `{}`, forRoot, ""},
		{"Lease/LeaseKeepAlive", `{"ID":1}`, forRoot, ""},
		{"Lease/LeaseRevoke", `{"ID":1}`, forRoot, "lease not found"},
		{"Cluster/MemberList", `{}`, forAnyUser, ""},
		{"Cluster/MemberAdd", `{}`, forRoot, "URLs are invalid"},
		{"Cluster/MemberRemove", `{"ID":14}`, forRoot, "member not found"},
		{"Cluster/MemberUpdate", `{"ID":14}`, forRoot, "URLs are invalid"},
		{"Cluster/MemberPromote", `{"ID":14}`, forRoot, "member not found"},
		{"Maintenance/Alarm", `{}`, forAnyUser, ""},
		{"Maintenance/Alarm", `{"action":"DEACTIVATE"}`, forRoot, ""},
		{"Maintenance/Status", `{}`, forAnyUser, ""},
		{"Maintenance/Defragment", `{}`, forRoot, ""},
		{"Maintenance/Hash", `{}`, forRoot, ""},
		{"Maintenance/HashKV", `{}`, forRoot, ""},
		{"Maintenance/Snapshot", `{}`, forRoot, ""},
		{"Maintenance/Downgrade", `{}`, forRoot, "does not serve"},
		{"Maintenance/MoveLeader", `{"targetID":14}`, forRoot, "bad leader transferee"},
		{"Health/Check", `{}`, forAnyone, ""},
		{"Health/Watch", `{}`, forAnyone, ""},
		{"Health/List", `{}`, forRoot, "not implemented"},
		{"Members/Ask", `'{"op":"list"}'`, forAnyUser, ""},
		{"Members/Ask", `'{"op":"remove","node":14}'`, forRoot, "does not vote"},
		{"Flight/Read", `'{}'`, forRoot, "no such file"},
		{"Space/Usage", `''`, forRoot, ""},
		{"History/Times", `''`, forAnyUser, ""},
		{"Clients/Authors", `'{}'`, forRoot, ""},
		{"Clients/Observe", `''`, forRoot, ""},
		{"Backups/Report", `''`, forRoot, ""},
		{"Auth/AuthStatus", `{}`, forAnyone, ""},
		{"Auth/Authenticate", `{"name":"ann","password":"pw"}`, forAnyone, ""},
		{"Auth/AuthEnable", `{}`, forRoot, ""},
		{"Auth/UserList", `{}`, forRoot, ""},
		{"Auth/UserGet", `{"name":"ann"}`, forAnn, ""},
		{"Auth/UserGet", `{"name":"root"}`, forRoot, ""},
		{"Auth/UserAdd", `{"name":"x","password":"pw"}`, forRoot, "already exists"},
		{"Auth/UserChangePassword", `{"name":"x","password":"pw"}`, forRoot, ""},
		{"Auth/UserGrantRole", `{"user":"x","role":"root"}`, forRoot, ""},
		{"Auth/UserRevokeRole", `{"name":"x","role":"root"}`, forRoot, "not granted"},
		{"Auth/UserDelete", `{"name":"root"}`, forRoot, "invalid auth management"},
		{"Auth/RoleList", `{}`, forRoot, ""},
		{"Auth/RoleGet", `{"role":"app"}`, forAnn, ""},
		{"Auth/RoleAdd", `{"name":"x"}`, forRoot, "already exists"},
		{"Auth/RoleGet", `{"role":"x"}`, forRoot, ""},
		{"Auth/RoleGrantPermission", `{"name":"x","perm":{"key":'k'}}`, forRoot, ""},
		{"Auth/RoleRevokePermission", `{"role":"x","key":'k'}`, forRoot, "not granted"},
		{"Auth/RoleDelete", `{"role":"x"}`, forRoot, "role name not found"},
		{"Auth/AuthDisable", `{}`, forRoot, ""}, // this must be the last call
	})

// keyCalls returns the calls that read a key, write it, or do both.
func keyCalls(key, read, write, both string) []accessCall {
	plain, previous := `{"key":'`+key+`'}`, `{"key":'`+key+`',"prev_kv":true}`
	nested := func(op, request string) string {
		return `{"failure":[{"request_txn":{"success":[{"request_` + op + `":` + request + `}]}}]}`
	}
	return []accessCall{
		{"KV/Range", plain, read, ""},
		{"KV/RangeStream", plain, read, ""},
		{"Watch/Watch", `{"create_request":` + plain + `}`, read, ""},
		{"KV/Put", plain, write, ""},
		{"KV/Put", previous, both, ""},
		{"KV/DeleteRange", plain, write, ""},
		{"KV/DeleteRange", previous, both, ""},
		{"KV/Txn", `{"compare":[` + plain + `]}`, read, ""},
		{"KV/Txn", nested("range", plain), read, ""},
		{"KV/Txn", nested("put", plain), write, ""},
		{"KV/Txn", nested("delete_range", previous), both, ""},
	}
}

func lockCalls(name, want string) []accessCall {
	named, leased := `{"name":'`+name+`'}`, `{"name":'`+name+`',"lease":2}`
	leader := `{"leader":{"name":'` + name + `',"key":'` + name + `/2',"rev":1,"lease":2}}`
	return []accessCall{
		{"Lock/Lock", leased, want, ""},
		{"Election/Campaign", leased, want, ""},
		{"Election/Leader", named, want, ""},
		{"Election/Observe", named, want, ""},
		{"Election/Proclaim", leader, want, "not leader"},
		{"Election/Resign", leader, want, ""},
		{"Lock/Unlock", `{"key":'` + name + `/2'}`, want, ""},
	}
}

// accessRoutes lists every HTTP route by its pattern in the source. For the client, HTTP, metrics
// and peer ports, and for the port of package rsm, it gives the status for a caller without a
// certificate, for any caller with a valid one, and for root on a web page of another origin. A
// port that is left out answers as for an unknown path. Invalid certificates always get TLS.
var accessRoutes = []struct {
	pattern, request string
	want             byPort
}{
	{"/", "GET /", byPort{"http": "403 200 200"}},
	// Under `synod play`, these two only redirect to its page.
	{"/{$}", "GET /", byPort{"http": "403 200 200"}},
	{"/index.html", "GET /index.html", byPort{"http": "403 200 200"}},
	{"GET /cluster.json", "", byPort{"http": "403 200 200"}},
	{"GET /trace", "UPGRADE /trace", byPort{"http": "403 101 403"}},
	{"GET /kv", "UPGRADE /kv", byPort{"client": "TLS 101 403", "http": "403 101 403",
		"metrics": "403 403 403"}},
	{"/v3/", "POST /v3/auth/status", gatewayPorts},
	{"/v3beta/", "POST /v3beta/auth/status", gatewayPorts},
	{"GET /healthz", "", publicAlsoInRSM},
	{"GET /metrics", "", publicAlsoInRSM},
	{"GET /health", "", publicPorts},
	{"GET /version", "", publicPorts},
	{"GET /livez", "", publicPorts},
	{"GET /livez/{check}", "GET /livez/serializable_read", publicPorts},
	{"GET /readyz", "", publicPorts},
	{"GET /readyz/{check}", "GET /readyz/serializable_read", publicPorts},
	// These exist only with --enable-pprof.
	{"/debug/pprof/", "GET /debug/pprof/", nil},
	{"/debug/pprof/profile", "GET /debug/pprof/profile", nil},
	{"/debug/pprof/symbol", "GET /debug/pprof/symbol", nil},
	{"/debug/pprof/trace", "GET /debug/pprof/trace", nil},
	// The handshake between nodes follows; see TestCertificatesIdentifyNodesAndClients.
	{"wire.PeerPath", "UPGRADE /peer", peerPorts},
	{"GET wire.PeerPath", "UPGRADE /peer", peerPorts},
	{"GET backup.Path", "GET /backup", byPort{"rsm": "401 200 403"}},
	{"POST /accept-state", "", byPort{"http": "403 405 405", "rsm": "401 200 403"}},
	// The request names no group, so it is refused after the check of access.
	{"POST forwardPath", "POST /command", byPort{"http": "403 405 405", "rsm": "401 409 403"}},
	{"POST /", "POST /synod.Members/Ask", byPort{"http": "403 405 405", "rsm": "401 415 403"}},
}

type byPort map[string]string

var (
	unknownPath = byPort{"client": "TLS 404 404", "http": "403 404 404", "metrics": "404 404 404",
		"peer": "TLS 404 404", "rsm": "405 405 405"}
	publicPorts = byPort{"client": "TLS 200 200", "http": "200 200 200", "metrics": "200 200 200"}

	publicAlsoInRSM = byPort{"client": "TLS 200 200", "http": "200 200 200",
		"metrics": "200 200 200", "rsm": "200 200 200"}
	gatewayPorts = byPort{"client": "TLS 200 403", "http": "403 405 405", "rsm": "401 415 403"}
	peerPorts    = byPort{"peer": "TLS 101 403", "rsm": "101 101 403"}
)

func TestEveryRouteAndCallAdmitsOnlyTheRightCallers(t *testing.T) {
	t.Parallel()
	methods := registeredMethods(t)
	listed := map[string]bool{}
	for _, call := range accessCalls {
		listed[call.method] = true
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(methods)), slices.Collect(maps.Keys(listed)),
		"accessCalls must list every gRPC method")
	var patterns []string
	for _, route := range accessRoutes {
		patterns = append(patterns, route.pattern)
	}
	require.ElementsMatch(t, registeredRoutes(t), patterns, "accessRoutes must list every route")

	testenv.Slow(t) // the short tests check only that the tables are complete
	f := newAccessFixture(t)
	for _, route := range accessRoutes {
		request := route.request
		if request == "" {
			request = route.pattern
		}
		want := maps.Clone(unknownPath)
		maps.Copy(want, route.want)
		for port, statuses := range want {
			f.checkRoute(port, request, strings.Fields(statuses))
		}
	}
	for _, call := range accessCalls {
		for i, want := range strings.Fields(call.want) {
			c := f.callers[i]
			for transport, err := range f.call(c, methods[call.method], call.request) {
				assert.Equal(t, want, accessOutcome(err, call.okError), "%s %s over %s as %+v",
					call.method, call.request, transport, c.accessCaller)
			}
		}
	}
}

// registeredMethods returns the paths of a node's gRPC methods, by names like KV/Put.
func registeredMethods(t *testing.T) map[string]string {
	n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "test", Node: 1,
		SegmentBytes: 8 << 20, Peers: map[paxos.NodeID]string{1: "127.0.0.1:2380"}})
	require.NoError(t, err)
	defer n.Close()
	server := etcd.NewServer(etcd.FromNode(n))
	defer server.Stop()
	paths := slices.Collect(maps.Keys(adminapi.Methods))
	for service, info := range server.GetServiceInfo() {
		for _, method := range info.Methods {
			paths = append(paths, path.Join("/", service, method.Name))
		}
	}
	byName := map[string]string{}
	for _, p := range paths {
		byName[p[strings.LastIndex(p, ".")+1:]] = p
	}
	require.Len(t, byName, len(paths))
	return byName
}

// registeredRoutes finds the patterns in the source, because an http.ServeMux cannot list them.
func registeredRoutes(t *testing.T) (patterns []string) {
	handle := regexp.MustCompile(`\.Handle(?:Func)?\(\s*([^,()]+),`)
	for _, dir := range []string{"../../web", "../../rsm", "../internal/serve"} {
		files, err := filepath.Glob(dir + "/*.go")
		require.NoError(t, err)
		for _, file := range files {
			for _, m := range handle.FindAllStringSubmatch(readDocument(t, file), -1) {
				// A log handler also has a method Handle, which takes a context.
				if !strings.HasSuffix(file, "_test.go") && m[1] != "ctx" {
					patterns = append(patterns, strings.NewReplacer(`"`, "", "+", "").Replace(m[1]))
				}
			}
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}
