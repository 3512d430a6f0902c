// Bindings writes playground/src/engine/core.gen.ts, which holds every number and name that the
// page shares with the core. It reads them from the Go declarations, as compiled for WebAssembly.
//
//	go generate ./playground/bindings
//
// What is shared is listed in shared.go, by name alone. A constant becomes a member of an enum or a
// constant; a structure that the page reads in the core's memory becomes a class with one method
// for each field, which knows the field's place and type.
package main

//go:generate go run . -root ../.. -out ../src/engine/core.gen.ts

import (
	"flag"
	"fmt"
	"os"
)

func main() {
	root := flag.String("root", ".", "the repository's top")
	out := flag.String("out", "playground/src/engine/core.gen.ts", "the file to write")
	flag.Parse()
	text, err := generate(*root)
	if err == nil {
		err = os.WriteFile(*out, text, 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bindings:", err)
		os.Exit(1)
	}
}
