package etcd

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// LocalLogin is a gRPC metadata key. If it has any value, Authenticate issues a token that is
	// valid only at this server. That needs no leader, so an operator can still inspect a cluster
	// that is in trouble.
	LocalLogin = "synod-local-login"
	// MaxBcryptCost is the highest allowed cost of a password hash. A login takes seconds at this
	// cost, and would take days at bcrypt's maximum.
	MaxBcryptCost = 16
)

// errNoPassword has the same text as etcd's error, to which etcd assigns no specific gRPC code.
var errNoPassword = status.Error(codes.Unknown,
	"auth: authentication failed, password was given for no password user")

// Logins is an option for NewServer and NewFrontend that configures authentication. Zero fields use
// etcd's defaults.
type Logins struct {
	grpc.EmptyServerOption
	// TokenTTL is how long a token stays valid after its last use, 5 minutes by default. A token
	// may last up to a quarter longer.
	TokenTTL time.Duration
	// BcryptCost is the hash cost for new passwords, from 4 to MaxBcryptCost and 10 by default.
	// Each increment doubles the time of a login.
	BcryptCost int
	// OpenLists lets anybody list the members and the alarms, as etcd did up to 3.6.8.
	OpenLists bool
}

// loginManager holds one server's settings and state for passwords and tokens. The tokens
// themselves are in the store, with expiry times in Unix milliseconds, so every node knows them,
// even after a restart.
type loginManager struct {
	tokenTTL               time.Duration
	bcryptCost             int
	publicMembersAndAlarms bool
	now                    func() time.Time
	passwords              *passwordChecker
	tokenCommands          *turnQueue
	failures               failedLogins
	issued                 issuedTokens
	renewingTokens         sync.Map // IDs of the tokens that are being renewed
	localTokens            sync.Map // maps a token ID to its *kv.Token, for LocalLogin
}

func newServiceBase(node Node, o Logins) serviceBase {
	e := serviceBase{node: newServedNode(node)}
	e.logins = &loginManager{
		tokenTTL:               cmp.Or(o.TokenTTL, 5*time.Minute),
		now:                    time.Now,
		publicMembersAndAlarms: o.OpenLists,
		bcryptCost:             min(cmp.Or(o.BcryptCost, bcrypt.DefaultCost), MaxBcryptCost),
		passwords:              newPasswordChecker(),
		tokenCommands:          newTurnQueue(maxTokenCommands),
	}
	e.responses = newResponseLimits(e.node, e.reportRefusal)
	return e
}

// Authenticate checks a password and issues a token. Only the token's hash enters the replicated
// log; the password and the token itself do not.
func (s *authServer) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (
	*pb.AuthenticateResponse, error) {
	local := metadataLookupFunc(ctx)(LocalLogin) != ""
	if local {
		s.bestEffortReadBarrier(ctx)
	} else if err := s.readBarrier(ctx); err != nil {
		return nil, err
	}

	a := s.node.Auth()
	u := a.User(r.Name)
	switch {
	case !a.Enabled():
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	case u == nil:
		s.logins.failures.record(s.actor(ctx), nil)
		return nil, rpctypes.ErrGRPCAuthFailed
	case u.NoPassword:
		s.logins.failures.record(s.actor(ctx), u)
		return nil, errNoPassword
	}

	if err := s.logins.passwords.check(ctx, u, r.Password); err != nil {
		if errors.Is(err, rpctypes.ErrGRPCAuthFailed) {
			s.logins.failures.record(s.actor(ctx), u)
		}
		return nil, err
	}

	token, err := s.issueToken(ctx, u, local)
	if errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) { // the password was changed meanwhile
		err = rpctypes.ErrGRPCAuthFailed
	}
	return &pb.AuthenticateResponse{Header: s.currentHeader(), Token: token}, err
}

// passwordHash returns the bcrypt hash to store for a password. If the client sent a precomputed
// hash instead, passwordHash validates and returns that.
func (b serviceBase) passwordHash(password, hashed string) ([]byte, error) {
	if password != "" || hashed == "" {
		return bcrypt.GenerateFromPassword([]byte(password), b.logins.bcryptCost)
	}
	hash, err := base64.StdEncoding.DecodeString(hashed)
	if cost, noHash := bcrypt.Cost(hash); err != nil || noHash != nil || cost > MaxBcryptCost {
		return nil, status.Errorf(codes.InvalidArgument,
			"synod: hashedPassword must be a base64-encoded bcrypt hash with a cost of at most %d",
			MaxBcryptCost)
	}
	return hash, nil
}
