package etcd

import (
	"context"
	"net"
	"net/http"
	"net/netip"

	gateway "github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// Gateway returns etcd's JSON gateway, which handles /v3/ and /v3beta/. Its calls pass the same
// checks as gRPC calls, with the token taken from the Authorization header and the certificate from
// Request.TLS. Calls that wait are exempt from the http.Server's timeouts, and streams end when the
// frontend stops. Requests from web pages are refused.
func (f *Frontend) Gateway() http.Handler {
	mux := gateway.NewServeMux(gateway.WithMarshalerOption(gateway.MIMEWildcard, gatewayMarshaler))
	for route, method := range gatewayRoutes {
		handle := func(w http.ResponseWriter, r *http.Request, _ map[string]string) {
			c := &gatewayCall{
				writer:          w,
				controller:      http.NewResponseController(w),
				reportRefusal:   f.reportRefusal,
				maxRequestBytes: int64(max(maxJSONRequestBytes, 2*f.limits.maxRequestBytes())),
			}

			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			// A request that came over the frontend's own HTTP/2 shares its connection's account.
			c.account = f.responses.FromContext(ctx)
			if c.account == nil {
				c.account = f.responses.Open(func() { cancel(); c.abort() })
			}
			c.ctx = c.account.NewContext(ctx)
			c.finish(f.serveJSON(c, mux, r, method))
		}

		for _, prefix := range [...]string{"/v3/", "/v3beta/"} {
			if err := mux.HandlePath(http.MethodPost, prefix+route, handle); err != nil {
				panic(err) // the routes are constants
			}
		}
	}

	return mux
}

func (f *Frontend) serveJSON(c *gatewayCall, mux *gateway.ServeMux, r *http.Request,
	method string) error {
	m, known := f.methods[method]
	switch {
	case isFromBrowser(r):
		return status.Error(codes.PermissionDenied,
			"synod: web pages may not use the gateway: this request has an Origin or Sec-Fetch-Site header")
	case !known:
		return unknownMethodError(method)
	case f.stopped.Err() != nil:
		return rpctypes.ErrGRPCStopped
	}

	ctx, cancel := context.WithCancel(peer.NewContext(c.ctx, grpcPeerFromHTTP(r)))
	defer cancel()
	var err error
	if c.ctx, err = gateway.AnnotateIncomingContext(ctx, mux, r, method); err != nil {
		return err
	}
	if err := c.prepareRequestBody(r, m.streamDesc, f.requests); err != nil {
		return err
	}

	if m.streamDesc == nil {
		answer, err := m.unaryHandler(m.server, c.ctx, c.RecvMsg, f.unaryInterceptor)
		if err != nil {
			return err
		}
		c.requestMemory.Release() // the client may take long to read the response
		return c.SendMsg(answer)
	}

	defer context.AfterFunc(f.stopped, cancel)()
	err = f.streamInterceptor(m.server, c, &grpc.StreamServerInfo{
		FullMethod:     method,
		IsClientStream: m.streamDesc.ClientStreams,
		IsServerStream: true,
	}, m.streamDesc.Handler)
	if err != nil && f.stopped.Err() != nil {
		return rpctypes.ErrGRPCStopped
	}
	return err
}

// isFromBrowser reports whether a POST request comes from a browser. Browsers add an Origin header
// to every POST, and scripts cannot remove it. This port serves no page, so even an origin equal to
// the host is foreign, and indicates DNS rebinding. No list of allowed host names is therefore
// needed.
func isFromBrowser(r *http.Request) bool {
	return r.Header["Origin"] != nil || r.Header["Sec-Fetch-Site"] != nil
}

// grpcPeerFromHTTP describes the client of an HTTP request as a gRPC peer.
func grpcPeerFromHTTP(r *http.Request) *peer.Peer {
	if p, ok := peer.FromContext(r.Context()); ok {
		return p // the request came over HTTP/2, and shares this value with its connection
	}
	remote, _ := netip.ParseAddrPort(r.RemoteAddr) // zero if it is not a TCP address
	p := &peer.Peer{Addr: net.TCPAddrFromAddrPort(remote)}
	p.LocalAddr, _ = r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if r.TLS != nil {
		info := credentials.TLSInfo{State: *r.TLS}
		info.SecurityLevel = credentials.PrivacyAndIntegrity
		p.AuthInfo = info
	}
	return p
}
