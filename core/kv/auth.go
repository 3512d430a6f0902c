package kv

import (
	"bytes"
	"slices"
	"strings"
)

// Root is the name of the role that has every permission. It is also the name of the user who must
// have that role while authentication is enabled.
const Root = "root"

// Auth holds the users, roles and tokens of a store. It is immutable: each change creates a new
// Auth. Any goroutine may therefore read it, and callers must not modify the values it returns. A
// nil *Auth is valid, and represents a store that has never had users or roles.
type Auth struct {
	accounts Accounts
	tokens   []*Token // ascending by ID

	accountsDigest, tokensDigest uint64 // for Store.Hash
}

// Accounts is the part of an Auth that a backup holds: everything except the tokens.
type Accounts struct {
	Enabled  bool    // whether callers' permissions are checked
	Revision uint64  // counts the changes as etcd does, from 1
	Users    []*User // ascending by name
	Roles    []*Role // ascending by name
}

// User is an account that can issue commands.
type User struct {
	Name       string
	Password   []byte   // password hash, opaque to the store
	NoPassword bool     // the user can authenticate only with a certificate
	Roles      []string // ascending
	// Epoch is the value of Accounts.Revision when the password was set. Credentials from any other
	// epoch are invalid, including those of an earlier, deleted user of the same name.
	Epoch uint64
}

// Has reports whether u was granted role. It returns false if u is nil.
func (u *User) Has(role string) bool { return u != nil && slices.Contains(u.Roles, role) }

// Role is a named set of permissions.
type Role struct {
	Name        string
	Permissions []Permission // ascending by key

	permittedRanges [2][]keyRange // Permissions merged, indexed by MayRead and MayWrite
}

// Access is the kind of access that a permission grants. The values match etcd's protocol.
type Access uint8

// The kinds of access.
const (
	MayRead Access = iota
	MayWrite
	MayReadWrite
)

// Permission allows access to Key, or to [Key, End) with End as in Range.
type Permission struct {
	Access   Access
	Key, End []byte
}

// Token records that a client has authenticated with a user's password.
type Token struct {
	ID      string // hash of the client's token, so that the log does not reveal the token
	User    string
	Epoch   uint64 // User.Epoch of the password that the client used
	Expires int64  // expiry time, in the same unit as AuthChange.Now
}

// Auth returns the current users, roles and tokens.
func (s *Store) Auth() *Auth { return s.auth }

// Enabled reports whether authentication is enabled.
func (a *Auth) Enabled() bool { return a != nil && a.accounts.Enabled }

// Accounts returns all users and roles.
func (a *Auth) Accounts() Accounts {
	if a == nil {
		return Accounts{Revision: 1}
	}
	return a.accounts
}

// User returns the user of that name, nil if there is none.
func (a *Auth) User(name string) *User { return authEntryByName(a.Accounts().Users, name) }

// Role returns the role of that name, nil if there is none.
func (a *Auth) Role(name string) *Role { return authEntryByName(a.Accounts().Roles, name) }

// Token returns the token with the given id, or nil if there is none. The caller must check whether
// the token has expired and whether its user's password has changed since.
func (a *Auth) Token(id string) *Token {
	if a == nil {
		return nil
	}
	return authEntryByName(a.tokens, id)
}

// Accounts copies users and roles into the store and raises the feature level as they require. Call
// it after the last Change. Users and roles must be sorted by name. It returns Malformed if the
// accounts are invalid, and TooLarge if they exceed MaxAccountsBytes.
func (b *Builder) Accounts(all Accounts) Code {
	if len(all.Users)+len(all.Roles) == 0 && !all.Enabled {
		return OK // there is nothing that needs a higher feature level
	}
	c := decoder{data: appendAuth(nil, &Auth{accounts: all})}
	if len(c.data) > MaxAccountsBytes+1 { // +1 for the length of the empty token list
		return TooLarge
	}
	a := c.auth()
	if c.finish() != nil {
		return Malformed
	}
	b.store.auth = a
	b.store.raiseFeatureLevel(authFeatureLevel)
	return OK
}

// userRoleOrToken is an element of one of the sorted lists in an Auth. The lists are read by every
// command but rarely change, so each change simply copies the list.
type userRoleOrToken interface{ name() string }

func (u *User) name() string  { return u.Name }
func (r *Role) name() string  { return r.Name }
func (t *Token) name() string { return t.ID }

func authEntryIndex[T userRoleOrToken](list []T, name string) (int, bool) {
	return slices.BinarySearchFunc(list, name, func(e T, name string) int {
		return strings.Compare(e.name(), name)
	})
}

func authEntryByName[T userRoleOrToken](list []T, name string) (found T) {
	if i, ok := authEntryIndex(list, name); ok {
		return list[i]
	}
	return found
}

// withAuthEntryReplaced returns a copy of list in which the element called name is set to e, or
// removed if e is omitted.
func withAuthEntryReplaced[T userRoleOrToken](list []T, name string, e ...T) []T {
	i, found := authEntryIndex(list, name)
	rest := list[i:]
	if found {
		rest = rest[1:]
	}
	return slices.Concat(list[:i], e, rest)
}

// keyRange is the key range [from, to). If to is nil, the range has no upper bound.
type keyRange struct{ from, to []byte }

// newRole returns a role with the given permissions, and takes ownership of the slice. It merges
// overlapping and adjacent key ranges for faster lookups.
func newRole(name string, permissions []Permission) *Role {
	slices.SortStableFunc(permissions, func(a, b Permission) int {
		return bytes.Compare(a.Key, b.Key)
	})
	r := &Role{Name: name, Permissions: permissions}
	for _, p := range permissions {
		next := keyRange{p.Key, p.End}
		switch {
		case len(p.End) == 0:
			next.to = append(slices.Clip(p.Key), 0)
		case isUnboundedRangeEnd(p.End):
			next.to = nil
		case bytes.Compare(p.Key, p.End) >= 0: // old versions of etcd accepted empty ranges
			continue
		}
		for access := range MayReadWrite {
			if p.Access == access || p.Access == MayReadWrite {
				r.permittedRanges[access] = mergeRange(r.permittedRanges[access], next)
			}
		}
	}
	return r
}

// mergeRange adds the key range next to the sorted list all. It merges next into the last range if
// the two overlap or are adjacent. next must not start before any range in the list.
func mergeRange(all []keyRange, next keyRange) []keyRange {
	if len(all) == 0 || !all[len(all)-1].endsAtOrAfter(next.from) {
		return append(all, next)
	}
	if last := &all[len(all)-1]; next.to == nil || !last.endsAtOrAfter(next.to) {
		last.to = next.to
	}
	return all
}

// endsAtOrAfter reports whether r ends at key or later.
func (r *keyRange) endsAtOrAfter(key []byte) bool {
	return r.to == nil || bytes.Compare(r.to, key) >= 0
}

// rangeContaining returns the key range that contains key and to which r has the given access, or
// nil if there is none. r may be nil.
func (r *Role) rangeContaining(access Access, key []byte) *keyRange {
	if r == nil {
		return nil
	}
	all := r.permittedRanges[access]
	i, found := slices.BinarySearchFunc(all, key, func(s keyRange, key []byte) int {
		return bytes.Compare(s.from, key)
	})
	if !found {
		i--
	}
	if i < 0 || (all[i].to != nil && bytes.Compare(key, all[i].to) >= 0) {
		return nil
	}
	return &all[i]
}
