package differential

import (
	"bytes"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// is reports whether a is one of the given errors, where nil stands for success.
func (a answer) is(errs ...error) bool {
	return slices.ContainsFunc(errs, func(err error) bool { return errors.Is(a.err, err) })
}

func (a answer) header() *pb.ResponseHeader {
	if r, ok := a.response.(interface{ GetHeader() *pb.ResponseHeader }); ok {
		return r.GetHeader()
	}
	return nil
}

// responses returns the responses of both servers, if both are of type T.
func responses[T message](x *exchange) (etcd, synod T, ok bool) {
	if etcd, ok = x.etcd.response.(T); ok {
		synod, ok = x.synod.response.(T)
	}
	return etcd, synod, ok
}

// requestIn returns the request in an operation, or nil if the operation is empty.
func requestIn(op *pb.RequestOp) message {
	switch r := op.Request.(type) {
	case *pb.RequestOp_RequestRange:
		return r.RequestRange
	case *pb.RequestOp_RequestPut:
		return r.RequestPut
	case *pb.RequestOp_RequestDeleteRange:
		return r.RequestDeleteRange
	case *pb.RequestOp_RequestTxn:
		return r.RequestTxn
	}
	return nil
}

// requestParts returns everything of type T among a request and its operations and comparisons, at
// any depth.
func requestParts[T any](request message) (found []T) {
	if part, ok := request.(T); ok {
		found = append(found, part)
	}
	txn, _ := request.(*pb.TxnRequest)
	for _, c := range txn.GetCompare() {
		found = append(found, requestParts[T](c)...)
	}
	for _, op := range slices.Concat(txn.GetSuccess(), txn.GetFailure()) {
		found = append(found, requestParts[T](requestIn(op))...)
	}
	return found
}

func contains[T any](request message, match func(T) bool) bool {
	return slices.ContainsFunc(requestParts[T](request), match)
}

// eachRange calls visit for every range that a server read to answer a request.
func eachRange(request, response message, visit func(*pb.RangeRequest, *pb.RangeResponse)) {
	switch r := response.(type) {
	case *pb.RangeResponse:
		visit(request.(*pb.RangeRequest), r)
	case *pb.TxnResponse:
		branch := request.(*pb.TxnRequest).GetFailure()
		if r.Succeeded {
			branch = request.(*pb.TxnRequest).GetSuccess()
		}
		for i := range min(len(branch), len(r.Responses)) {
			if inner := r.Responses[i].GetResponseRange(); inner != nil {
				visit(branch[i].GetRequestRange(), inner)
			} else if inner := r.Responses[i].GetResponseTxn(); inner != nil {
				eachRange(branch[i].GetRequestTxn(), inner, visit)
			}
		}
	}
}

// keyRanger is a request or comparison that has a range of keys.
type keyRanger interface {
	GetKey() []byte
	GetRangeEnd() []byte
}

func isOpenEnded(end []byte) bool { return string(end) == "\x00" }

func isEmptyRange(key, end []byte) bool {
	return len(end) > 0 && !isOpenEnded(end) && bytes.Compare(key, end) >= 0
}

func hasEmptyRange(r keyRanger) bool { return isEmptyRange(r.GetKey(), r.GetRangeEnd()) }

func inRange(key []byte, r keyRanger) bool {
	order, end := bytes.Compare(key, r.GetKey()), r.GetRangeEnd()
	if len(end) == 0 {
		return order == 0
	}
	return order >= 0 && (isOpenEnded(end) || bytes.Compare(key, end) < 0)
}

func sortsWithoutOrder(r *pb.RangeRequest) bool {
	return r.SortOrder == pb.RangeRequest_NONE && r.SortTarget != pb.RangeRequest_KEY
}
