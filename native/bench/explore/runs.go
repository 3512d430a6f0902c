package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"

	_ "embed"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/native/search"
)

//go:embed agents.pml
var promelaModel []byte

// A searchStats holds the state count and resource usage of one search process.
type searchStats struct {
	stateCount        int
	wallTime, cpuTime time.Duration
	peakRSS           int // peak resident memory
}

// statesPerCPUSecond returns the number of states per second of CPU time.
func (s searchStats) statesPerCPUSecond() float64 {
	return float64(s.stateCount) / s.cpuTime.Seconds()
}

func (s searchStats) bytesPerState() float64 { return float64(s.peakRSS) / float64(s.stateCount) }

// runSynodSearch runs Synod's search in this process. It prints the state count in Spin's format,
// so that measureSearch can parse the output of both programs.
func runSynodSearch(numbers, workers int) {
	model := singleDecreeModel(numbers)
	s := explore.New(model, explore.Limits{})
	must(search.Run(context.Background(), s, workers, nil))
	if model.Full() != "" {
		panic("there are too many " + model.Full())
	}
	fmt.Printf("%d states, stored\n", s.Result().Distinct)
	fmt.Printf("%d bytes used by the search itself\n", s.Bytes())
}

var stateCountPattern = regexp.MustCompile(`(\d+) states, stored`)

// measureSearch runs a search program, and returns the state count from its output together with
// its resource usage.
func measureSearch(program string, arguments ...string) searchStats {
	command := exec.Command(program, arguments...)
	var said bytes.Buffer
	command.Stdout = &said
	command.Stderr = os.Stderr
	began := time.Now()
	must(command.Run())
	wall := time.Since(began)
	found := stateCountPattern.FindSubmatch(said.Bytes())
	if found == nil {
		panic("no state count in the output: " + said.String())
	}
	states, err := strconv.Atoi(string(found[1]))
	must(err)
	ended := command.ProcessState
	used := ended.SysUsage().(*syscall.Rusage)
	return searchStats{states, wall, ended.UserTime() + ended.SystemTime(), int(used.Maxrss) << 10}
}

// buildSpinVerifier generates Spin's verifier for the model, compiles it with optimization, and
// returns its path. The verifier stores exact states and uses no partial-order reduction.
func buildSpinVerifier(dir string, numbers int) string {
	must(os.WriteFile(filepath.Join(dir, "agents.pml"), promelaModel, 0o600))
	for _, words := range [][]string{
		{"spin", "-DBALLOTS=" + strconv.Itoa(numbers), "-a", "agents.pml"},
		{"gcc", "-O2", "-DSAFETY", "-DNOREDUCE", "-w", "-o", "pan", "pan.c"},
	} {
		command := exec.Command(words[0], words[1:]...)
		command.Dir = dir
		command.Stderr = os.Stderr
		must(command.Run())
	}
	return filepath.Join(dir, "pan")
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
