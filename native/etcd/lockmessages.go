package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/synodlab/synod/native/internal/pbwire"
)

// This file declares the messages of the Lock and Election services. etcd's types for them are in
// its server module, which this package must not import: `go mod tidy` leaves that module at 3.6
// when it picks the client of 3.7, and the two do not compile together.

// outerMessage returns the message that codecs and interceptors see in place of own. If the program
// links etcd's type of that name, they may expect it, so the result is an empty message of that
// type. Otherwise it is own itself.
func outerMessage(name string, own pbwire.Message) pbwire.Message {
	linked, err := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName(name))
	if err != nil {
		return own
	}
	return protoadapt.MessageV1Of(linked.New().Interface())
}

// convertMessage fills an empty message from one with the same fields, unless they are identical.
func convertMessage(to, from pbwire.Message) error {
	if to == from {
		return nil
	}
	encoded, err := pbwire.Marshal(from)
	if err != nil {
		return err
	}
	return pbwire.Unmarshal(to, encoded)
}

func messageText(m pbwire.Message) string { return prototext.Format(toProtobufAPIV2(m)) }

type lockRequest struct {
	Name  []byte `protobuf:"bytes,1,opt,name=name,proto3"`
	Lease int64  `protobuf:"varint,2,opt,name=lease,proto3"`
}

func (m *lockRequest) Reset()         { *m = lockRequest{} }
func (m *lockRequest) String() string { return messageText(m) }
func (*lockRequest) ProtoMessage()    {}

type lockResponse struct {
	Header *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
	Key    []byte             `protobuf:"bytes,2,opt,name=key,proto3"`
}

func (m *lockResponse) Reset()         { *m = lockResponse{} }
func (m *lockResponse) String() string { return messageText(m) }
func (*lockResponse) ProtoMessage()    {}

type unlockRequest struct {
	Key []byte `protobuf:"bytes,1,opt,name=key,proto3"`
}

func (m *unlockRequest) Reset()         { *m = unlockRequest{} }
func (m *unlockRequest) String() string { return messageText(m) }
func (*unlockRequest) ProtoMessage()    {}

type campaignRequest struct {
	Name  []byte `protobuf:"bytes,1,opt,name=name,proto3"`
	Lease int64  `protobuf:"varint,2,opt,name=lease,proto3"`
	Value []byte `protobuf:"bytes,3,opt,name=value,proto3"`
}

func (m *campaignRequest) Reset()         { *m = campaignRequest{} }
func (m *campaignRequest) String() string { return messageText(m) }
func (*campaignRequest) ProtoMessage()    {}

type campaignResponse struct {
	Header *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
	Leader *leaderKey         `protobuf:"bytes,2,opt,name=leader,proto3"`
}

func (m *campaignResponse) Reset()         { *m = campaignResponse{} }
func (m *campaignResponse) String() string { return messageText(m) }
func (*campaignResponse) ProtoMessage()    {}

type leaderKey struct {
	Name  []byte `protobuf:"bytes,1,opt,name=name,proto3"`
	Key   []byte `protobuf:"bytes,2,opt,name=key,proto3"`
	Rev   int64  `protobuf:"varint,3,opt,name=rev,proto3"`
	Lease int64  `protobuf:"varint,4,opt,name=lease,proto3"`
}

func (m *leaderKey) Reset()         { *m = leaderKey{} }
func (m *leaderKey) String() string { return messageText(m) }
func (*leaderKey) ProtoMessage()    {}

type leaderRequest struct {
	Name []byte `protobuf:"bytes,1,opt,name=name,proto3"`
}

func (m *leaderRequest) Reset()         { *m = leaderRequest{} }
func (m *leaderRequest) String() string { return messageText(m) }
func (*leaderRequest) ProtoMessage()    {}

type leaderResponse struct {
	Header *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
	KV     *mvccpb.KeyValue   `protobuf:"bytes,2,opt,name=kv,proto3"`
}

func (m *leaderResponse) Reset()         { *m = leaderResponse{} }
func (m *leaderResponse) String() string { return messageText(m) }
func (*leaderResponse) ProtoMessage()    {}

type proclaimRequest struct {
	Leader *leaderKey `protobuf:"bytes,1,opt,name=leader,proto3"`
	Value  []byte     `protobuf:"bytes,2,opt,name=value,proto3"`
}

func (m *proclaimRequest) Reset()         { *m = proclaimRequest{} }
func (m *proclaimRequest) String() string { return messageText(m) }
func (*proclaimRequest) ProtoMessage()    {}

type resignRequest struct {
	Leader *leaderKey `protobuf:"bytes,1,opt,name=leader,proto3"`
}

func (m *resignRequest) Reset()         { *m = resignRequest{} }
func (m *resignRequest) String() string { return messageText(m) }
func (*resignRequest) ProtoMessage()    {}

// headerResponse answers Unlock, Proclaim and Resign.
type headerResponse struct {
	Header *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
}

func (m *headerResponse) Reset()         { *m = headerResponse{} }
func (m *headerResponse) String() string { return messageText(m) }
func (*headerResponse) ProtoMessage()    {}
