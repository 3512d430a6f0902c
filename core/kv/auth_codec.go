package kv

import (
	"encoding/binary"
	"unsafe"
)

// Users and roles are encoded as follows; numbers, bytes and lists as in requests.
//
//	caller      trusted(1)  user bytes  epoch number
//	change      action(1)  user bytes  role bytes  password bytes  no password(1)  permission
//	            token  now number
//	auth        enabled(1)  revision number  users  roles  tokens      lists, ascending
//	user        name bytes  password bytes  no password(1)  epoch number  roles, a list of bytes
//	role        name bytes  permissions                                a list
//	permission  access(1)  key bytes  end bytes
//	token       id bytes  user bytes  epoch  expires                   numbers

// authRequestFormatVersion is the format version (the first byte) of an encoded request that
// includes the identity of its caller. The identity comes last.
const authRequestFormatVersion = 2

func appendString(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

func (dec *decoder) string(want string) string { return string(dec.bytes(want)) }

func appendCaller(dst []byte, c *Caller) []byte {
	return binary.AppendUvarint(appendString(appendBool(dst, c.Trusted), c.User), c.Epoch)
}

func (dec *decoder) callerIdentity(r *Request) {
	trusted := dec.bool("trusted, 0 or 1")
	user := dec.bytes("a user")
	// The name points into the command, as keys do. Copying it would cost an allocation per
	// command.
	r.Caller = Caller{
		Trusted: trusted,
		User:    unsafe.String(unsafe.SliceData(user), len(user)),
		Epoch:   dec.uvarint("an epoch"),
	}
	// OpLevel may not have a caller, because RaisesLevel recognizes it by its first two bytes.
	if r.Caller == (Caller{}) || r.Op == OpLevel {
		dec.fail("a non-empty caller, on an operation other than OpLevel")
	}
}

func appendAuthChange(dst []byte, c *AuthChange) []byte {
	if c == nil {
		return dst
	}
	dst = appendString(appendString(append(dst, byte(c.Action)), c.User), c.Role)
	dst = appendBool(appendBytes(dst, c.Password), c.NoPassword)
	return appendInt64(appendAuthToken(appendPermission(dst, &c.Permission), &c.Token), c.Now)
}

func (dec *decoder) authChange() *AuthChange {
	return &AuthChange{
		Action:     AuthAction(dec.byte(byte(numAuthActions-1), "an action")),
		User:       dec.string("a user"),
		Role:       dec.string("a role"),
		Password:   dec.bytes("a password"),
		NoPassword: dec.bool("no password, 0 or 1"),
		Permission: dec.permission(),
		Token:      dec.authToken(),
		Now:        dec.int64("a time"),
	}
}

func appendPermission(dst []byte, p *Permission) []byte {
	return appendBytes(appendBytes(append(dst, byte(p.Access)), p.Key), p.End)
}

func (dec *decoder) permission() Permission {
	return Permission{
		Access: Access(dec.byte(byte(MayReadWrite), "a kind of access")),
		Key:    dec.bytes("a key"),
		End:    dec.bytes("a range end"),
	}
}

func appendAuthToken(dst []byte, t *Token) []byte {
	dst = appendString(appendString(dst, t.ID), t.User)
	return appendInt64(binary.AppendUvarint(dst, t.Epoch), t.Expires)
}

func (dec *decoder) authToken() Token {
	return Token{
		ID:      dec.string("a token"),
		User:    dec.string("a user"),
		Epoch:   dec.uvarint("an epoch"),
		Expires: dec.int64("a time"),
	}
}

func appendAccounts(dst []byte, a *Accounts) []byte {
	dst = binary.AppendUvarint(appendBool(dst, a.Enabled), a.Revision)
	dst = appendInt64(dst, int64(len(a.Users)))
	for _, u := range a.Users {
		dst = appendBool(appendBytes(appendString(dst, u.Name), u.Password), u.NoPassword)
		dst = appendInt64(binary.AppendUvarint(dst, u.Epoch), int64(len(u.Roles)))
		for _, role := range u.Roles {
			dst = appendString(dst, role)
		}
	}
	dst = appendInt64(dst, int64(len(a.Roles)))
	for _, r := range a.Roles {
		dst = appendInt64(appendString(dst, r.Name), int64(len(r.Permissions)))
		for i := range r.Permissions {
			dst = appendPermission(dst, &r.Permissions[i])
		}
	}
	return dst
}

// appendAuth appends the encoding of a to dst. It appends nothing if a is nil.
func appendAuth(dst []byte, a *Auth) []byte {
	if a == nil {
		return dst
	}
	dst = appendInt64(appendAccounts(dst, &a.accounts), int64(len(a.tokens)))
	for _, t := range a.tokens {
		dst = appendAuthToken(dst, t)
	}
	return dst
}

// auth decodes the output of appendAuth. The result points into the decoder's data.
func (dec *decoder) auth() *Auth {
	a := new(Auth)
	all := &a.accounts
	all.Enabled, all.Revision = dec.bool("enabled, 0 or 1"), dec.uvarint("a revision")
	dec.sortedList(MaxAccountsBytes, func() string {
		u := dec.user(all.Revision)
		all.Users = append(all.Users, u)
		return u.Name
	})

	dec.sortedList(MaxAccountsBytes, func() string {
		name := dec.string("a role")
		permissions := make([]Permission, dec.listLen(MaxAccountsBytes, 3, "permissions"))
		for i := range permissions {
			permissions[i] = dec.permission()
		}
		all.Roles = append(all.Roles, newRole(name, permissions))
		return name
	})

	dec.sortedList(MaxTokens, func() string {
		t := dec.authToken()
		a.tokens, a.tokensDigest = append(a.tokens, &t), a.tokensDigest+t.digest()
		return t.ID
	})

	if all.Revision > maxRevision || (all.Enabled && !a.User(Root).Has(Root)) {
		dec.fail("an auth revision of at most 2^62, and a root user if authentication is enabled")
	}
	a.accountsDigest = authDigest(appendAccounts(nil, all))
	return a
}

func (dec *decoder) user(revision uint64) *User {
	u := &User{
		Name:       dec.string("a user"),
		Password:   dec.bytes("a password"),
		NoPassword: dec.bool("no password, 0 or 1"),
		Epoch:      dec.uvarint("an epoch"),
	}
	if u.Epoch == 0 || u.Epoch > revision {
		dec.fail("a password epoch from 1 to the auth revision")
	}
	dec.sortedList(MaxAccountsBytes, func() string {
		u.Roles = append(u.Roles, dec.string("a role"))
		return u.Roles[len(u.Roles)-1]
	})
	return u
}

// sortedList decodes a list and checks that its names are in strictly ascending order. The function
// read decodes one element and returns its name.
func (dec *decoder) sortedList(most int, read func() string) {
	last := ""
	for n := dec.listLen(most, 2, "a number of names"); n > 0 && dec.err == nil; n-- {
		name := read()
		if name <= last {
			dec.fail("names in ascending order")
		}
		last = name
	}
}

// readAuth decodes the users and roles after all their chunks have arrived. It reports errors on
// end, the decoder of the snapshot's last chunk.
func (l *Loader) readAuth(end *decoder) {
	if l.encodedAuth == nil {
		return
	}
	c := decoder{data: l.encodedAuth}
	if l.store.featureLevel < authFeatureLevel {
		c.fail("feature level 2 or higher")
	}
	l.store.auth = c.auth()
	if c.finish() != nil {
		end.fail("valid users and roles: " + c.err.Want)
	}
}

func authDigest(encoded []byte) uint64 {
	return mixHashBits(uint64(digest(chunkKindAuth).addBytes(encoded)))
}

func (t *Token) digest() uint64 { return authDigest(appendAuthToken(nil, t)) }
