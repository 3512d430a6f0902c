// Package lab implements the commands that need no cluster: running, formatting and searching
// scenarios, listing the library, fuzzing, and replaying recordings.
package lab
