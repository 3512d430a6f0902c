package serve

// openFileLimit returns maxFiles, because Windows has no relevant limit on open files.
func openFileLimit() int { return maxFiles }
