package fuzz

import (
	"strconv"
	"strings"
)

// defaultMaxCommandBytes is a simulated replica's limit on the size of a command, in bytes. A
// scenario raises the limit by sending a larger command.
const defaultMaxCommandBytes = 1024

// commandSizeClause returns the words that give the commands of a step their size.
func commandSizeClause(bytes int) string { return " of " + strconv.Itoa(bytes) + "B" }

// randomCommandSizeClause returns the words for a random size. The payload of a command starts with
// its name in the trace, so payloads differ even if their sizes are equal.
func (a *adversary) randomCommandSizeClause() string {
	if a.oneIn(3) {
		return ""
	}
	return commandSizeClause(a.maxCommandBytes / pick(&a.prng, 1, 1, 1, 2, 3, 5, 11))
}

// maxCommandBytes returns the limit on the size of a command in one of the adversary's plans.
func (p *Plan) maxCommandBytes() int {
	largest := defaultMaxCommandBytes
	for _, s := range p.Steps {
		if _, size, ok := strings.Cut(s.Text, " of "); ok {
			size, _, _ = strings.Cut(size, "B")
			bytes, _ := strconv.Atoi(size)
			largest = max(largest, bytes)
		}
	}
	return largest
}
