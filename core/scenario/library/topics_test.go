package library

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryScenarioHasExactlyOneTopic(t *testing.T) {
	const file = "core/scenario/library/topics.go"
	listed := map[string]int{}
	for _, topic := range teachingTopics {
		for id := range strings.FieldsSeq(topic.ids) {
			listed[id]++
		}
	}

	for _, e := range All() {
		if n := listed[e.ID]; n != 1 {
			t.Errorf("%s must list %s under one topic, but lists it %d times", file, e.ID, n)
		}
		delete(listed, e.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(listed)) {
		t.Errorf("%s lists %s, which has no scenario file", file, id)
	}
}

func TestScenarioAfterTheLastSectionNeedsNoSectionOfItsOwn(t *testing.T) {
	source, heading := sectionOfScenario("X-99")
	require.Equal(t, "Ideas shared by all five documents", source)
	require.Equal(t, laterSection, heading)
}
