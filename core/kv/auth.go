package kv

import (
	"bytes"
	"slices"
	"strings"
)

// Root is the name of the role that may do everything, and of the user who must have it while
// authentication is enabled.
const Root = "root"

// Auth is the users, roles and tokens of a store. It never changes, a newer one takes its place: so
// any goroutine may read it, and nothing that it returns may be written. nil is that of a store
// that never had any.
type Auth struct {
	accounts Accounts
	tokens   []*Token // ascending by ID

	accountsDigest, tokensSum uint64 // for Store.Hash
}

// Accounts are what a backup holds of an Auth: all but the tokens.
type Accounts struct {
	Enabled  bool    // commands are judged by who asks
	Revision uint64  // counts the changes as etcd does, from 1
	Users    []*User // ascending by name
	Roles    []*Role // ascending by name
}

// User is somebody who may ask.
type User struct {
	Name       string
	Password   []byte   // its hash, which only the driver understands
	NoPassword bool     // a certificate is the only way to be this user
	Roles      []string // ascending
	// Epoch is the revision of the accounts at which the password was set. What was proved with the
	// password of another epoch counts for nothing, also if a user of that name was deleted since.
	Epoch uint64
}

// Has reports whether a user, who may be nil, was granted a role.
func (u *User) Has(role string) bool { return u != nil && slices.Contains(u.Roles, role) }

// Role is a name for permissions.
type Role struct {
	Name        string
	Permissions []Permission // ascending by key

	spans [2][]span // what they come to, for MayRead and MayWrite
}

// Access is what a permission allows. Its numbers are those of etcd's protocol.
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

// Token says that somebody has shown a user's password.
type Token struct {
	ID      string // a hash of what the client holds: who reads the log cannot ask with it
	User    string
	Epoch   uint64 // of the password
	Expires int64  // by the drivers' clocks, in their unit: the store only compares
}

// Auth returns the users, roles and tokens as they are now.
func (s *Store) Auth() *Auth { return s.auth }

// Enabled reports whether commands are judged by who asks.
func (a *Auth) Enabled() bool { return a != nil && a.accounts.Enabled }

// Accounts returns all users and roles.
func (a *Auth) Accounts() Accounts {
	if a == nil {
		return Accounts{Revision: 1}
	}
	return a.accounts
}

// User returns the user of that name, nil if there is none.
func (a *Auth) User(name string) *User { return find(a.Accounts().Users, name) }

// Role returns the role of that name, nil if there is none.
func (a *Auth) Role(name string) *Role { return find(a.Accounts().Roles, name) }

// Token returns the token of that id, nil if there is none. It may have expired, and its password
// may have been changed.
func (a *Auth) Token(id string) *Token {
	if a == nil {
		return nil
	}
	return find(a.tokens, id)
}

// Accounts gives the store users and roles, and the feature level that they need, after its last
// change. It copies them, but wants users and roles in order. The code is Malformed for what no
// store has, TooLarge beyond MaxAccountsBytes.
func (b *Builder) Accounts(all Accounts) Code {
	if len(all.Users)+len(all.Roles) == 0 && !all.Enabled {
		return OK // older programs can use this store
	}
	c := cursor{data: appendAuth(nil, &Auth{accounts: all})}
	if len(c.data) > MaxAccountsBytes+1 { // one byte says that there are no tokens
		return TooLarge
	}
	a := c.auth()
	if c.end() != nil {
		return Malformed
	}
	b.s.auth = a
	b.s.raiseLevel(authLevel)
	return OK
}

// named is an element of the sorted lists of an Auth. They are read with each command and change
// rarely, so each change copies a list.
type named interface{ name() string }

func (u *User) name() string  { return u.Name }
func (r *Role) name() string  { return r.Name }
func (t *Token) name() string { return t.ID }

func search[T named](list []T, name string) (int, bool) {
	return slices.BinarySearchFunc(list, name, func(e T, name string) int {
		return strings.Compare(e.name(), name)
	})
}

func find[T named](list []T, name string) (found T) {
	if i, ok := search(list, name); ok {
		return list[i]
	}
	return found
}

// splice returns a copy of list with nothing or one element in the place of a name.
func splice[T named](list []T, name string, e ...T) []T {
	i, found := search(list, name)
	rest := list[i:]
	if found {
		rest = rest[1:]
	}
	return slices.Concat(list[:i], e, rest)
}

// span is the keys of [from, to); without an end if to is nil.
type span struct{ from, to []byte }

// newRole returns a role that keeps permissions. Those that touch each other become one span.
func newRole(name string, permissions []Permission) *Role {
	slices.SortStableFunc(permissions, func(a, b Permission) int {
		return bytes.Compare(a.Key, b.Key)
	})
	r := &Role{Name: name, Permissions: permissions}
	for _, p := range permissions {
		next := span{p.Key, p.End}
		switch {
		case len(p.End) == 0:
			next.to = append(slices.Clip(p.Key), 0)
		case unbounded(p.End):
			next.to = nil
		case bytes.Compare(p.Key, p.End) >= 0: // old versions of etcd took such a range
			continue
		}
		for access := range MayReadWrite {
			if p.Access == access || p.Access == MayReadWrite {
				r.spans[access] = joinSpan(r.spans[access], next)
			}
		}
	}
	return r
}

// joinSpan adds a span that begins no earlier than the others.
func joinSpan(all []span, next span) []span {
	if len(all) == 0 || !all[len(all)-1].reaches(next.from) {
		return append(all, next)
	}
	if last := &all[len(all)-1]; next.to == nil || !last.reaches(next.to) {
		last.to = next.to
	}
	return all
}

// reaches reports whether s ends at key or later.
func (s *span) reaches(key []byte) bool { return s.to == nil || bytes.Compare(s.to, key) >= 0 }

// holding returns the span of a role, which may be nil, that holds key; nil if none does.
func (r *Role) holding(access Access, key []byte) *span {
	if r == nil {
		return nil
	}
	all := r.spans[access]
	i, found := slices.BinarySearchFunc(all, key, func(s span, key []byte) int {
		return bytes.Compare(s.from, key)
	})
	if !found {
		i--
	}
	if i < 0 || all[i].to != nil && bytes.Compare(key, all[i].to) >= 0 {
		return nil
	}
	return &all[i]
}
