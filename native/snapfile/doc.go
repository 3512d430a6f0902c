// Package snapfile writes and reads the snapshot files of etcd: what `etcdctl snapshot save` gets
// from an etcd server, and from a node of this module. etcd's own tools read what is written here,
// and what an etcd of 3.4 to 3.6 wrote is read, so it is the backup, the way here and the way back.
//
// # What is in it
//
// The file is a database of bbolt, and behind it its SHA-256 (32 bytes). Of its buckets these
// matter:
//
//	key    main (8) '_' sub (8), and 't' for a deletion  →  mvccpb.KeyValue
//	       every version since the compaction, by the place where it was written; big-endian
//	lease  id (8, big-endian)  →  leasepb.Lease
//	meta   finishedCompactRev, scheduledCompactRev  →  main (8) '_' sub (8)
//	       storageVersion  →  text
//	auth   authEnabled  →  0 or 1 (1);  authRevision  →  number (8, big-endian)
//	authUsers, authRoles  name  →  authpb.User, authpb.Role
//
// The others are there, and empty: members, versions and alarms belong to the cluster and not to
// its data. Tokens are in no bucket.
package snapfile
