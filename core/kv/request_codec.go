package kv

import "encoding/binary"

// Requests are encoded as follows. "number" is the shortest base-128 form of the 64 bits, low
// groups first; "bytes" is a number and that many bytes; a list is a number and its elements.
//
//	request   version(1)=1  operation, or version(1)=2  operation  caller
//	          versions 3 and 4 are the same for a Large request
//	operation op(1), then by op
//	  range   flags(1: 1 keys only, 2 count only)  order(1)  target(1)  key bytes  end bytes
//	          limit  revision  min mod  max mod  min create  max create       numbers
//	  put     flags(1: 1 prev, 2 ignore value, 4 ignore lease)  lease number
//	          key bytes  value bytes
//	  delete  flags(1: 1 prev)  key bytes  end bytes
//	  txn     compares  success operations  failure operations                lists
//	  compact revision number
//	  hash    revision number
//	  grant   lease number  ttl number
//	  revoke  lease number
//	  renew   leases                                                          a list of numbers
//	  expire  (lease, renewal)                                                a list of numbers
//	  time to live  keys(1)  lease number
//	  leases  nothing
//	  level   level(2), little-endian
//	  alarm   alarms to raise  alarms to clear                                not in a transaction
//	  auth    change, described with caller in auth_codec.go                  not in a transaction
//	  memo    old bytes  new bytes                                            not in a transaction
//	  part    last(1)  command number  offset number  data bytes             not in a transaction
//	alarms    no space  corrupt                                               numbers
//	compare   target(1)  result(1)  key bytes  end bytes  value bytes (target value) or number

// AppendRequest appends the encoding of r to dst and returns the extended slice. A request that
// passes Check decodes to an equal request, except that empty slices become nil. A request that
// fails Check may not decode.
func AppendRequest(dst []byte, r *Request) []byte {
	large := bitOrZero(r.Large, largeCommandFormatIncrement)
	if r.Caller != (Caller{}) {
		return appendCaller(appendOp(append(dst, authRequestFormatVersion+large), r), &r.Caller)
	}
	return appendOp(append(dst, formatVersion+large), r)
}

// largeCommandFormatIncrement is added to the format version, the first encoded byte, if
// Request.Large is set.
const largeCommandFormatIncrement = 2

func isLargeCommand(command []byte) bool {
	return len(command) > 0 &&
		(command[0] == formatVersion+largeCommandFormatIncrement ||
			command[0] == authRequestFormatVersion+largeCommandFormatIncrement)
}

func appendOp(dst []byte, r *Request) []byte {
	dst = append(dst, byte(r.Op))
	switch r.Op {
	case OpRange:
		return appendRange(dst, &r.Range)
	case OpPut:
		return appendPut(dst, &r.Put)
	case OpDelete:
		dst = appendBool(dst, r.Delete.PrevKV)
		dst = appendBytes(dst, r.Delete.Key)
		return appendBytes(dst, r.Delete.End)
	case OpTxn:
		if r.Txn != nil {
			return appendTxn(dst, r.Txn)
		}
		return append(dst, 0, 0, 0)
	case OpCompact, OpHash:
		return appendInt64(dst, r.Revision)
	case OpLevel:
		return binary.LittleEndian.AppendUint16(dst, r.Level)
	case OpAlarm:
		return appendAlarms(appendAlarms(dst, r.Raise), r.Clear)
	case OpMemo:
		if r.Memo == nil {
			return dst
		}
		return appendBytes(appendBytes(dst, r.Memo.Old), r.Memo.New)
	case OpAuth:
		return appendAuthChange(dst, r.Auth)
	case OpPart:
		return appendCommandPart(dst, r.Part)
	}

	return appendLeaseOp(dst, r)
}

func appendRange(dst []byte, q *Range) []byte {
	dst = append(dst, bitOrZero(q.KeysOnly, 1)|bitOrZero(q.CountOnly, 2),
		byte(q.Order), byte(q.Target))
	dst = appendBytes(dst, q.Key)
	dst = appendBytes(dst, q.End)
	dst = appendInt64(dst, q.Limit)
	dst = appendInt64(dst, q.Revision)
	dst = appendInt64(dst, q.MinMod)
	dst = appendInt64(dst, q.MaxMod)
	dst = appendInt64(dst, q.MinCreate)
	return appendInt64(dst, q.MaxCreate)
}

