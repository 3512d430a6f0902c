package kv

import (
	"bytes"
	"cmp"
	"slices"
)

const (
	// MaxAccountsBytes is the maximum encoded size of all users and roles. A change that would
	// exceed it is refused with TooLarge.
	MaxAccountsBytes = 16 << 20
	// MaxTokens is the maximum number of tokens. Adding another evicts the token that expires
	// first.
	MaxTokens = 1 << 16
)

// AuthAction selects the action of an AuthChange.
type AuthAction uint8

// The actions, with the fields of AuthChange that they read.
const (
	EnableAuth       AuthAction = iota
	DisableAuth                 // also deletes all tokens
	AddUser                     // User, Password, NoPassword
	DeleteUser                  // User
	ChangePassword              // User, Password
	GrantRole                   // User, Role
	RevokeRole                  // User, Role
	AddRole                     // Role
	DeleteRole                  // Role
	GrantPermission             // Role, Permission
	RevokePermission            // Role, and the range of Permission
	AddToken                    // Token, Now
	RenewToken                  // Token, Now

	numAuthActions // how many there are
)

// AuthChange is the argument of OpAuth: a change to users, roles or tokens.
type AuthChange struct {
	Action     AuthAction
	User, Role string
	Password   []byte // password hash
	NoPassword bool
	Permission Permission
	Token      Token
	Now        int64 // current time; tokens that expired before it are deleted
}

// With returns the result of applying c to a. It returns a itself if the change is refused or has
// no effect.
func (a *Auth) With(c *AuthChange) (*Auth, Code) {
	if max(len(c.User), len(c.Role)) > MaxKeyBytes { // names are keys in a backup
		return a, TooLarge
	}

	next := Auth{accounts: a.Accounts()}
	if a != nil {
		next = *a
	}

	code := Malformed
	switch c.Action {
	case EnableAuth, DisableAuth:
		if a.Enabled() == (c.Action == EnableAuth) {
			return a, OK
		}
		code = next.toggleEnabled()
	case AddUser:
		code = next.addUser(c)
	case DeleteUser, ChangePassword, GrantRole, RevokeRole:
		if c.Action == GrantRole && a.User(c.User).Has(c.Role) {
			return a, OK
		}
		code = next.changeUser(c)
	case AddRole, DeleteRole:
		code = next.changeRoles(c)
	case GrantPermission, RevokePermission:
		code = next.changePermissions(c)
	case AddToken, RenewToken:
		code = next.storeToken(c)
		if code == OK {
			return &next, OK
		}
	}
	if code != OK {
		return a, code
	}

	if c.Action != EnableAuth { // etcd does not increment the revision for EnableAuth
		next.accounts.Revision++
	}
	encoded := appendAccounts(nil, &next.accounts)
	if len(encoded) > MaxAccountsBytes {
		return a, TooLarge
	}
	next.accountsDigest = authDigest(encoded)
	return &next, OK
}

func (a *Auth) toggleEnabled() Code {
	switch root := a.User(Root); {
	case a.Enabled():
		a.tokens = nil
		a.tokensDigest = 0
	case root == nil:
		return NoRootUser
	case !root.Has(Root):
		return NoRootRole
	}
	a.accounts.Enabled = !a.accounts.Enabled
	return OK
}

func (a *Auth) addUser(c *AuthChange) Code {
	switch {
	case c.User == "":
		return UserEmpty
	case a.User(c.User) != nil:
		return UserExists
	}
	u := &User{Name: c.User, NoPassword: c.NoPassword}
	a.setPassword(u, c.Password)
	a.accounts.Users = withAuthEntryReplaced(a.accounts.Users, u.Name, u)
	return OK
}

func (a *Auth) setPassword(u *User, hash []byte) {
	u.Epoch = a.accounts.Revision + 1
	if !u.NoPassword {
		u.Password = bytes.Clone(hash)
	}
}

