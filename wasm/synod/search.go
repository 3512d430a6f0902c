//go:build wasip1

package main

import (
	"strconv"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// searching tells whether the run has ended and its searches go on.
//
//go:wasmexport searching
func searching() uint32 {
	if session.run != nil && session.run.Searching() {
		return 1
	}
	return 0
}

// searches gives how far the searches of the open run are, as a JSON array.
//
//go:wasmexport searches
func searches() uint32 {
	session.out = session.out[:0]
	if session.run != nil {
		session.out = session.run.AppendSearches(session.out)
	}
	return outlen()
}

// stopsearches ends the searches of the open run: it is judged by what they found until then.
//
//go:wasmexport stopsearches
func stopsearches() {
	if session.run != nil {
		session.run.StopSearches()
	}
}

// openQuestion begins the run of a scenario that question returned. Its search ends after the given
// number of states.
//
//go:wasmexport openQuestion
func openQuestion(n uint32, states int32) uint32 { return begin(n, 0, 0, 0, states) }

// question returns a scenario that searches for a violation after an event of the open run, a
// description of what it allows and leaves out, and whether there is a search with a higher effort.
//
//go:wasmexport question
func question(event int32, effort uint32) uint32 {
	if session.run == nil || effort >= scenario.Efforts {
		return fail(missing("there is no such question"))
	}
	asked, words, err := session.run.Question(int(event), int(effort))
	if err != nil {
		return fail(err)
	}
	session.out = trace.AppendString(append(session.out[:0], `{"text":`...), asked)
	session.out = trace.AppendString(append(session.out, `,"words":`...), words)
	more := effort+1 < scenario.Efforts
	session.out = append(strconv.AppendBool(append(session.out, `,"more":`...), more), '}')
	return 1
}
