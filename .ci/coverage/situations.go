package main

import (
	_ "embed"
	"errors"
	"fmt"
	"strings"
)

//go:embed situations.txt
var stateCoverageGoalsText string

// A stateCoverageGoal is a rare state of a replica that the simulators must reach.
type stateCoverageGoal struct {
	name         string
	probedMethod string // such as Replica.onRead
	condition    string // a Go expression, which is evaluated on entry to the method
}

func parseStateCoverageGoals(text string) (all []stateCoverageGoal, err error) {
	for _, entry := range strings.Split(text, "\n== ")[1:] {
		entry, _, _ = strings.Cut(entry, "\n\n")
		name, rest, _ := strings.Cut(entry, "\n")
		method, condition, ok := strings.Cut(rest, ": ")
		if !ok {
			return nil, fmt.Errorf("situations.txt: %q needs a line `Type.method: condition`", name)
		}
		all = append(all, stateCoverageGoal{
			name,
			method,
			strings.Join(strings.Fields(condition), " "),
		})
	}
	return all, nil
}

// checkStateCoverageGoals returns an error that names each situation that was not reached. hits has
// a line with a situation's name for each time that it occurred.
func checkStateCoverageGoals(all []stateCoverageGoal, hits string, verbose bool) error {
	counts := map[string]int{}
	for name := range strings.SplitSeq(hits, "\n") {
		counts[name]++
	}
	var missed []error
	for _, s := range all {
		if verbose {
			fmt.Printf("%7d  %s\n", counts[s.name], s.name)
		}
		if counts[s.name] == 0 {
			missed = append(missed, fmt.Errorf("no seed reaches %q; extend native/fuzz", s.name))
		}
	}
	fmt.Printf("the simulators reach %d of %d rare situations\n", len(all)-len(missed), len(all))
	return errors.Join(missed...)
}
