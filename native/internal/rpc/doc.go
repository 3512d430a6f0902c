// Package rpc is a gRPC server over HTTP/2 that works with the services, interceptors and codecs of
// package grpc. It uses golang.org/x/net/http2 to parse frames and compress headers.
//
// It exists because grpc.Server cannot serve a call without a goroutine. In grpc.Server, each call
// passes from the connection's reader to a handler and then to the connection's writer, and these
// goroutine wake-ups cost several times as much as consensus and the disk together. In this
// package, the reader offers each unary call to a [Starter]. Whichever goroutine obtains the
// response writes it to the socket, together with the other responses for that connection. All
// other calls get a goroutine and a context, as usual.
//
//	reader ─> Starter ··> Call.Answer, Flush ─┐
//	   └────> goroutine: handler, SendMsg ────┴─> streams that are ready ─> buffer ─> socket
//
// Requests that are not gRPC go to an [http.Handler], so that an HTTP/2 proxy or client can reach
// every path on the port.
//
// A handler can call [StepAside] to make its client prefer other servers for a moment.
// [Server.StayQuietUntil] does that for all clients of a server that is not ready yet.
//
// # Limits
//
// Only a handler that is sending ever waits for a client. A connection's output buffer is filled up
// to writeBufferBytes, as far as the client's flow-control windows allow, and the rest of a
// response stays in the codec's buffers. A stream buffers at most two maximum-size messages that
// its handler has not consumed.
//
// The requests of one connection may use up to maxConnMemory, and count toward Options.Requests;
// see package intake. Its unsent responses count toward Options.Responses, except for [Shared]
// memory; see package budget. A call that exceeds a limit fails with ResourceExhausted. Every call
// ends at its deadline, even if its request is incomplete or its response has not been read.
//
// # Omitted features
//
// Requests may be compressed with gzip, but responses never are. The server sends no pings to
// detect vanished clients, and relies on TCP keep-alive instead. The caller sets up TLS, and
// handlers can get the TLS state from peer.FromContext.
package rpc
