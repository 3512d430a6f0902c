package main

import (
	"bytes"
	"encoding/binary"
)

// The WebAssembly opcodes that this package needs to distinguish.
const (
	opBlock            = 0x02
	opLoop             = 0x03
	opIf               = 0x04
	opEnd              = 0x0b
	opBranch           = 0x0c
	opBranchIf         = 0x0d
	opBranchTable      = 0x0e
	opCall             = 0x10
	opCallIndirect     = 0x11
	opLocalGet         = 0x20
	opLocalSet         = 0x21
	opLocalTee         = 0x22
	opGlobalGet        = 0x23
	opGlobalSet        = 0x24 // the last opcode that takes a variable index
	opFirstLoad        = 0x28
	opFirstStore       = 0x36
	opLastStore        = 0x3e // the last load or store opcode
	opMemoryGrow       = 0x40
	opI32Const         = 0x41
	opI64Const         = 0x42
	opF32Const         = 0x43
	opF64Const         = 0x44
	opI32Eqz           = 0x45
	opI64Eqz           = 0x50
	opLastComparison   = 0x66
	opI64Add           = 0x7c
	opI64RotateRight   = 0x8a // the last binary operation on i64
	opI32Wrap          = 0xa7 // the first conversion
	opI64ExtendU       = 0xad
	opLastSignExtend   = 0xc4 // the last opcode without immediate operands
	opBulkMemoryPrefix = 0xfc
)

// instruction is an opcode with its immediate operands.
type instruction struct {
	op      byte
	operand int    // the first operand
	encoded []byte // the encoded instruction
}

func (in instruction) hasOpAndOperand(op byte, x int) bool { return in.op == op && in.operand == x }

// newInstruction returns an instruction with one non-negative operand.
func newInstruction(op byte, x int) instruction {
	return instruction{op, x, binary.AppendUvarint([]byte{op}, uint64(x))}
}

// readInstruction decodes one instruction. It sets r.malformed if the opcode is one that the Go
// compiler is not known to emit.
func (r *wasmReader) readInstruction() instruction {
	b := r.unread
	in := instruction{op: r.readBytes(1)[0]}
	switch op := in.op; {
	case op == opBlock || op == opLoop || op == opIf:
		r.readBytes(1)
	case op == opBranchTable:
		for n := r.readLEB128(); n >= 0 && !r.malformed; n-- {
			r.readLEB128()
		}
	case op == opCallIndirect || (op >= opFirstLoad && op <= opLastStore):
		in.operand = r.readLEB128()
		r.readLEB128()
	case op == opBranch || op == opBranchIf || op == opCall ||
		(op >= opLocalGet && op <= opI64Const):
		in.operand = r.readLEB128()
	case op == opF32Const:
		r.readBytes(4)
	case op == opF64Const:
		r.readBytes(8)
	case op == opBulkMemoryPrefix:
		in.operand = r.readLEB128()
		r.readBytes(map[int]int{10: 2, 11: 1}[in.operand]) // the indexes of memory.copy and .fill
		r.malformed = r.malformed || in.operand > 11 || in.operand == 8 || in.operand == 9
	case op > opLastSignExtend:
		r.malformed = true
	}

	in.encoded = b[:len(b)-len(r.unread)]
	return in
}

// decodeFunction decodes a function body into its local variable declarations and its instructions.
// The result ok is false if the body contains an unknown instruction.
func decodeFunction(body []byte) (variables []byte, code []instruction, ok bool) {
	r := wasmReader{unread: body}
	for n := r.readLEB128(); n > 0 && !r.malformed; n-- {
		r.readLEB128()
		r.readBytes(1)
	}
	variables = body[:len(body)-len(r.unread)]
	for len(r.unread) > 0 {
		code = append(code, r.readInstruction())
	}
	return variables, code, !r.malformed
}

// rewriteFunctions returns a pass that replaces the code of every function with rewrite(code). It
// keeps a function that has an unknown instruction, or for which rewrite returns nil.
func rewriteFunctions(rewrite func([]instruction) []instruction) func(*wasmModule) error {
	return func(m *wasmModule) error {
		for i, body := range m.funcBodies {
			variables, code, ok := decodeFunction(body)
			if !ok {
				continue
			}
			code = rewrite(code)
			if code != nil {
				m.funcBodies[i] = bytes.Clone(variables)
				for _, in := range code {
					m.funcBodies[i] = append(m.funcBodies[i], in.encoded...)
				}
			}
		}
		return nil
	}
}
