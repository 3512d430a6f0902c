package snapshot

import "time"

const (
	// RetryPause is the pause after the first failure to fetch or export a snapshot.
	RetryPause    = time.Second
	maxRetryPause = time.Minute
)

// NextRetryPause returns the pause after a failed attempt that took the given time. It doubles with
// each failure, so that large snapshots do not keep the disk and the network busy in vain. Quick
// failures cost little, so they are retried every two seconds, and a fault's end is noticed soon.
func NextRetryPause(previous, took time.Duration) time.Duration {
	return min(max(2*previous, RetryPause), max(2*took, 2*RetryPause), maxRetryPause)
}
