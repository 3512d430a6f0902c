package node

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// storeLimits are the limits of the key-value store. They must be the same on every node, so nodes
// compare a hash of them when they connect. Window, the number of commands that a session
// remembers, covers every command that one node may have pending.
var storeLimits = kv.Limits{Sessions: 64, Window: 2 * base.PendingCommands, ReplyBytes: 512}

// baseFeatureLevel is the feature level to which every cluster raises itself. Unlike kv.Level, it
// must be a level that all admitted peers support, so that a cluster can be downgraded. Package kv
// lists the features of each level.
const baseFeatureLevel = kv.LargeLevel

// storeCodec implements base.Codec for the store's commands and files.
type storeCodec struct{}

var storeFormatDescriptor = base.Format{
	Magic: "synodnd2",
	// Peers compare a hash of exactly this text in their handshakes, so it must not change.
	Digest: fmt.Sprintf("{Sessions:%d Window:%d ReplyBytes:%d Leases:%d Bytes:%d}",
		storeLimits.Sessions, storeLimits.Window, storeLimits.ReplyBytes, storeLimits.Leases,
		storeLimits.Bytes),
	Level:     kv.Level,
	BaseLevel: baseFeatureLevel,
}

var noopCommand = kv.AppendRequest(nil, &kv.Request{
	Op:    kv.OpRange,
	Range: kv.Range{Key: []byte{0}, CountOnly: true},
})

// Format implements base.Codec.
func (storeCodec) Format() base.Format { return storeFormatDescriptor }

// Load implements base.Codec.
func (storeCodec) Load(r io.Reader) (base.Image, error) { return loadStore(r) }

// NoopCommand implements base.Codec.
func (storeCodec) NoopCommand() []byte { return noopCommand }

// LevelCommand implements base.Codec.
func (storeCodec) LevelCommand(level uint16) []byte {
	return kv.AppendRequest(nil, &kv.Request{Op: kv.OpLevel, Level: level})
}

// MemoCommand implements base.Codec.
func (storeCodec) MemoCommand(old, new []byte) []byte {
	return kv.AppendRequest(nil, &kv.Request{
		Op:   kv.OpMemo,
		Memo: &kv.MemoChange{Old: old, New: new},
	})
}

// MemoWasSet implements base.Codec.
func (storeCodec) MemoWasSet(response []byte) (bool, error) {
	var r kv.Response
	if err := kv.DecodeResponse(response, &r); err != nil {
		return false, err
	}
	if r.Code != kv.OK {
		return false, fmt.Errorf("cannot store the membership plan: %v", r.Code)
	}
	return r.Succeeded, nil
}

// IsQuick implements base.QuickMachine.
func (storeCodec) IsQuick(command []byte) bool { return kv.Quick(command) }

// IsUrgent implements base.Codec. Renewals go first, so that a lease does not expire because its
// renewal waits behind writes. So do tokens, because a client with a password needs one before it
// can renew, watch or read. The other urgent commands are the steps of a membership change.
func (storeCodec) IsUrgent(command []byte) bool {
	op := kv.OpOf(command)
	if op == kv.OpAuth && len(command) > 2 {
		action := kv.AuthAction(command[2]) // it follows the version and the operation
		return action == kv.AddToken || action == kv.RenewToken
	}
	return op == kv.OpLeaseKeepAlive || op == kv.OpMemo || op == kv.OpLevel ||
		bytes.Equal(command, noopCommand)
}

// MustHold reports whether a command may change users, roles or announced membership changes.
func (storeCodec) MustHold(command []byte) bool {
	switch kv.OpOf(command) {
	case kv.OpMemo:
		return true
	case kv.OpAuth:
		// Logins do not count, because they are frequent. It is safe for a node to forget a login
		// token in a restart, since it then only refuses more requests.
		var r kv.Request
		return kv.DecodeRequest(command, &r) == nil &&
			r.Auth.Action != kv.AddToken && r.Auth.Action != kv.RenewToken
	}
	return false
}

// maxTracedValueBytes is how much of a key or a value a trace shows.
const maxTracedValueBytes = 64

// Describe returns a short description of a store command, for traces.
func (storeCodec) Describe(command []byte) string {
	// The no-op is encoded as a read, but no client has asked for one.
	if bytes.Equal(command, noopCommand) {
		return paxos.Noop.String()
	}

	var r kv.Request
	if kv.DecodeRequest(command, &r) != nil {
		return "malformed"
	}

	switch r.Op {
	case kv.OpPut:
		return "put " + formatStored(r.Put.Key) + "=" + formatStored(r.Put.Value)
	case kv.OpRange:
		return "get " + formatKeys(r.Range.Key, r.Range.End)
	case kv.OpDelete:
		return "delete " + formatKeys(r.Delete.Key, r.Delete.End)
	case kv.OpTxn:
		return "txn of " + strconv.Itoa(len(r.Txn.Compare)) + " compares"
	case kv.OpCompact:
		return "compact " + strconv.FormatInt(r.Revision, 10)
	case kv.OpLeaseGrant:
		return "grant a lease of " + strconv.FormatInt(r.Lease.TTL, 10) + " s"
	case kv.OpLeaseRevoke:
		return "revoke lease " + formatLeaseID(r.Lease.ID)
	case kv.OpLeaseKeepAlive:
		return "renew " + formatLeases(r.Leases)
	case kv.OpLeaseExpire:
		return "end " + formatLeases(r.Leases)
	case kv.OpAuth: // traces may be public, so omit user and role names
		return "change users, roles or tokens"
	case kv.OpPart:
		return "part of a large request"
	case kv.OpMemo:
		return "change the planned members"
	case kv.OpLevel:
		return "raise the feature level to " + strconv.Itoa(int(r.Level))
	case kv.OpAlarm:
		if r.Clear != (kv.Alarms{}) && r.Clear != r.Raise {
			return "clear " + formatAlarms(r.Clear)
		}
		return "raise " + formatAlarms(r.Raise)
	}
	return "hash"
}

// formatLeaseID formats a lease ID in hexadecimal, as etcd's tools do.
func formatLeaseID(id int64) string { return strconv.FormatUint(uint64(id), 16) }

func formatLeases(all []kv.Lease) string {
	if len(all) == 1 {
		return "lease " + formatLeaseID(all[0].ID)
	}
	return strconv.Itoa(len(all)) + " leases"
}

// formatKeys names a key, or a range of keys if end is set. In a range, a zero byte means no bound.
func formatKeys(key, end []byte) string {
	const unbounded = "\x00"
	switch {
	case len(end) == 0:
		return formatStored(key)
	case string(end) != unbounded:
		return "keys from " + formatStored(key) + " up to " + formatStored(end)
	case string(key) != unbounded:
		return "keys from " + formatStored(key)
	}
	return "all keys"
}

// formatStored returns the beginning of a key or a value, with \xNN for each byte that is not
// printable text. It never splits a character.
func formatStored(b []byte) string {
	var text []byte
	for at := 0; at < len(b); {
		r, size := utf8.DecodeRune(b[at:])
		if at+size > maxTracedValueBytes {
			break
		}
		character := b[at : at+size]
		at += size

		isInvalid := r == utf8.RuneError && size == 1
		if !isInvalid && unicode.IsGraphic(r) {
			text = append(text, character...)
			continue
		}
		for _, c := range character {
			text = hex.AppendEncode(append(text, `\x`...), []byte{c})
		}
	}
	return string(text)
}
