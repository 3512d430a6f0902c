package library

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryScenarioHasExactlyOneTopic(t *testing.T) {
	var listed, all []string
	for _, topic := range teachingTopics {
		listed = append(listed, strings.Fields(topic.ids)...)
	}
	for _, e := range All() {
		all = append(all, e.ID)
	}
	require.ElementsMatch(t, all, listed)
}
