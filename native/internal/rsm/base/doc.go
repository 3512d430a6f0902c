// Package base holds what all parts of a replicated state machine share: the configuration, the
// errors, the interfaces to the state machine and to the environment, and the jobs by which the
// loop avoids waiting. Package engine explains how the parts fit together.
package base
