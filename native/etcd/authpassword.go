package etcd

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"runtime"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"

	"github.com/synodlab/synod/core/kv"
)

const (
	// passwordProofLifetime is how long after its last login a connection can repeat the login
	// without bcrypt.
	passwordProofLifetime = 5 * time.Minute
	// maxPasswordProofs limits the memory of the proofs. Further connections always need bcrypt.
	maxPasswordProofs = 1 << 14
)

// passwordChecker checks passwords, and shares the processors that bcrypt may use among clients.
//
// etcd's Go client logs in before every stream, so a connection that has passed bcrypt may repeat
// the same password without it. That does not help anyone to guess: other connections gain nothing,
// and a wrong password discards the proof and goes through bcrypt.
type passwordChecker struct {
	hashing *turnQueue
	secret  string // the key of the proofs' digests

	mu     sync.Mutex
	proofs map[passwordProofKey]passwordProof
}

type passwordProofKey struct {
	connection connectionID
	user       string
}

// passwordProof records that a connection has sent a user's password.
type passwordProof struct {
	digest []byte // covers the stored hash too, so that a change of password voids the proof
	expiry *time.Timer
}

func newPasswordChecker() *passwordChecker {
	// Anyone may attempt to log in, so hashing may use only half of the processors.
	return &passwordChecker{
		hashing: newTurnQueue(max(1, runtime.GOMAXPROCS(0)/2)),
		secret:  rand.Text(),
		proofs:  map[passwordProofKey]passwordProof{},
	}
}

// check returns nil if password is the password of u, and otherwise a gRPC error.
func (c *passwordChecker) check(ctx context.Context, u *kv.User, password string) error {
	key := passwordProofKey{connectionOf(ctx), u.Name}
	mac := hmac.New(sha256.New, []byte(c.secret))
	mac.Write(u.Password)
	mac.Write([]byte(password))
	digest := mac.Sum(nil)
	if c.isProven(key, digest) {
		return nil
	}
	if err := c.hashing.enter(ctx, u.Name); err != nil {
		return err
	}
	defer c.hashing.leave()
	if c.isProven(key, digest) { // by a login that was ahead in the queue
		return nil
	}
	if bcrypt.CompareHashAndPassword(u.Password, []byte(password)) != nil {
		return rpctypes.ErrGRPCAuthFailed
	}
	c.remember(key, digest)
	return nil
}

func (c *passwordChecker) isProven(key passwordProofKey, digest []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, known := c.proofs[key]
	if !known {
		return false
	}
	if !hmac.Equal(p.digest, digest) {
		// Clients behind a proxy share a connection. One of them could otherwise test guesses
		// quickly, by giving up whenever the answer does not come at once.
		p.expiry.Stop()
		delete(c.proofs, key)
		return false
	}
	p.expiry.Reset(passwordProofLifetime)
	return true
}

func (c *passwordChecker) remember(key passwordProofKey, digest []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.proofs[key]; known || key.connection == (connectionID{}) ||
		len(c.proofs) >= maxPasswordProofs {
		return
	}
	c.proofs[key] = passwordProof{
		digest,
		time.AfterFunc(passwordProofLifetime, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.proofs, key)
		}),
	}
}
