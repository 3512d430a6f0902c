package main

// rewriteJumps replaces the forward jumps in every function with direct branches. The Go compiler
// implements a jump by storing the target in local variable 0 and branching to an outer loop, which
// dispatches through a table of all the targets in the function:
//
//	loop; block; block; ...               one block per target; the target is the block's end
//	  local.get 0; br_table; end
//	  ... i32.const TARGET; local.set 0; br LOOP ...
//
// Branching directly to the end of the target's block is equivalent, whichever Go release produced
// the code, and browsers compile such a branch to a plain jump. Backward jumps still go through the
// table.
func rewriteJumps(m *wasmModule) error { return rewriteFunctions(bypassDispatchTable)(m) }

// bypassDispatchTable returns a function's code with its forward jumps replaced by direct branches.
// It returns nil if the function has no dispatch table, or reads local variable 0 for any other
// purpose.
func bypassDispatchTable(code []instruction) []instruction {
	var d dispatchTable
	var open []int // the start indexes of the blocks that enclose the current instruction
	out := make([]instruction, 0, len(code))
	for i, in := range code {
		out = append(out, in)
		switch in.op {
		case opBlock, opLoop, opIf:
			open = append(open, i)
		case opEnd:
			if len(open) > 0 {
				open = open[:len(open)-1]
			}
			out = foldConditionalBranch(out)
		case opLocalGet:
			if in.operand == 0 && !isDispatchOrScratchPCRead(code, i) {
				return nil
			}
		case opBranchTable:
			if d.blockStarts != nil || !d.decodeBranchTable(code, i, open) {
				return nil
			}
		case opBranch:
			out = d.makeForwardJumpDirect(out, open)
		}
	}

	if d.blockStarts == nil {
		return nil
	}
	return out
}

// isDispatchOrScratchPCRead reports whether this pass can ignore code[i], which reads local
// variable 0. It can ignore the read that supplies the index for the dispatch table. It can also
// ignore a read of the variable as a temporary, in the sequence local.set 0, i32.const, local.get
// 0.
func isDispatchOrScratchPCRead(code []instruction, i int) bool {
	return (i+1 < len(code) && code[i+1].op == opBranchTable) ||
		(i > 1 && code[i-2].hasOpAndOperand(opLocalSet, 0) && code[i-1].op == opI32Const)
}

// dispatchTable describes a function's table of jump targets, and the loop that starts with that
// table.
type dispatchTable struct {
	loopStart   int   // the index of the loop instruction
	blockStarts []int // for each jump target, the index of the instruction that opens its block
}

// decodeBranchTable decodes the br_table at code[at], and reports whether it is at the start
// of a dispatch loop.
func (d *dispatchTable) decodeBranchTable(code []instruction, at int, open []int) bool {
	r := wasmReader{unread: code[at].encoded[1:]}
	for range r.readLEB128() + 1 {
		depth := r.readLEB128()
		if depth >= len(open) {
			return false
		}
		d.blockStarts = append(d.blockStarts, open[len(open)-1-depth])
	}
	d.loopStart = at - 2
	for d.loopStart > 0 && code[d.loopStart].op == opBlock {
		d.loopStart--
	}
	return d.loopStart >= 0 && code[d.loopStart].op == opLoop &&
		code[at-1].hasOpAndOperand(opLocalGet, 0)
}

// makeForwardJumpDirect replaces the jump at the end of out with a direct branch, if the target's
// block is still open. That is the case for a forward jump.
func (d *dispatchTable) makeForwardJumpDirect(out []instruction, open []int) []instruction {
	n := len(out)
	if d.blockStarts == nil || n < 3 || out[n-1].operand >= len(open) ||
		open[len(open)-1-out[n-1].operand] != d.loopStart ||
		!out[n-2].hasOpAndOperand(opLocalSet, 0) ||
		out[n-3].op != opI32Const || out[n-3].operand >= len(d.blockStarts) {
		return out
	}
	for depth := range open {
		if open[len(open)-1-depth] == d.blockStarts[out[n-3].operand] {
			return append(out[:n-3], newInstruction(opBranch, depth))
		}
	}
	return out
}

// foldConditionalBranch replaces the `if` at the end of out with a single br_if, if its body is
// only a branch to an outer block.
func foldConditionalBranch(out []instruction) []instruction {
	n := len(out)
	if n < 3 || out[n-3].op != opIf || out[n-2].op != opBranch || out[n-2].operand == 0 {
		return out
	}
	return append(out[:n-3], newInstruction(opBranchIf, out[n-2].operand-1))
}
