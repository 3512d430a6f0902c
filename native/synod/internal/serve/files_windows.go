package serve

// openFileLimit returns maxOpenFiles, because Windows has no relevant limit on open files.
func openFileLimit() int { return maxOpenFiles }
