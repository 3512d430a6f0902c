package main

// seldom lists the packages that are compiled without inlining, to make the program smaller. Paxos,
// the simulator, the search, the trace and the Go runtime keep inlining, because they run for every
// event.
var seldom = []string{
	ours + "core/scenario", ours + "core/scenario/internal/syntax", ours + "core/diagram",
	ours + "core/check", ours + "core/protocols", ours + "core/kv", ours + "wasm/synod",
	ours + "playground/lessons", ours + "wasm/synod/internal/scene",
	"github.com/tidwall/btree", "slices", "strconv", "strings",
}

// calls returns the compiler flags that disable inlining in the packages listed in seldom.
func calls() []string {
	var flags []string
	for _, p := range seldom {
		flags = append(flags, "-gcflags="+p+"=-l")
	}
	return flags
}
