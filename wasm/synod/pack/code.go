package main

import "encoding/binary"

// Operations of WebAssembly that are told apart here.
const (
	opBlock    = 0x02
	opLoop     = 0x03
	opIf       = 0x04
	opEnd      = 0x0b
	opBranch   = 0x0c
	opBranchIf = 0x0d
	opTable    = 0x0e
	opCall     = 0x10
	opIndirect = 0x11
	opGet      = 0x20
	opSet      = 0x21
	opGlobal   = 0x24 // the last with the number of a variable
	opLoads    = 0x28
	opStores   = 0x3e // the last that loads or stores
	opGrow     = 0x40
	opConst32  = 0x41
	opConst64  = 0x42
	opFloat32  = 0x43
	opFloat64  = 0x44
	opExtends  = 0xc4 // the last without anything behind it
	opBulk     = 0xfc
)

// instruction is one operation with all that belongs to it.
type instruction struct {
	op  byte
	x   int    // the first number behind it
	raw []byte // as it is written
}

func (in instruction) is(op byte, x int) bool { return in.op == op && in.x == x }

// numbered is an operation with one number, which is not negative.
func numbered(op byte, x int) instruction {
	return instruction{op, x, binary.AppendUvarint([]byte{op}, uint64(x))}
}

// instruction reads one; r goes bad at one that the Go compiler does not write today.
func (r *reader) instruction() instruction {
	b := r.b
	in := instruction{op: r.take(1)[0]}
	switch op := in.op; {
	case op == opBlock || op == opLoop || op == opIf:
		r.take(1)
	case op == opTable:
		for n := r.number(); n >= 0 && !r.bad; n-- {
			r.number()
		}
	case op == opIndirect || op >= opLoads && op <= opStores:
		in.x = r.number()
		r.number()
	case op == opBranch || op == opBranchIf || op == opCall || op >= opGet && op <= opConst64:
		in.x = r.number()
	case op == opFloat32:
		r.take(4)
	case op == opFloat64:
		r.take(8)
	case op == opBulk:
		in.x = r.number()
		r.take(map[int]int{10: 2, 11: 1}[in.x]) // copy and fill name memories
		r.bad = r.bad || in.x > 11 || in.x == 8 || in.x == 9
	case op > opExtends:
		r.bad = true
	}
	in.raw = b[:len(b)-len(r.b)]
	return in
}

// function reads a function's body: the declarations of its variables, and its code; false if it
// has something that is not known.
func function(body []byte) (variables []byte, code []instruction, ok bool) {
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