func (a *Auth) changeUser(c *AuthChange) Code {
	old := a.User(c.User)
	switch {
	case old == nil:
		return UserNotFound
	case a.Enabled() && c.User == Root &&
		(c.Action == DeleteUser || (c.Action == RevokeRole && c.Role == Root)):
		return InvalidAuthChange // otherwise no administrator might remain
	}

	u := *old
	switch c.Action {
	case DeleteUser:
		a.accounts.Users = withAuthEntryReplaced(a.accounts.Users, u.Name)
		return OK
	case ChangePassword:
		a.setPassword(&u, c.Password)
	case GrantRole:
		if c.Role != Root && a.Role(c.Role) == nil {
			return RoleNotFound
		}
		u.Roles = append(slices.Clone(u.Roles), c.Role)
		slices.Sort(u.Roles)
	case RevokeRole:
		if !u.Has(c.Role) {
			return RoleNotGranted
		}
		u = *old.withoutRole(c.Role)
	}

	a.accounts.Users = withAuthEntryReplaced(a.accounts.Users, u.Name, &u)
	return OK
}

func (u *User) withoutRole(role string) *User {
	i := slices.Index(u.Roles, role)
	if i < 0 {
		return u
	}
	next := *u
	next.Roles = slices.Concat(u.Roles[:i], u.Roles[i+1:])
	return &next
}

func (a *Auth) changeRoles(c *AuthChange) Code {
	all := &a.accounts
	exists := a.Role(c.Role) != nil
	switch adds := c.Action == AddRole; {
	case adds && c.Role == "":
		return RoleEmpty
	case adds && exists:
		return RoleExists
	case adds:
		all.Roles = withAuthEntryReplaced(all.Roles, c.Role, newRole(c.Role, nil))
		return OK
	case all.Enabled && c.Role == Root:
		return InvalidAuthChange
	case !exists:
		return RoleNotFound
	}
	all.Roles = withAuthEntryReplaced(all.Roles, c.Role)
	all.Users = slices.Clone(all.Users)
	for i, u := range all.Users {
		all.Users[i] = u.withoutRole(c.Role)
	}
	return OK
}

func (a *Auth) changePermissions(c *AuthChange) Code {
	p, role, grants := c.Permission, a.Role(c.Role), c.Action == GrantPermission
	switch {
	case grants && (len(p.Key) == 0 || !keyInRange(p.Key, p.Key, p.End) || p.Access > MayReadWrite):
		return InvalidAuthChange
	case role == nil:
		return RoleNotFound
	}
	kept := slices.DeleteFunc(slices.Clone(role.Permissions), func(q Permission) bool {
		return bytes.Equal(p.Key, q.Key) && bytes.Equal(p.End, q.End)
	})
	if grants {
		kept = append(kept, Permission{p.Access, bytes.Clone(p.Key), bytes.Clone(p.End)})
	} else if len(kept) == len(role.Permissions) {
		return PermissionNotGranted
	}
	a.accounts.Roles = withAuthEntryReplaced(a.accounts.Roles, c.Role, newRole(c.Role, kept))
	return OK
}

func (a *Auth) storeToken(c *AuthChange) Code {
	t := c.Token
	old := a.Token(t.ID)
	u := a.User(t.User)
	switch {
	case !a.Enabled():
		return AuthNotEnabled
	// The server verified the password before it proposed this command, but the password may have
	// changed since. In that case the user's Epoch differs from the token's.
	case u == nil || u.Epoch != t.Epoch || t.ID == "" || (old == nil && c.Action == RenewToken):
		return InvalidToken
	case old != nil:
		t.Expires = max(t.Expires, old.Expires)
		a.tokensDigest -= old.digest()
	}

	var evicted *Token
	if old == nil && len(a.tokens) == MaxTokens {
		evicted = slices.MinFunc(a.tokens, func(a, b *Token) int {
			return cmp.Compare(a.Expires, b.Expires)
		})
	}

	a.tokensDigest += t.digest()
	a.tokens = slices.DeleteFunc(withAuthEntryReplaced(a.tokens, t.ID, &t), func(t *Token) bool {
		ends := t == evicted || t.Expires < c.Now
		if ends {
			a.tokensDigest -= t.digest()
		}
		return ends
	})
	return OK
}
