package job

import (
	"errors"
	"time"
)

// A Deadline says when a job has to end, unless it is extended in time.
type Deadline struct {
	Terminate time.Time // all processes get SIGTERM, and no later deadline counts
	Kill      time.Time // all processes are killed
}

// ErrDeadline is the result of a job that was stopped because its deadline had passed.
var ErrDeadline = errors.New("the command's deadline has passed")
