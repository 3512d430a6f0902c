// Package keychanges reads the changes to a cluster's keys, and undoes some of them. It is an ordinary
// client of the etcd API. A [History] lists the versions of keys for `synod history`. For `synod
// revert`, a [Listing] summarizes the changes under a prefix, and a [Plan] undoes them.
//
// # Reverting
//
// The revisions to undo are called the mistake.
//
// A [Plan] has one entry for each key that the mistake wrote, with the key's old value. It follows
// the history of the prefix from the mistake until the revert ends, so it knows of every later
// write. Each of its own writes is conditional on the key's latest revision.
//
// A condition cannot tell whether an absent key has been written and deleted again. The plan
// therefore catches up with the history after each transaction. If that shows such a write just
// before its own, it deletes the key again.
//
// Watchers briefly see the old value in that case. The key stays if the revert is killed at that
// moment, or if a compaction removes that history first. A plan also cannot detect that a lease was
// granted again with an ID of 2³² or more, or at the moment of the write. After an unknown outcome,
// it takes exactly the same writes of another client for its own.
//
// Compacted history is replaced by a comparison of the states before and after the gap, with a
// backup as the state before. A key whose case that comparison cannot decide is [Uncertain].
//
// A backup that contradicts the cluster's data is always refused. If the mistake itself is in the
// gap, the plan only recreates missing keys. It skips a key that has another value than in the
// backup, because it cannot tell who changed it. If a compaction removes history that a running
// revert still needs, the keys that are still missing become uncertain.
//
// A transaction writes up to 128 keys, and a request that fails is retried for two minutes.
//
// Memory is proportional to the old values, plus the largest revision and the backup. Time is
// proportional to the history of the prefix since the mistake. With a backup or a gap, the keys
// under the prefix are also read. Only one request is in flight at a time.
package keychanges
