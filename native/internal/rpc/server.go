package rpc

import (
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
)

// Options say how calls are served. All are required.
type Options struct {
	Codec           encoding.CodecV2
	MaxMessageBytes int // of a request
	Unary           grpc.UnaryServerInterceptor
	Stream          grpc.StreamServerInterceptor
	// Unknown is the error for a method that is not registered.
	Unknown func(method string) error
	// Started is called when starters took calls, and their connection has no more for now.
	Started func()
}

// A Starter is offered a unary call, on the goroutine that reads the connection: it must not wait.
// If it returns true it sees to it that the call is answered, and no interceptor is called. If not,
// the method's handler is. request is borrowed.
type Starter func(call *Call, request []byte) bool

// Server serves connections. Services and starters are registered before the first one.
type Server struct {
	opt            Options
	methods        map[string]*method // by path: /package.Service/Method
	http           http.Handler       // nil if only gRPC is served
	received, sent atomic.Uint64

	mu      sync.Mutex
	conns   map[*conn]struct{}
	stopped bool
	serving sync.WaitGroup
}

// method has a handler of one of the two kinds.
type method struct {
	path    string
	service any
	unary   grpc.MethodHandler
	stream  *grpc.StreamDesc
	start   Starter
}

// NewServer returns a server without services.
func NewServer(opt Options) *Server {
	return &Server{opt: opt, methods: map[string]*method{}, conns: map[*conn]struct{}{}}
}

// RegisterService is grpc.ServiceRegistrar's.
func (s *Server) RegisterService(desc *grpc.ServiceDesc, service any) {
	add := func(name string, m *method) {
		m.path, m.service = "/"+desc.ServiceName+"/"+name, service
		s.methods[m.path] = m
	}
	for _, m := range desc.Methods {
		add(m.MethodName, &method{unary: m.Handler})
	}
	for _, m := range desc.Streams {
		add(m.StreamName, &method{stream: &m})
	}
}

// RegisterStarter gives a starter to a unary method that is registered.
func (s *Server) RegisterStarter(path string, start Starter) { s.methods[path].start = start }

// HandleHTTP has all requests that are not gRPC served by h.
func (s *Server) HandleHTTP(h http.Handler) { s.http = h }

// Traffic returns how many bytes all connections have carried.
func (s *Server) Traffic() (received, sent uint64) { return s.received.Load(), s.sent.Load() }

// ServeConn serves a connection until it ends, and closes it. first was read from it already.
func (s *Server) ServeConn(socket net.Conn, first []byte) {
	c := newConn(s, socket, first)
	defer c.close()
	s.mu.Lock()
	if s.stopped {
		s.mu.Unlock()
		return
	}
	s.conns[c] = struct{}{}
	s.serving.Add(1)
	s.mu.Unlock()
	defer s.serving.Done()

	c.serve()

	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// GracefulStop tells all clients to begin no more calls, and returns when those under way are over.
func (s *Server) GracefulStop() { s.stop((*conn).drain) }

// Stop closes all connections, which cancels their calls.
func (s *Server) Stop() { s.stop((*conn).close) }

func (s *Server) stop(end func(*conn)) {
	s.mu.Lock()
	s.stopped = true
	for c := range s.conns {
		go end(c) // TLS waits for the client when it is closed
	}
	s.mu.Unlock()
	s.serving.Wait()
}
