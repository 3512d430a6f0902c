package main

import (
	"encoding/binary"
	"slices"
)

// stackPointerLocal is the local variable in which a Go function keeps its stack pointer.
const stackPointerLocal = 1

// foldStackOffsets shortens the accesses to the stack frame. To pass an argument or read a result,
// the Go compiler computes its address in 64 bits:
//
//	local.get 1; i64.extend_i32_u; i64.const OFFSET; i64.add; i32.wrap_i64; VALUE; i64.store 0
//
// A load or store can add the offset itself, which is both shorter and faster:
//
//	local.get 1; VALUE; i64.store OFFSET
//
// The two would differ only if the address overflowed 32 bits, and no stack frame does that.
func foldStackOffsets(code []instruction) []instruction {
	out := make([]instruction, 0, len(code))
	for i := 0; i < len(code); i++ {
		out = append(out, code[i])
		offset, ok := stackOffset(code[i:])
		if !ok {
			continue
		}
		rest := code[i+stackAddressLength:]
		if at := accessThatTakesAddress(rest); at >= 0 {
			rest[at] = withAddedOffset(rest[at], offset)
			i += stackAddressLength - 1
		}
	}
	return out
}

// stackAddressLength is the number of instructions that compute an address in the stack frame.
const stackAddressLength = 5

// stackOffset returns the offset in the stack frame whose address the start of code computes.
func stackOffset(code []instruction) (offset int, ok bool) {
	if len(code) < stackAddressLength || !code[0].hasOpAndOperand(opLocalGet, stackPointerLocal) ||
		code[1].op != opI64ExtendU || code[2].op != opI64Const || code[3].op != opI64Add ||
		code[4].op != opI32Wrap {
		return 0, false
	}
	// The constant is signed, but the offset of an access is not.
	negative := code[2].encoded[len(code[2].encoded)-1]&0x40 != 0
	return code[2].operand, !negative && code[2].operand < 1<<30
}

// accessThatTakesAddress returns the index of the load or store that uses the address on top of
// the operand stack. It returns -1 if another instruction may use the address first.
func accessThatTakesAddress(code []instruction) int {
	above := 0 // the number of operands above the address
	for i, in := range code {
		operands := 0
		results := 1
		switch op := in.op; {
		case op == opLocalGet || op == opGlobalGet || (op >= opI32Const && op <= opF64Const):
		case op >= opFirstLoad && op < opFirstStore:
			operands = 1
			if above == 0 {
				return i
			}
		case op >= opFirstStore && op <= opLastStore:
			operands = 2
			results = 0
			if above == 1 {
				return i
			}
		case op == opLocalTee || op == opI32Eqz || op == opI64Eqz ||
			(op >= opI32Wrap && op <= opLastSignExtend):
			operands = 1
		case op > opI32Eqz && op <= opLastComparison, op >= opI64Add && op <= opI64RotateRight:
			operands = 2
		default:
			return -1
		}

		if operands > above {
			return -1
		}
		above += results - operands
	}
	return -1
}

// withAddedOffset returns a load or store that accesses memory n bytes further on.
func withAddedOffset(access instruction, n int) instruction {
	r := wasmReader{unread: access.encoded[1:]}
	r.readLEB128() // the alignment
	head := slices.Clone(access.encoded[:len(access.encoded)-len(r.unread)])
	access.encoded = binary.AppendUvarint(head, uint64(r.readLEB128()+n))
	return access
}
