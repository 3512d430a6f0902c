package tests

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/certs/certstest"
	"github.com/synodlab/synod/native/pipeline"
	"github.com/synodlab/synod/native/rsm"
)

// This file sends the requests that the tables in access_test.go describe.

type accessCaller struct{ cert, tokenOf string }

// accessClient holds a caller's connections.
type accessClient struct {
	accessCaller
	token string
	grpc  *grpc.ClientConn
	http  *http.Transport
	kv    *pipeline.Client
	kvErr error // why kv is nil
}

type accessFixture struct {
	*tlsCluster
	ports         byPort
	callers       []*accessClient
	gatewayRoutes [][]string // each has a path and a gRPC method at the indexes 1 and 2
}

func newAccessFixture(t *testing.T) *accessFixture {
	c, ctx := newTLSCluster(t), t.Context()
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	f := &accessFixture{tlsCluster: c, ports: byPort{"client": c.addrs[0].client,
		"http": c.addrs[0].http, "peer": c.addrs[0].peer, "metrics": c.addrs[1].http,
		"rsm": c.addrs[1].peer}}
	f.gatewayRoutes = regexp.MustCompile(`"(.+)": +"(.+)"`).FindAllStringSubmatch(
		readDocument(t, "../../etcd/gatewayroutes.go"), -1)
	require.NotEmpty(t, f.gatewayRoutes)
	for file, name := range map[string]string{"revoked": "root", "nameless": "",
		"deleted": "deleted", "ann": "ann", "root": "root"} {
		certstest.Issue(t, c.dir, file, certs.Subject{Name: name}, time.Hour)
	}
	certstest.Issue(t, c.file("other"), "../foreign", certs.Subject{Name: "root"}, time.Hour)
	_, log, code := run(t, "cert", "revoke", "--dir", c.dir, c.file("revoked.crt"))
	require.Zero(t, code, log)
	c.start(1, append(c.tlsFlags("node-1"), "--peers", "1="+f.ports["peer"], "--http-kv",
		"--client-crl-file", c.file("revoked.crl"), "--bcrypt-cost", "4", "--election", "5s",
		"--listen-metrics-urls", "https://"+f.ports["metrics"])...)
	group, err := rsm.Open(rsm.Config{Dir: t.TempDir(), Cluster: "test", Node: 1,
		Peers: map[int]string{1: f.ports["rsm"]}, CAFile: c.file("ca.crt"),
		CertFile: c.file("node-1.crt"), KeyFile: c.file("node-1.key")}, statelessMachine{})
	require.NoError(t, err)
	t.Cleanup(func() { _ = group.Close() })

	c.tls = c.clientConfig("root")
	root := c.client(1)
	put(t, root, "ready", "")
	ok(root.RoleAdd(ctx, "app"))
	ok(root.RoleGrantPermission(ctx, "app", "/app/", "/app0",
		clientv3.PermissionType(clientv3.PermReadWrite)))
	ok(root.RoleGrantPermission(ctx, "app", "/ro", "", clientv3.PermissionType(clientv3.PermRead)))
	ok(root.RoleGrantPermission(ctx, "app", "/wo", "", clientv3.PermissionType(clientv3.PermWrite)))
	for user, role := range map[string]string{"root": "root", "deleted": "root",
		"repassword": "root", "ann": "app"} {
		ok(root.UserAdd(ctx, user, "pw"))
		ok(root.UserGrantRole(ctx, user, role))
	}
	ok(root.AuthEnable(ctx))
	for id := range int64(2) {
		ok(pb.NewLeaseClient(root.ActiveConnection()).LeaseGrant(ctx,
			&pb.LeaseGrantRequest{ID: id + 1, TTL: 3600}))
	}
	ok(root.Put(ctx, "/sec/leased", "", clientv3.WithLease(1)))
	for _, caller := range accessCallers {
		f.callers = append(f.callers, f.connect(caller))
	}
	ok(root.UserDelete(ctx, "deleted"))
	ok(root.UserChangePassword(ctx, "repassword", "new"))
	c.eventually("both nodes to be healthy", func() bool {
		anonymous := f.callers[0]
		return f.status(anonymous, "https://"+f.ports["rsm"], "GET /healthz", "") == "200" &&
			f.status(anonymous, "https://"+f.ports["http"], "GET /readyz", "") == "200"
	})
	return f
}

