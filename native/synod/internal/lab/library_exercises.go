package lab

import (
	"fmt"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/playground"
)

func exerciseID(index int) string { return fmt.Sprint("exercise-", index+1) }

// findExercise returns the exercise of the teacher's guide with the given ID.
func findExercise(id string) (scenarioInput, bool) {
	for i, text := range playground.Exercises() {
		if strings.EqualFold(id, exerciseID(i)) {
			return scenarioInput{name: exerciseID(i) + ".synod", text: text}, true
		}
	}
	return scenarioInput{}, false
}

// exerciseEntries returns the exercises as entries of the library, with ranks from firstRank on.
func exerciseEntries(firstRank int) ([]EntryJSON, error) {
	var entries []EntryJSON
	for i, text := range playground.Exercises() {
		f, err := scenario.Parse(exerciseID(i), text, scenario.Known())
		if err != nil {
			return nil, err
		}
		s, err := f.Expand(0, 0)
		if err != nil {
			return nil, err
		}
		entries = append(entries, EntryJSON{
			ID:       exerciseID(i),
			Title:    s.Header.Title,
			About:    s.Header.About,
			Topic:    "Exercises",
			Rank:     firstRank + i,
			Document: "guide",
			Source:   "The teacher's guide",
			Protocol: s.Header.Protocol.Name,
			Checks:   []string{},
			Breaks:   []string{},
			Previous: []string{},
			Next:     []string{},
			Cites:    []string{},
			Link:     link.Link{Text: scenario.Format(f)}.String(),
			Text:     text,
		})
	}
	return entries, nil
}
