package serve

// openFileLimit returns maxOpenFiles, because Windows has no relevant limit on open files.
func openFileLimit() int { return maxOpenFiles }

// takesSpaceFrom reports false, because a node does not measure its free space on Windows.
func takesSpaceFrom(_, _ string) bool { return false }
