package etcd

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"runtime"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

const (
	// LocalLogin is a key of metadata. With any value under it, Authenticate gives a token that
	// only this server knows, and needs no leader: a cluster in trouble can still be looked at.
	LocalLogin = "synod-local-login"
	// MaxBcryptCost bounds the cost of a password's hash. A login takes seconds at this
	// one, and days at bcrypt's highest.
	MaxBcryptCost = 16
)

// errNoPassword is etcd's, which has no code of gRPC for it.
var errNoPassword = status.Error(codes.Unknown,
	"auth: authentication failed, password was given for no password user")

// Logins is an option for NewServer and NewFrontend. A field that is 0 has etcd's default.
type Logins struct {
	grpc.EmptyServerOption
	// TokenTTL is how long a token lasts after its last use, 5 minutes; it may be a quarter more.
	TokenTTL time.Duration
	// BcryptCost is that of new passwords, 10: from 4 to MaxBcryptCost. One more doubles the time.
	BcryptCost int
	// OpenLists lets anybody list the members and the alarms, as etcd did up to 3.6.8.
	OpenLists bool
}

// logins is what one server keeps for passwords and tokens. Tokens themselves are in the store,
// with their ends in milliseconds since 1970: each node knows them, also after a restart.
type logins struct {
	node      Authority
	ttl       time.Duration
	cost      int
	openLists bool
	now       func() time.Time
	hashing   chan struct{} // holds one for each hash that is being computed
	renewing  sync.Map      // the ids of the tokens that are being renewed
	local     sync.Map      // id to *kv.Token, for LocalLogin
}

func newEndpoint(node Node, o Logins) endpoint {
	e := endpoint{node: node}
	if a, ok := node.(Authority); ok {
		// Anybody may try to log in. Half of the processors are left for all else.
		e.logins = &logins{node: a, ttl: cmp.Or(o.TokenTTL, 5*time.Minute), now: time.Now,
			openLists: o.OpenLists,
			cost:      min(cmp.Or(o.BcryptCost, bcrypt.DefaultCost), MaxBcryptCost),
			hashing:   make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))}
	}
	return e
}

func tokenID(token string) string {
	sum := sha256.Sum256([]byte(token))
	return string(sum[:])
}

// useToken returns whose token it is, nobody if it is unknown or has expired, and has it last.
func (e endpoint) useToken(a *kv.Auth, token string) kv.Caller {
	l, id := e.logins, tokenID(token)
	t, now := a.Token(id), l.now().UnixMilli()
	local := t == nil
	if local {
		found, _ := l.local.Load(id)
		t, _ = found.(*kv.Token)
	}
	if t == nil || t.Expires < now {
		return nobody
	}
	c := kv.Caller{User: t.User, Epoch: t.Epoch}
	if t.Expires < now+l.ttl.Milliseconds() && a.Knows(c) == kv.OK {
		if _, busy := l.renewing.LoadOrStore(t.ID, nil); !busy {
			go e.renewToken(t, local)
		}
	}
	return c
}

func (e endpoint) renewToken(t *kv.Token, local bool) {
	defer e.logins.renewing.Delete(t.ID)
	_ = e.keepToken(context.Background(), kv.RenewToken, *t, local) // the next use tries again
}

// keepToken gives a token its term and a quarter, so that a busy client costs four commands a term.
func (e endpoint) keepToken(ctx context.Context, action kv.AuthAction, t kv.Token,
	local bool) error {
	l := e.logins
	now := l.now().UnixMilli()
	t.Expires = now + l.ttl.Milliseconds()*5/4
	if !local {
		_, err := e.run(ctx, &kv.Request{Op: kv.OpAuth, Caller: trusted,
			Auth: &kv.AuthChange{Action: action, Token: t, Now: now}}, false)
		return err
	}
	for id, old := range l.local.Range {
		if old.(*kv.Token).Expires < now {
			l.local.Delete(id)
		}
	}
	l.local.Store(t.ID, &t)
	return nil
}

// Authenticate gives a token for a password. Neither of them leaves this process.
func (s *authServer) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (
	*pb.AuthenticateResponse, error) {
	local := headersOf(ctx)(LocalLogin) != ""
	if local {
		s.catchUp(ctx)
	} else if err := s.confirm(ctx); err != nil {
		return nil, err
	}
	a := s.auth()
	u := a.User(r.Name)
	switch {
	case !a.Enabled():
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	case u == nil:
		return nil, rpctypes.ErrGRPCAuthFailed
	case u.NoPassword:
		return nil, errNoPassword
	}
	if err := s.logins.checkPassword(ctx, u, r.Password); err != nil {
		return nil, err
	}
	token := rand.Text()
	t := kv.Token{ID: tokenID(token), User: u.Name, Epoch: u.Epoch}
	err := s.keepToken(ctx, kv.AddToken, t, local)
	if errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) { // the password was changed meanwhile
		err = rpctypes.ErrGRPCAuthFailed
	}
	return &pb.AuthenticateResponse{Header: s.headerNow(), Token: token}, err
}

func (l *logins) checkPassword(ctx context.Context, u *kv.User, password string) error {
	select {
	case l.hashing <- struct{}{}:
		defer func() { <-l.hashing }()
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
	if bcrypt.CompareHashAndPassword(u.Password, []byte(password)) != nil {
		return rpctypes.ErrGRPCAuthFailed
	}
	return nil
}

// hashOf returns the hash to keep of a password, or the one that a client brings in its place.
func (e endpoint) hashOf(password, hashed string) ([]byte, error) {
	if e.logins == nil {
		return nil, errNoAuthority
	}
	if password != "" || hashed == "" {
		return bcrypt.GenerateFromPassword([]byte(password), e.logins.cost)
	}
	hash, err := base64.StdEncoding.DecodeString(hashed)
	if cost, noHash := bcrypt.Cost(hash); err != nil || noHash != nil || cost > MaxBcryptCost {
		return nil, status.Errorf(codes.InvalidArgument, "synod: hashedPassword: a hash of bcrypt "+
			"in base64 is expected, with a cost of at most %d", MaxBcryptCost)
	}
	return hash, nil
}
