// Bindings writes playground/src/engine/core.gen.ts, which holds every number and name that the
// page shares with the core. It reads them from the Go declarations, as compiled for WebAssembly.
//
//	go generate ./playground/bindings
//
// The file shared.go lists the shared declarations by name. A Go constant becomes a TypeScript
// constant or a member of an enum. A struct that the page reads from the core's memory becomes a
// class with one accessor per field, which encodes the field's offset and type.
package main

//go:generate go run . -root ../.. -out ../src/engine/core.gen.ts

import (
	"flag"
	"fmt"
	"os"
)

func main() {
	root := flag.String("root", ".", "root directory of the repository")
	out := flag.String("out", "playground/src/engine/core.gen.ts", "the file to write")
	flag.Parse()
	text, err := generateTypeScript(*root)
	if err == nil {
		err = os.WriteFile(*out, text, 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bindings:", err)
		os.Exit(1)
	}
}
