package app

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSynonymsBelongToCommandsThatExist(t *testing.T) {
	root := Command()
	for path := range synonyms {
		c, _, err := root.Find(strings.Fields(path)[1:])
		require.NoError(t, err)
		require.Equal(t, path, c.CommandPath())
	}
}
