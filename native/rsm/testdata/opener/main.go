// Opener opens a data directory, and prints the commands that it applies and the result. A test
// builds it with release 0.3.
package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/synodlab/synod/native/rsm"
)

type printingMachine struct{}

func (printingMachine) Apply(_ uint64, command []byte) []byte {
	fmt.Printf("applied %s\n", command)
	return nil
}

func (printingMachine) Snapshot() io.WriterTo   { return strings.NewReader("") }
func (printingMachine) Restore(io.Reader) error { return nil }

func main() {
	if _, err := rsm.Open(rsm.Config{Dir: os.Args[1], Node: 1}, printingMachine{}); err != nil {
		fmt.Println("refused:", err)
		return
	}
	fmt.Println("opened")
}
