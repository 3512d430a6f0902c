package main

// noInlinePackages lists the packages that are compiled without inlining, to make the program
// smaller. Paxos, the simulator, the search, the trace and the Go runtime keep inlining, because
// they run for every event.
var noInlinePackages = []string{
	synodPath + "core/scenario", synodPath + "core/scenario/internal/syntax",
	synodPath + "core/diagram", synodPath + "core/check", synodPath + "core/protocols",
	synodPath + "core/kv", synodPath + "wasm/synod", synodPath + "playground/lessons",
	synodPath + "wasm/synod/internal/scene",
	"github.com/tidwall/btree", "slices", "strconv", "strings",
}

// noInlineFlags returns the compiler flags that disable inlining in the packages listed in
// noInlinePackages.
func noInlineFlags() []string {
	var flags []string
	for _, p := range noInlinePackages {
		flags = append(flags, "-gcflags="+p+"=-l")
	}
	return flags
}
