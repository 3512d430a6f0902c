package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime/pprof"
)

// A profiler records a CPU profile that covers only the measured intervals. Go cannot pause a
// profile, so the profiler writes one for each measurement and merges them at the end.
type profiler struct {
	outputFile   string // the merged profile; if it is empty, the profiler does nothing
	dir          string // a temporary directory for the parts
	filesToMerge []string
}

// start begins the profile of one measurement.
func (p *profiler) start() (stop func() error, err error) {
	if p.outputFile == "" {
		return func() error { return nil }, nil
	}
	f, err := os.CreateTemp(p.dir, "*.pprof")
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	p.filesToMerge = append(p.filesToMerge, f.Name())
	return func() error {
		pprof.StopCPUProfile()
		return f.Close()
	}, nil
}

// merge writes the sum of the parts to the output file, and the allocations beside it.
func (p *profiler) merge(ctx context.Context) error {
	if p.outputFile == "" {
		return nil
	}
	args := append([]string{"tool", "pprof", "-proto", "-output", p.outputFile}, p.filesToMerge...)
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("merging the profiles into %s: %w\n%s", p.outputFile, err, out)
	}
	f, err := os.Create(p.outputFile + ".allocs")
	if err != nil {
		return err
	}
	return errors.Join(pprof.Lookup("allocs").WriteTo(f, 0), f.Close())
}
