package exercise

import (
	"slices"

	"github.com/synodlab/synod/core/scenario"
)

// This file decides which defaults an answer runs with. A link or saved page of release 0.12 gets
// the option defaults=0.12 when it is read, and a scenario file does not. An exercise and its answer
// can therefore differ in that option although nobody has edited it.

const (
	defaultsOption = "defaults"
	oldDefaults    = "0.12"
)

// The values of Result.Note.
const (
	noteOldAnswer = "checked with the answer's `defaults=0.12`, which the exercise does not have"
	noteNewAnswer = "checked with the newest defaults, because the answer lacks the exercise's `defaults=0.12`"
	noteOldTask   = "checked with the exercise's `defaults=0.12`, which the answer does not have"
)

// Source says where an exercise or an answer was read from.
type Source int

// The sources of a scenario.
const (
	FromFile Source = iota // a scenario file, which does not record the release that wrote it
	FromLink               // a link or a saved page
)

// reconcileDefaults returns the protocols of the exercise and of an answer, with the difference in
// their defaults removed if an upgrade explains it. In that case it also returns a note.
func (e *Exercise) reconcileDefaults(
	answer scenario.Protocol, source Source,
) (ours, theirs scenario.Protocol, note string) {
	task := e.task.Header.Protocol
	ours, theirs = task, answer
	switch {
	case isSameProtocol(task, answer):
		return task, answer, ""
	case lacksDefaults(task) && hasOldDefaults(answer):
		ours = withOldDefaults(task)
		note = noteOldAnswer
	case hasOldDefaults(task) && lacksDefaults(answer) && source == FromFile:
		// Release 0.12 may have written the file, so it keeps the grade that it had there.
		theirs = withOldDefaults(answer)
		note = noteOldTask
	case hasOldDefaults(task) && lacksDefaults(answer) && e.source == FromLink:
		// The answer has run with the newest defaults, and the teacher did not choose the old ones.
		ours = withoutDefaults(task)
		note = noteNewAnswer
	}

	// Any other difference is a change of the settings.
	if !isSameProtocol(ours, theirs) {
		return task, answer, ""
	}
	return ours, theirs, note
}

// withProtocol returns a copy of the exercise that runs p.
func (e *Exercise) withProtocol(p scenario.Protocol) *Exercise {
	task := *e.task
	task.Header.Protocol = p
	other := *e
	other.task = &task
	other.openingErr = other.runOpening()
	return &other
}

// worksWithOldDefaults reports whether an answer of release 0.12 could be checked.
func (e *Exercise) worksWithOldDefaults() bool {
	p := e.task.Header.Protocol
	return lacksDefaults(p) && e.withProtocol(withOldDefaults(p)).openingErr == nil
}

func isSameProtocol(a, b scenario.Protocol) bool {
	return slices.Equal(protocolWithDefaults(&a), protocolWithDefaults(&b))
}

func lacksDefaults(p scenario.Protocol) bool { return len(p.Get(defaultsOption)) == 0 }

func hasOldDefaults(p scenario.Protocol) bool {
	return slices.Contains(p.Get(defaultsOption), oldDefaults)
}

func withOldDefaults(p scenario.Protocol) scenario.Protocol {
	option := scenario.Option{Key: defaultsOption, Values: []string{oldDefaults}}
	p.Options = append(slices.Clone(p.Options), option)
	return p
}

func withoutDefaults(p scenario.Protocol) scenario.Protocol {
	isDefaults := func(o scenario.Option) bool { return o.Key == defaultsOption }
	p.Options = slices.DeleteFunc(slices.Clone(p.Options), isDefaults)
	return p
}
