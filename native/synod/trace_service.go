package main

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/node"
)

// The service behind `synod trace`. Its one method answers the name of a file of the flight
// recorder with that file, and no name with all names, one a line. So a node never holds its whole
// recording for a reader.
const flightMethod = "/synod.Flight/Read"

const (
	// filePatience is how long a node may take to send one file.
	filePatience = 30 * time.Second
	// maxFlightFile is more than the largest file of the largest recorder.
	maxFlightFile = node.MaxFlightBytes / 4
)

var flightService = grpc.ServiceDesc{
	ServiceName: "synod.Flight",
	HandlerType: (*any)(nil),
	Methods:     []grpc.MethodDesc{{MethodName: "Read", Handler: readFlight}},
}

func readFlight(server any, ctx context.Context, decode func(any) error,
	intercept grpc.UnaryServerInterceptor) (any, error) {
	in := new(wrapperspb.BytesValue)
	if err := decode(in); err != nil {
		return nil, err
	}
	// The interceptor judges who asks, as for askMembers.
	info := &grpc.UnaryServerInfo{Server: server, FullMethod: flightMethod}
	return intercept(ctx, in, info, func(context.Context, any) (any, error) {
		switch b, err := flightFile(server.(*node.Node), string(in.Value)); {
		case errors.Is(err, node.ErrNoFlight):
			return nil, status.Error(codes.FailedPrecondition, "its flight recorder is off")
		case errors.Is(err, fs.ErrNotExist):
			return nil, status.Error(codes.NotFound, "the flight recorder has no such file")
		case err != nil:
			return nil, status.Error(codes.Internal, err.Error())
		default:
			return &wrapperspb.BytesValue{Value: b}, nil
		}
	})
}

func flightFile(n *node.Node, name string) ([]byte, error) {
	if name != "" {
		return n.ReadFlightFile(name)
	}
	names, err := n.FlightFiles()
	return []byte(strings.Join(names, "\n")), err
}

// fetchFlight asks a node for its recording.
func fetchFlight(ctx context.Context, t *clientTLS, address string) (*flight.Recording, error) {
	conn, err := t.connect(address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	read := func(name string, patience time.Duration) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		back := new(wrapperspb.BytesValue)
		err := conn.Invoke(ctx, flightMethod, &wrapperspb.BytesValue{Value: []byte(name)}, back,
			grpc.MaxCallRecvMsgSize(maxFlightFile))
		return back.Value, err
	}
	names, err := read("", 2*statusPatience)
	if status.Code(err) == codes.Unimplemented {
		return nil, errors.New("it runs an older version, which has no flight recorder")
	}
	if err != nil {
		return nil, err
	}
	r := new(flight.Recording)
	for name := range strings.FieldsSeq(string(names)) {
		b, err := read(name, filePatience)
		if err != nil && status.Code(err) != codes.NotFound { // old files go meanwhile
			return nil, err
		}
		r.Add(name, b)
	}
	return r, nil
}
