package main

import "encoding/binary"

// The WebAssembly opcodes that this package needs to distinguish.
const (
	opBlock        = 0x02
	opLoop         = 0x03
	opIf           = 0x04
	opEnd          = 0x0b
	opBranch       = 0x0c
	opBranchIf     = 0x0d
	opBranchTable  = 0x0e
	opCall         = 0x10
	opCallIndirect = 0x11
	opLocalGet     = 0x20
	opLocalSet     = 0x21
	opGlobal       = 0x24 // the last opcode that takes a variable index
	opFirstLoad    = 0x28
	opLastStore    = 0x3e // the last load or store opcode
	opMemoryGrow   = 0x40
	opConst32      = 0x41
	opConst64      = 0x42
	opFloat32      = 0x43
	opFloat64      = 0x44
	opLastExtend   = 0xc4 // the last opcode without immediate operands
	opBulk         = 0xfc
)

// instruction is an opcode with its immediate operands.
type instruction struct {
	op      byte
	operand int    // the first operand
	raw     []byte // the encoded instruction
}

func (in instruction) is(op byte, x int) bool { return in.op == op && in.operand == x }

// newInstruction returns an instruction with one non-negative operand.
func newInstruction(op byte, x int) instruction {
	return instruction{op, x, binary.AppendUvarint([]byte{op}, uint64(x))}
}

// instruction decodes one instruction. It sets r.bad if the opcode is one that the Go compiler is
// not known to emit.
func (r *reader) instruction() instruction {
	b := r.b
	in := instruction{op: r.take(1)[0]}
	switch op := in.op; {
	case op == opBlock || op == opLoop || op == opIf:
		r.take(1)
	case op == opBranchTable:
		for n := r.number(); n >= 0 && !r.bad; n-- {
			r.number()
		}
	case op == opCallIndirect || op >= opFirstLoad && op <= opLastStore:
		in.operand = r.number()
		r.number()
	case op == opBranch || op == opBranchIf || op == opCall || op >= opLocalGet && op <= opConst64:
		in.operand = r.number()
	case op == opFloat32:
		r.take(4)
	case op == opFloat64:
		r.take(8)
	case op == opBulk:
		in.operand = r.number()
		r.take(map[int]int{10: 2, 11: 1}[in.operand]) // the indexes of memory.copy and .fill
		r.bad = r.bad || in.operand > 11 || in.operand == 8 || in.operand == 9
	case op > opLastExtend:
		r.bad = true
	}
	in.raw = b[:len(b)-len(r.b)]
	return in
}

// decodeFunction decodes a function body into its local variable declarations and its instructions.
// The result ok is false if the body contains an unknown instruction.
func decodeFunction(body []byte) (variables []byte, code []instruction, ok bool) {
	r := reader{b: body}
	for n := r.number(); n > 0 && !r.bad; n-- {
		r.number()
		r.take(1)
	}
	variables = body[:len(body)-len(r.b)]
	for len(r.b) > 0 {
		code = append(code, r.instruction())
	}
	return variables, code, !r.bad
}
