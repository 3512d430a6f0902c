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
// Requests that are not gRPC go to an [http.Handler], so that a proxy or a client that speaks
// HTTP/2 reaches every path of the port.
//
// # Bounds
//
// Nobody but a handler that sends waits for a client. The buffer of a connection is filled up to
// bufferBytes, as far as the client's windows allow; the rest of an answer stays where its codec
// put it. A stream holds at most two largest messages that its handler has not taken.
//
// The requests of one connection may take memoryBytes, and so may its answers that have not been
// sent, apart from what is [Shared]. A call beyond that ends with ResourceExhausted. Every call
// ends at its deadline, even if its request has not arrived whole or its answer has not been read.
//
// # What is left out
//
// Requests may be compressed with gzip, but answers never are. The server sends no pings to find
// clients that vanished: TCP's keep-alive does. TLS lies beneath: a handler finds its state in
// peer.FromContext.
package rpc