func (f *accessFixture) connect(caller accessCaller) *accessClient {
	t, config := f.t, f.clientConfig(caller.cert)
	config.ServerName = "localhost"
	// Before TLS 1.3, a refusal is part of the handshake, so it cannot race with the first request.
	config.MaxVersion = tls.VersionTLS12
	conn, err := grpc.NewClient(f.ports["client"],
		grpc.WithTransportCredentials(credentials.NewTLS(config)))
	require.NoError(t, err)
	c := &accessClient{accessCaller: caller, grpc: conn,
		http: &http.Transport{TLSClientConfig: config}}
	t.Cleanup(func() { _ = conn.Close(); c.http.CloseIdleConnections() })
	if c.kv, c.kvErr = pipeline.Dial(t.Context(), f.ports["client"], config); c.kvErr == nil {
		t.Cleanup(c.kv.Close)
	}
	if caller.tokenOf != "" {
		login := &pb.AuthenticateRequest{Name: caller.tokenOf, Password: "pw"}
		answer, err := pb.NewAuthClient(conn).Authenticate(t.Context(), login)
		require.NoError(t, err)
		c.token = answer.Token
		require.NoError(t, c.overWebSocket(pipeline.Authenticate, login))
	}
	return c
}

// checkRoute checks one port for a row of accessRoutes.
func (f *accessFixture) checkRoute(port, request string, statuses []string) {
	check := func(want string, c *accessClient, scheme, origin string) {
		assert.Equal(f.t, want, f.status(c, scheme+f.ports[port], request, origin),
			"%s on the %s port as %+v %s", request, port, c.accessCaller, origin)
	}
	for _, c := range f.callers {
		switch {
		case c.cert == "":
			check(statuses[0], c, "https://", "")
			check("426", c, "http://", "")
		// Package rsm has no revocation list.
		case c.cert == "foreign", c.cert == "revoked" && port != "rsm":
			check("TLS", c, "https://", "")
		default:
			check(statuses[1], c, "https://", "")
		}
	}
	check(statuses[2], f.callers[len(f.callers)-1], "https://", "https://other.example")
}

func (f *accessFixture) status(c *accessClient, server, request, origin string) string {
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(f.t.Context(), method, server+path, nil)
	require.NoError(f.t, err)
	if method == "UPGRADE" {
		r.Method = http.MethodGet
		r.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"},
			"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"AAAAAAAAAAAAAAAAAAAAAA=="}}
	}
	if origin != "" {
		r.Header.Set("Origin", origin)
	}
	answer, err := c.send(r)
	if err != nil {
		return accessOutcome(err, "")
	}
	defer answer.Body.Close()
	if code := answer.StatusCode; code != http.StatusSwitchingProtocols &&
		code != http.StatusUpgradeRequired {
		_, _ = io.Copy(io.Discard, answer.Body) // so that the connection is reused
	}
	assert.Empty(f.t, answer.Header.Get("Access-Control-Allow-Origin"), request)
	return fmt.Sprint(answer.StatusCode)
}

func (c *accessClient) send(r *http.Request) (*http.Response, error) {
	if c.token != "" {
		r.Header.Set("Authorization", c.token)
	}
	return c.http.RoundTrip(r)
}

var quotedBytesPattern = regexp.MustCompile(`'[^']*'`)