func appendPut(dst []byte, p *Put) []byte {
	dst = append(dst,
		bitOrZero(p.PrevKV, 1)|bitOrZero(p.IgnoreValue, 2)|bitOrZero(p.IgnoreLease, 4))
	dst = appendInt64(dst, p.Lease)
	dst = appendBytes(dst, p.Key)
	return appendBytes(dst, p.Value)
}

func appendTxn(dst []byte, t *Txn) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(t.Compare)))
	for i := range t.Compare {
		dst = appendCompare(dst, &t.Compare[i])
	}
	for _, branch := range [2][]Request{t.Success, t.Failure} {
		dst = binary.AppendUvarint(dst, uint64(len(branch)))
		for i := range branch {
			dst = appendOp(dst, &branch[i])
		}
	}
	return dst
}

func appendCompare(dst []byte, c *Compare) []byte {
	dst = append(dst, byte(c.Target), byte(c.Result))
	dst = appendBytes(dst, c.Key)
	dst = appendBytes(dst, c.End)
	if c.Target == CompareValue {
		return appendBytes(dst, c.Value)
	}
	return appendInt64(dst, c.Number)
}

func bitOrZero(on bool, bit byte) byte {
	if on {
		return bit
	}
	return 0
}

// OpOf returns the operation of a command without decoding the command. The result is meaningful
// only if the command is well-formed.
func OpOf(command []byte) Op {
	if len(command) < 2 {
		return 0
	}
	return Op(command[1])
}

// DecodeRequest decodes command into r, overwriting it. The slices of r and the caller's name point
// into command. It allocates only for transactions, lists of leases, OpAuth, OpMemo and OpPart. An
// error is a *FormatError, and r must not be used after one.
//
// DecodeRequest checks only the encoding; use Check to validate the request. Each request has
// exactly one encoding, so AppendRequest reproduces the same bytes.
func DecodeRequest(command []byte, r *Request) error { return decodeRequest(command, r, nil) }

// decodeRequest is like DecodeRequest, but decodes a transaction into scratch, unless that is nil.
// The lists of scratch must be empty, and their spare capacity must be zero values.
func decodeRequest(command []byte, r *Request, scratch *Txn) error {
	*r = Request{Large: isLargeCommand(command)}
	c := decoder{
		inputName:  "request",
		data:       command,
		scratchTxn: scratch,
		limits:     commandLimitsFor(r.Large),
	}
	if len(command) > c.limits.commandBytes {
		c.fail("at most 1572864 bytes, or 128 MiB of a large command")
		return c.err
	}

	large := bitOrZero(r.Large, largeCommandFormatIncrement)
	hasCaller := len(command) > 0 && command[0] == authRequestFormatVersion+large
	if hasCaller {
		c.offset++
	} else {
		c.expectByte(formatVersion+large, "a format version from 1 to 4")
	}

	total := 0
	c.operation(r, 0, &total)
	if hasCaller {
		c.callerIdentity(r)
	}
	return c.finish()
}

func (dec *decoder) operation(r *Request, depth int, total *int) {
	r.Op = Op(dec.byte(byte(numOpKinds-1), "an operation from 1 to 17"))
	switch r.Op {
	case OpRange:
		dec.decodeRangeOp(&r.Range)
	case OpPut:
		dec.decodePutOp(&r.Put)
	case OpDelete:
		dec.decodeDeleteOp(&r.Delete)
	case OpTxn:
		if depth == dec.limits.txnDepth {
			dec.fail("fewer nested transactions")
			return
		}

		r.Txn = dec.scratchTxn
		dec.scratchTxn = nil
		if r.Txn == nil {
			r.Txn = new(Txn)
		}
		dec.txn(r.Txn, depth+1, total)
	case OpCompact, OpHash:
		r.Revision = dec.int64("a revision")
	case OpLevel:
		r.Level = uint16(dec.byte(255, "a level")) | uint16(dec.byte(255, "a level"))<<8
	case OpAlarm, OpAuth, OpMemo, OpPart:
		// These operations are not allowed inside a transaction. Fail during decoding, so that the
		// transaction is refused as Malformed even if it also has another error. Older releases,
		// which cannot decode these operations, respond in the same way.
		if depth > 0 {
			dec.fail("an operation that a transaction may hold")
		}

		switch r.Op {
		case OpAuth:
			r.Auth = dec.authChange()
		case OpPart:
			r.Part = dec.commandPart()
		case OpMemo:
			r.Memo = &MemoChange{Old: dec.clusterMetadata(), New: dec.clusterMetadata()}
		default:
			r.Raise, r.Clear = dec.alarms(), dec.alarms()
		}
	case 0:
		dec.fail("an operation from 1 to 17")
	default:
		dec.decodeLeaseOp(r)
	}
}

