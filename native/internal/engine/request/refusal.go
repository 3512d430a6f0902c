package request

import (
	"strings"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// Temporary returns ErrNoLeader or ErrBusy if the same change may succeed later, and nil if it
// cannot. Leaders of all versions send only the text of a refusal, so these phrases must not
// change.
func (e *ChangeError) Temporary() error {
	for _, phrase := range [...]string{
		"no leader is known",
		"is not bootstrapped yet",
		"does not lead any more",
	} {
		if strings.HasSuffix(e.Why, phrase) {
			return base.ErrNoLeader
		}
	}
	for _, phrase := range [...]string{
		"not done within", "did not become the leader",
		"too many changes are pending", "another change came first", "has not taken effect yet",
	} {
		if strings.Contains(e.Why, phrase) {
			return base.ErrBusy
		}
	}
	return nil
}