// call sends a request over each transport that has its method, and returns the results.
func (f *accessFixture) call(c *accessClient, method, request string) map[string]error {
	ctx, cancel := context.WithTimeout(f.t.Context(), waitLimit)
	defer cancel()
	request = quotedBytesPattern.ReplaceAllStringFunc(request, func(text string) string {
		return `"` + base64.StdEncoding.EncodeToString([]byte(strings.Trim(text, "'"))) + `"`
	})
	var message proto.Message = new(wrapperspb.BytesValue) // for Synod's own methods
	name := protoreflect.FullName(strings.Replace(method[1:], "/", ".", 1))
	described := protoreflect.FullName(strings.TrimSuffix(string(name), "Stream")) // as in Range
	if d, err := protoregistry.GlobalFiles.FindDescriptorByName(described); err == nil {
		message = dynamicpb.NewMessage(d.(protoreflect.MethodDescriptor).Input())
	}
	require.NoError(f.t, protojson.Unmarshal([]byte(request), message), method)
	results := map[string]error{"gRPC": c.overGRPC(ctx, method, message)}
	for _, route := range f.gatewayRoutes {
		if path := "/v3/" + route[1]; route[2] == method {
			results[path] = c.overGateway(ctx, "https://"+f.ports["client"]+path, request)
		}
	}
	// Authenticate is left out, because it would change the connection's user. See connect.
	if kind, found := map[protoreflect.Name]pipeline.Method{"Range": pipeline.Range,
		"Put": pipeline.Put, "DeleteRange": pipeline.DeleteRange, "Txn": pipeline.Txn,
		"Compact": pipeline.Compact}[name.Name()]; found {
		encoded, err := proto.Marshal(message)
		require.NoError(f.t, err)
		results["/kv"] = c.overWebSocket(kind, encodedMessage(encoded))
	}
	return results
}

func (c *accessClient) overGRPC(ctx context.Context, method string, request proto.Message) error {
	if c.token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", c.token)
	}
	s, err := c.grpc.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
	if err != nil {
		return err
	}
	_ = s.SendMsg(request) // RecvMsg reports any error
	if method != "/etcdserverpb.Watch/Watch" {
		return s.RecvMsg(new(emptypb.Empty))
	}
	var answer pb.WatchResponse
	err = s.RecvMsg(&answer)
	if answer.Canceled {
		err = errors.New(answer.CancelReason)
	}
	return err
}

func (c *accessClient) overGateway(ctx context.Context, url, request string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(request))
	if err != nil {
		return err
	}
	answer, err := c.send(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	var first json.RawMessage
	err = json.NewDecoder(answer.Body).Decode(&first)
	if text := string(first); answer.StatusCode != http.StatusOK ||
		strings.Contains(text, `"error"`) || strings.Contains(text, `"canceled"`) {
		return errors.New(text)
	}
	return err
}

func (c *accessClient) overWebSocket(method pipeline.Method, request pipeline.Message) error {
	if c.kvErr != nil {
		return c.kvErr
	}
	if err := c.kv.Send(1, method, request); err != nil {
		return err
	}
	answer, err := c.kv.Receive()
	if err != nil {
		return err
	}
	return answer.Err()
}

// accessOutcome returns the word with which the tables describe a result.
func accessOutcome(err error, okError string) string {
	if err == nil || (okError != "" && strings.Contains(err.Error(), okError)) {
		return "ok"
	}
	for text, outcome := range map[string]string{"tls: ": "TLS", "user name is empty": "noname",
		"invalid auth token": "badtok", "permission denied": "deny",
		"user name not found": "deny"} {
		if strings.Contains(err.Error(), text) {
			return outcome
		}
	}
	return err.Error()
}

// encodedMessage implements pipeline.Message.
type encodedMessage []byte

func (m encodedMessage) Size() int { return len(m) }

func (m encodedMessage) MarshalToSizedBuffer(b []byte) (int, error) { return copy(b, m), nil }

// statelessMachine implements rsm.Machine.
type statelessMachine struct{}

func (statelessMachine) Apply(uint64, []byte) []byte { return nil }
func (statelessMachine) Snapshot() io.WriterTo       { return strings.NewReader("") }
func (statelessMachine) Restore(io.Reader) error     { return nil }