func (dec *decoder) decodeRangeOp(q *Range) {
	flags := dec.byte(1|2, "range flags")
	q.KeysOnly = flags&1 != 0
	q.CountOnly = flags&2 != 0
	q.Order = SortOrder(dec.byte(byte(SortDescend), "a sort order"))
	q.Target = SortTarget(dec.byte(byte(SortByValue), "a sort target"))
	q.Key = dec.bytes("a key")
	q.End = dec.bytes("a range end")
	q.Limit = dec.int64("a limit")
	q.Revision = dec.int64("a revision")
	q.MinMod = dec.int64("a revision")
	q.MaxMod = dec.int64("a revision")
	q.MinCreate = dec.int64("a revision")
	q.MaxCreate = dec.int64("a revision")
}

func (dec *decoder) decodePutOp(p *Put) {
	flags := dec.byte(1|2|4, "put flags")
	p.PrevKV = flags&1 != 0
	p.IgnoreValue = flags&2 != 0
	p.IgnoreLease = flags&4 != 0
	p.Lease = dec.int64("a lease")
	p.Key = dec.bytes("a key")
	p.Value = dec.bytes("a value")
}

func (dec *decoder) decodeDeleteOp(d *Delete) {
	d.PrevKV = dec.bool("delete flags")
	d.Key = dec.bytes("a key")
	d.End = dec.bytes("a range end")
}

// The minimum encoded sizes of list elements. They bound an allocation by the size of the input.
const (
	minCompareBytes = 5 // target, result, and three empty fields
	minOpBytes      = 1 // OpLeases, which has no arguments
)

func (dec *decoder) txn(t *Txn, depth int, total *int) {
	n := dec.txnListLen(minCompareBytes, total, "fewer compares")
	if n > cap(t.Compare) {
		t.Compare = make([]Compare, n)
	}
	t.Compare = t.Compare[:n]
	for i := range t.Compare {
		dec.txnCompare(&t.Compare[i])
	}
	t.Success = dec.operations(t.Success, depth, total)
	t.Failure = dec.operations(t.Failure, depth, total)
}

// reset empties t, but keeps the memory of its lists.
func (t *Txn) reset() {
	clear(t.Compare)
	clear(t.Success)
	clear(t.Failure)
	t.Compare = t.Compare[:0]
	t.Success = t.Success[:0]
	t.Failure = t.Failure[:0]
}

// operations reads a list of operations, into ops if they fit.
func (dec *decoder) operations(ops []Request, depth int, total *int) []Request {
	n := dec.txnListLen(minOpBytes, total, "fewer operations")
	if n > cap(ops) {
		ops = make([]Request, n)
	}
	ops = ops[:n]
	for i := range ops {
		dec.operation(&ops[i], depth, total)
	}
	return ops
}

// txnListLen reads the length of one list of a transaction and counts it towards MaxTotalOps.
func (dec *decoder) txnListLen(size int, total *int, want string) int {
	n := dec.listLen(dec.limits.txnOps, size, want)
	*total += n
	if *total > dec.limits.totalOps {
		dec.fail("fewer compares and operations in all")
		return 0
	}
	return n
}

func (dec *decoder) txnCompare(p *Compare) {
	p.Target = CompareTarget(dec.byte(byte(CompareLease), "a compare target"))
	p.Result = CompareResult(dec.byte(byte(NotEqual), "a compare result"))
	p.Key = dec.bytes("a key")
	p.End = dec.bytes("a range end")
	if p.Target == CompareValue {
		p.Value = dec.bytes("a value")
	} else {
		p.Number = dec.int64("a number")
	}
}
