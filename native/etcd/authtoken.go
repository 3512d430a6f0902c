package etcd

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"sync"

	"github.com/synodlab/synod/core/kv"
)

const (
	// maxTokenCommands limits the commands that add or renew tokens that a server has in flight.
	// They are urgent, so they bypass the node's fair queue and would delay lease renewals.
	maxTokenCommands = 32
	// maxNewTokensPerUser is how many tokens a server issues to one user in one TTL, before further
	// logins share the latest one. A flood of logins would otherwise fill the store's table of
	// tokens, which evicts those of other clients and slows down every token command.
	maxNewTokensPerUser = 256
)

// issuedTokens counts the tokens that a server has issued in the current period of one TTL.
type issuedTokens struct {
	mu        sync.Mutex
	periodEnd int64 // in Unix milliseconds
	byOwner   map[tokenOwner]tokenCount
}

type tokenOwner struct {
	kv.Caller
	local bool // see LocalLogin
}

type tokenCount struct {
	count  int
	latest string
}

// add counts a new token.
func (t *issuedTokens) add(owner tokenOwner, token string, now, ttl int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now >= t.periodEnd {
		t.periodEnd = now + ttl
		t.byOwner = map[tokenOwner]tokenCount{}
	}
	t.byOwner[owner] = tokenCount{t.byOwner[owner].count + 1, token}
}

func (t *issuedTokens) to(owner tokenOwner) tokenCount {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byOwner[owner]
}

func tokenID(token string) string {
	sum := sha256.Sum256([]byte(token))
	return string(sum[:])
}

// findToken returns a token that may have expired, or nil. local is true unless it is in the store.
func (l *loginManager) findToken(a *kv.Auth, token string) (t *kv.Token, local bool) {
	id := tokenID(token)
	t = a.Token(id)
	if t != nil {
		return t, false
	}
	found, _ := l.localTokens.Load(id)
	t, _ = found.(*kv.Token)
	return t, true
}

// issueToken returns a token for a user whose password has been checked.
func (b serviceBase) issueToken(ctx context.Context, u *kv.User, local bool) (string, error) {
	l := b.logins
	owner := tokenOwner{kv.Caller{User: u.Name, Epoch: u.Epoch}, local}

	// A local login needs no command, and must work while commands are stuck without a leader.
	if !local {
		if err := l.tokenCommands.enter(ctx, u.Name); err != nil {
			return "", err
		}
		defer l.tokenCommands.leave()
	}

	now := l.now().UnixMilli()
	ttl := l.tokenTTL.Milliseconds()
	if issued := l.issued.to(owner); issued.count >= maxNewTokensPerUser {
		// The client may count on a full TTL.
		if t, _ := l.findToken(b.node.Auth(), issued.latest); t != nil && t.Expires >= now+ttl {
			return issued.latest, nil
		}
	}

	token := rand.Text()
	// The command stays in flight even if the client gives up, so it must keep its turn.
	err := b.storeToken(context.WithoutCancel(ctx), kv.AddToken,
		kv.Token{ID: tokenID(token), User: u.Name, Epoch: u.Epoch}, local)
	if err != nil {
		return "", err
	}

	l.issued.add(owner, token, now, ttl)
	return token, nil
}

// resolveToken returns the token's owner, or anonymousCaller if the token is unknown or has
// expired. It renews the token in the background if less than a full TTL remains.
func (b serviceBase) resolveToken(a *kv.Auth, token string) kv.Caller {
	l := b.logins
	t, local := l.findToken(a, token)
	now := l.now().UnixMilli()
	if t == nil || t.Expires < now {
		return anonymousCaller
	}
	c := kv.Caller{User: t.User, Epoch: t.Epoch}
	if t.Expires < now+l.tokenTTL.Milliseconds() && a.Knows(c) == kv.OK {
		if _, busy := l.renewingTokens.LoadOrStore(t.ID, nil); !busy {
			go b.renewToken(t, local)
		}
	}
	return c
}

func (b serviceBase) renewToken(t *kv.Token, local bool) {
	l := b.logins
	ctx := context.Background()
	defer l.renewingTokens.Delete(t.ID)
	if !local {
		_ = l.tokenCommands.enter(ctx, t.User) // cannot fail, because ctx never ends
		defer l.tokenCommands.leave()
	}
	_ = b.storeToken(ctx, kv.RenewToken, *t, local) // the next use tries again
}

// storeToken stores a token with an expiry of 1.25 times the TTL from now. The extra quarter means
// that a busy client causes only four renewal commands per TTL.
func (b serviceBase) storeToken(ctx context.Context, action kv.AuthAction, t kv.Token,
	local bool) error {
	l := b.logins
	now := l.now().UnixMilli()
	t.Expires = now + l.tokenTTL.Milliseconds()*5/4
	if !local {
		_, err := b.executeRequest(ctx, &kv.Request{
			Op:     kv.OpAuth,
			Caller: trustedCaller,
			Auth:   &kv.AuthChange{Action: action, Token: t, Now: now},
		}, false)
		return err
	}
	for id, old := range l.localTokens.Range {
		if old.(*kv.Token).Expires < now {
			l.localTokens.Delete(id)
		}
	}
	l.localTokens.Store(t.ID, &t)
	return nil
}
