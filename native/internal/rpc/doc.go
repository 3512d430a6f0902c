// Package rpc serves gRPC over HTTP/2 for the services, interceptors and codecs of package grpc.
// Frames are parsed and headers compressed by golang.org/x/net/http2.
//
// It is here for one thing that grpc.Server cannot do: a call without a goroutine. There, each call
// passes from the connection's reader to a handler and on to the connection's writer, and these
// wake-ups cost several times what consensus and the disk do. Here the reader offers a unary call
// to a [Starter], and whoever comes to know the answer writes it to the socket, together with all
// other answers for that connection. All other calls get a goroutine and a context, as ever.
//
//	reader ─> Starter ··> Call.Answer, Flush ─┐
//	   └────> goroutine: handler, SendMsg ────┴─> streams that are ready ─> buffer ─> socket
//
// # Bounds
//
// Nobody but a handler in SendMsg waits for a client. The buffer of a connection is filled up to
// bufferBytes, as far as the client's windows allow; the rest of an answer stays where its codec
// put it. A client that asks and does not read is not read from any more. A stream holds at most
// two largest messages that its handler has not taken.
//
// # What is left out
//
// Compressed messages are refused as Unimplemented. The server sends no pings to find clients that
// vanished: TCP's keep-alive does. TLS lies beneath: a handler finds its state in peer.FromContext.
package rpc
