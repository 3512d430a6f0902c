package adminapi

import (
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// This file serves the methods to gRPC clients with net/http alone, because importing gRPC
// registers handlers on http.DefaultServeMux. Every request and answer is one message:
//
//	bytes
//	1      0, for no compression
//	4      length of the rest, big-endian
//	…      a google.protobuf.BytesValue: nothing if it is empty, or else protobufValueTag,
//	       the length of the value as a varint, and the value

const (
	grpcContentType  = "application/grpc"
	grpcPrefixBytes  = 5
	protobufValueTag = 0x0a
	maxRequestBytes  = 64 << 10
)

// Handler serves the methods over HTTP/2. The caller must authorize the requests.
func Handler(b Backend) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !IsCall(r) {
			http.Error(w, "expected a gRPC request", http.StatusUnsupportedMediaType)
			return
		}
		answer, err := serveCall(b, r)
		if err != nil {
			WriteError(w, err)
			return
		}
		w.Header().Set("Content-Type", grpcContentType)
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
		_, _ = w.Write(encodeMessage(answer)) // it fails only if the client has left
	})
}

func serveCall(b Backend, r *http.Request) ([]byte, error) {
	// Check the method first, because the client of a stream never ends its request.
	method := Methods[r.URL.Path]
	if method == nil {
		return nil, &Error{Unimplemented, "unknown method " + r.URL.Path}
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxRequestBytes))
	if err == nil {
		body, err = decodeMessage(body)
	}
	if err != nil {
		return nil, &Error{InvalidArgument, err.Error()}
	}
	return method(r.Context(), b, body)
}

// IsCall reports whether a request comes from a gRPC client.
func IsCall(r *http.Request) bool {
	return r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), grpcContentType)
}

// WriteError answers a gRPC client with an error.
func WriteError(w http.ResponseWriter, err error) {
	w.Header().Set("Content-Type", grpcContentType)
	w.Header().Set("Grpc-Status", strconv.Itoa(int(CodeOf(err))))
	w.Header().Set("Grpc-Message", url.PathEscape(err.Error()))
}

func encodeMessage(value []byte) []byte {
	b := make([]byte, grpcPrefixBytes)
	if len(value) > 0 {
		b = append(binary.AppendUvarint(append(b, protobufValueTag), uint64(len(value))), value...)
	}
	binary.BigEndian.PutUint32(b[1:], uint32(len(b)-grpcPrefixBytes))
	return b
}

func decodeMessage(b []byte) ([]byte, error) {
	if len(b) < grpcPrefixBytes || b[0] != 0 ||
		binary.BigEndian.Uint32(b[1:]) != uint32(len(b)-grpcPrefixBytes) {
		return nil, errors.New("the request must be one uncompressed message")
	}
	b = b[grpcPrefixBytes:]
	if len(b) == 0 {
		return nil, nil
	}
	size, n := binary.Uvarint(b[1:])
	if b[0] != protobufValueTag || n <= 0 || size != uint64(len(b)-1-n) {
		return nil, errors.New("the request must be a BytesValue")
	}
	return b[1+n:], nil
}
