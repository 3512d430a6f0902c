// Pack builds synod.wasm, the program that runs in the browser, and makes it small. The page and
// the npm package both build it with this command.
//
//	go run ./wasm/synod/pack -o bin/synod.wasm
//
// Each pass is one function in a file of its own, and `-without NAME` leaves it out:
//
//	pass      saves by brotli   100,000 events take
//	calls      88 kB            a quarter longer
//	jumps      55 kB            a tenth less
//	lines     173 kB            as long
//	segment    87 kB            as long
//
// `node wasm/synod/pack/measure.mjs` measures this: it builds the program without each pass,
// compresses it with brotli, and lets a cluster under faults run for 100,000 events.
//
// Calls, jumps and segment rely on WebAssembly alone. Lines depends on the layout of Go's function
// table, so it runs only for knownReleases. With any other release pack skips it and says so. The
// file is then larger, until you compare the layouts and add the release to that list.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const ours = "github.com/synodlab/synod/"

// passes change the program that Go built, in this order.
var passes = []struct {
	name string
	do   func(*module) error
}{
	{"jumps", jumps}, {"lines", lines}, {"segment", segment},
}

func main() {
	out := flag.String("o", "bin/synod.wasm", "file to write")
	without := flag.String("without", "", "passes to leave out, separated by commas:\n"+
		"calls, jumps, lines, segment")
	tags := flag.String("tags", "", "build tags; npm adds the exports of the npm package")
	flag.Parse()
	if err := build(*out, *tags, strings.Split(*without, ",")); err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

// build compiles the program to the file out and packs it there.
func build(out, tags string, without []string) error {
	args := []string{"build", "-buildmode=c-shared", "-trimpath", "-ldflags=-s -w", "-o", out,
		"-tags=" + tags}
	if !slices.Contains(without, "calls") {
		args = append(args, calls()...)
	}
	c := exec.Command("go", append(args, ours+"wasm/synod")...)
	c.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	c.Stdout, c.Stderr = os.Stderr, os.Stderr
	if err := c.Run(); err != nil {
		return err
	}
	release, err := exec.Command("go", "env", "GOVERSION").Output()
	if err != nil {
		return err
	}
	program, err := os.ReadFile(out)
	if err != nil {
		return err
	}
	if program, err = pack(program, string(release), without, os.Stderr); err != nil {
		return fmt.Errorf("%s: %w", out, err)
	}
	return os.WriteFile(out, program, 0o644)
}

// pack applies the passes to a program that this Go release built. It warns the user if a pass does
// not know the release.
func pack(program []byte, release string, without []string, user io.Writer) ([]byte, error) {
	m, err := read(program)
	if err != nil {
		return nil, err
	}
	m.release = strings.TrimSpace(release)
	for _, pass := range passes {
		if slices.Contains(without, pass.name) {
			continue
		}
		switch err := pass.do(m); {
		case errors.Is(err, errUnknown):
			fmt.Fprintf(user, "pack: the program is larger than it could be: "+
				"the pass %q does not support %s yet\n", pass.name, m.release)
		case err != nil:
			return nil, fmt.Errorf("%s: %w", pass.name, err)
		}
	}
	return m.bytes(), nil
}
