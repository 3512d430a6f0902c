package snapfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/pbwire"
)

// These are the keys in the auth bucket, in ascending order.
const (
	authEnabledKey  = "authEnabled"
	authRevisionKey = "authRevision"
)

// authBuckets converts users and roles to and from the buckets auth, authUsers and authRoles.
type authBuckets kv.Accounts

func (a *authBuckets) putSettings(put func(key, value []byte) error) error {
	if len(a.Users)+len(a.Roles) == 0 {
		return nil
	}
	enabled := []byte{0}
	if a.Enabled {
		enabled[0] = 1
	}
	if err := put([]byte(authEnabledKey), enabled); err != nil {
		return err
	}
	return put([]byte(authRevisionKey), binary.BigEndian.AppendUint64(nil, a.Revision))
}

func (a *authBuckets) putUsers(put func(key, value []byte) error) error {
	for _, u := range a.Users {
		user := authpb.User{
			Name:     []byte(u.Name),
			Password: u.Password,
			Roles:    u.Roles,
			Options:  &authpb.UserAddOptions{NoPassword: u.NoPassword},
		}
		value, err := pbwire.Marshal(&user)
		if err == nil {
			err = put(user.Name, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *authBuckets) putRoles(put func(key, value []byte) error) error {
	for _, r := range a.Roles {
		role := authpb.Role{Name: []byte(r.Name)}
		for _, p := range r.Permissions {
			role.KeyPermission = append(role.KeyPermission, &authpb.Permission{
				PermType: authpb.Permission_Type(p.Access),
				Key:      p.Key,
				RangeEnd: p.End,
			})
		}
		value, err := pbwire.Marshal(&role)
		if err == nil {
			err = put(role.Name, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *authBuckets) readEnabledOrRevision(key, value []byte) error {
	switch string(key) {
	case authEnabledKey:
		a.Enabled = bytes.Equal(value, []byte{1})
	case authRevisionKey:
		if len(value) != 8 {
			return errors.New("the auth revision is not an 8-byte number")
		}
		a.Revision = max(a.Revision, binary.BigEndian.Uint64(value))
	}
	return nil
}

func (a *authBuckets) readUser(name, value []byte) error {
	var u authpb.User
	if err := pbwire.Unmarshal(&u, value); err != nil {
		return err
	}
	slices.Sort(u.Roles)
	// A user's Epoch only serves to invalidate tokens. The file holds no tokens, so any value will
	// do.
	a.Users = append(a.Users, &kv.User{
		Name:       string(name),
		Password:   u.Password,
		Epoch:      1,
		Roles:      slices.Compact(u.Roles),
		NoPassword: u.Options != nil && u.Options.NoPassword,
	})
	return nil
}

func (a *authBuckets) readRole(name, value []byte) error {
	var r authpb.Role
	if err := pbwire.Unmarshal(&r, value); err != nil {
		return err
	}
	role := &kv.Role{Name: string(name)}
	for _, p := range r.KeyPermission {
		// etcd stores any number as the permission type. Unknown types grant nothing, so skip them.
		if p.PermType >= authpb.READ && p.PermType <= authpb.READWRITE {
			role.Permissions = append(role.Permissions,
				kv.Permission{Access: kv.Access(p.PermType), Key: p.Key, End: p.RangeEnd})
		}
	}
	a.Roles = append(a.Roles, role)
	return nil
}

// loadAccounts loads the users and roles into the store.
func (l *storeLoader) loadAccounts() error {
	a := authBuckets{Revision: 1}
	if err := errors.Join(l.db.Pairs(authBucket, a.readEnabledOrRevision),
		l.db.Pairs(usersBucket, a.readUser), l.db.Pairs(rolesBucket, a.readRole)); err != nil {
		return fmt.Errorf("users and roles: %w", err)
	}
	switch l.builder.Accounts(kv.Accounts(a)) {
	case kv.OK:
		return nil
	case kv.TooLarge:
		return fmt.Errorf("users and roles: they exceed the limit of %d bytes", kv.MaxAccountsBytes)
	}
	return errors.New("users and roles: they are damaged, or root is missing")
}
