package main

import (
	"bytes"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyAbsolutePathsAreShortened(t *testing.T) {
	const sample, function = "\x12\x04/a/b", "\x32\x05a/b.F"
	got, err := withoutDirectories([]byte(sample + "\x32\x08/tmp/a/b" + function))
	require.NoError(t, err)
	require.Equal(t, sample+"\x32\x01b"+function, string(got))
	_, err = withoutDirectories([]byte(function[:4]))
	require.Error(t, err)
}

func TestCommittedProfilesHaveNoAbsolutePaths(t *testing.T) {
	found := 0
	err := filepath.WalkDir("../../native", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".pgo" {
			return err
		}
		found++
		profile, err := readProfile(name)
		require.NoError(t, err)
		short, err := withoutDirectories(profile)
		assert.True(t, bytes.Equal(profile, short), "pass %s to `go run ./.ci/profiles`", name)
		return err
	})
	require.NoError(t, err)
	require.NotZero(t, found)
}
