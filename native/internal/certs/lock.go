package certs

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/synodlab/synod/native/internal/safefile"
)

const (
	updateLockName = ".synod-ca.lock"
	// creationLockName is a separate lock, because the creation of a CA includes an update.
	creationLockName = ".synod-new-ca.lock"
)

// lock makes renewals and revocations take turns. Simultaneous ones could lose a revocation.
func (a *Authority) lock() (unlock func(), err error) {
	const patience, pause = 10 * time.Second, 10 * time.Millisecond
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(pause) {
		unlock, err = safefile.TryLock(filepath.Join(a.dir, updateLockName))
		if !errors.Is(err, safefile.ErrLocked) {
			return unlock, err
		}
	}
	return nil, fmt.Errorf("another `synod cert` is using the CA in %s; try again once it has ended",
		a.dir)
}
