package serve

// openFiles is how many files this process may have open: more than matters here.
func openFiles() int { return maxFiles }
