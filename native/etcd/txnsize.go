package etcd

import (
	"bytes"
	"encoding/json"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodlab/synod/native/internal/pbwire"
)

// This file counts the operations of a transaction. A decoded operation takes many times the space
// of its encoding, which is all that the budget for requests counts. A transaction with too many
// operations is therefore refused before it is decoded.

// The field numbers of etcd's rpc.proto.
const (
	txnCompareField   = 1
	txnSuccessField   = 2
	txnFailureField   = 3
	requestOpTxnField = 4
)

// txnSize holds the number of comparisons and operations in a transaction.
type txnSize struct {
	lists [txnFailureField + 1]int // the length of each list, by its field number

	nestedCost  int // the highest cost of a nested transaction
	nestedTotal int // the sum of their totals
}

// cost returns the number that Limits.MaxTxnOps limits.
func (s *txnSize) cost() int {
	longest := max(s.lists[txnCompareField], s.lists[txnSuccessField], s.lists[txnFailureField])
	return longest + s.nestedCost
}

// total returns the number of all comparisons and operations, including the nested ones.
func (s *txnSize) total() int {
	own := s.lists[txnCompareField] + s.lists[txnSuccessField] + s.lists[txnFailureField]
	return own + s.nestedTotal
}

func (s *txnSize) addNested(inner txnSize) {
	s.nestedCost = max(s.nestedCost, inner.cost())
	s.nestedTotal += inner.total()
}

// sizeOfTxn counts a decoded transaction.
func sizeOfTxn(r *pb.TxnRequest) (s txnSize) {
	s.lists[txnCompareField] = len(r.Compare)
	s.lists[txnSuccessField] = len(r.Success)
	s.lists[txnFailureField] = len(r.Failure)
	for _, branch := range [...][]*pb.RequestOp{r.Success, r.Failure} {
		for _, op := range branch {
			if inner := op.GetRequestTxn(); inner != nil {
				s.addNested(sizeOfTxn(inner))
			}
		}
	}
	return s
}

// sizeOfEncodedTxn counts a transaction in the protobuf format, up to the first malformed field.
// It stops once the cost exceeds maxCost, which also bounds the depth of the recursion.
func sizeOfEncodedTxn(message []byte, maxCost int) (s txnSize) {
	for len(message) > 0 && s.cost() <= maxCost {
		var list protowire.Number
		var item []byte
		list, item, message = cutBytesField(message)
		if list < txnCompareField || list > txnFailureField {
			continue
		}
		s.lists[list]++

		for list != txnCompareField && len(item) > 0 && s.cost() <= maxCost {
			var kind protowire.Number
			var request []byte
			kind, request, item = cutBytesField(item)
			if kind == requestOpTxnField {
				s.addNested(sizeOfEncodedTxn(request, maxCost-1))
			}
		}
	}
	return s
}

// cutBytesField removes the first field from a message. The number is 0 unless the field holds
// bytes or a message. Nothing remains after a malformed field.
func cutBytesField(message []byte) (number protowire.Number, value, rest []byte) {
	number, kind, tagBytes := protowire.ConsumeTag(message)
	if tagBytes < 0 {
		return 0, nil, nil
	}
	message = message[tagBytes:]

	var size int
	if kind == protowire.BytesType {
		value, size = protowire.ConsumeBytes(message)
	} else {
		size = protowire.ConsumeFieldValue(number, kind, message)
		number = 0
	}
	if size < 0 {
		return 0, nil, nil
	}
	return number, value, message[size:]
}

// jsonTxnCounter counts a transaction in the gateway's format.
type jsonTxnCounter struct{ *json.Decoder }

var txnFieldsByJSONName = map[string]int{
	"compare": txnCompareField,
	"success": txnSuccessField,
	"failure": txnFailureField,
}

// sizeOfJSONTxn is like sizeOfEncodedTxn, for the gateway's format.
func sizeOfJSONTxn(text []byte, maxCost int) txnSize {
	return jsonTxnCounter{json.NewDecoder(bytes.NewReader(text))}.countTxn(maxCost)
}

func (c jsonTxnCounter) countTxn(maxCost int) (s txnSize) {
	c.eachField(func(name string) bool {
		list, known := txnFieldsByJSONName[name]
		if !known {
			return c.skip()
		}
		return c.eachItem('[', func() bool {
			s.lists[list]++
			if s.cost() > maxCost {
				return false
			}
			if list == txnCompareField {
				return c.skip()
			}
			return c.countOp(&s, maxCost)
		})
	})
	return s
}

// countOp adds any transaction in the next operation to s.
func (c jsonTxnCounter) countOp(s *txnSize, maxCost int) (ok bool) {
	return c.eachField(func(name string) bool {
		if name != "request_txn" && name != "requestTxn" {
			return c.skip()
		}
		s.addNested(c.countTxn(maxCost - 1))
		return s.cost() <= maxCost
	})
}

// eachField is like eachItem for an object, and passes the name of each field.
func (c jsonTxnCounter) eachField(readValue func(name string) bool) (ok bool) {
	return c.eachItem('{', func() bool {
		token, _ := c.Token()
		name, ok := token.(string)
		return ok && readValue(name)
	})
}

// eachItem reads an array or an object, and calls readItem for each item until that fails. As in
// the gateway, null stands for an empty value.
func (c jsonTxnCounter) eachItem(opening json.Delim, readItem func() bool) (ok bool) {
	token, err := c.Token()
	if token != opening {
		return token == nil && err == nil
	}
	for c.More() {
		if !readItem() {
			return false
		}
	}
	_, err = c.Token()
	return err == nil
}

func (c jsonTxnCounter) skip() (ok bool) { return c.Decode(new(skippedJSON)) == nil }

// skippedJSON accepts any value, and stores nothing.
type skippedJSON struct{}

// UnmarshalJSON implements json.Unmarshaler.
func (*skippedJSON) UnmarshalJSON([]byte) error { return nil }

// limitedTxn is the message into which a transport decodes a transaction. If there are too many
// operations, the request stays empty. The refusal is not an error of the decoder, because gRPC
// would replace its code and its text.
type limitedTxn struct {
	// Message is a *pb.TxnRequest. The interface hides its method ProtoReflect in etcd 3.7, through
	// which a codec would bypass Unmarshal.
	pbwire.Message
	limits  *Limits
	refusal error
}

// Unmarshal is the method that codecs call.
func (t *limitedTxn) Unmarshal(message []byte) error {
	t.refusal = t.limits.checkEncodedTxn(message)
	if t.refusal != nil {
		return nil
	}
	return pbwire.Unmarshal(t.Message, message)
}
