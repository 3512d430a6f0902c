// Package snapfile lets you write and read etcd snapshot files, which `synod backup` and
// `etcdctl snapshot save` download from a Synod node or from an etcd server. etcd's own tools can
// read the files that this package writes, and it can read files written by etcd 3.4 to 3.6. The
// format therefore serves both for backups and for migrating from and to etcd.
//
// # Contents
//
// The file is a bbolt database followed by its SHA-256 (32 bytes). These buckets are used:
//
//	key    main (8) '_' sub (8), and 't' for a deletion  →  mvccpb.KeyValue
//	       every version since the last compaction, keyed by its big-endian revision
//	lease  id (8, big-endian)  →  leasepb.Lease
//	meta   finishedCompactRev, scheduledCompactRev  →  main (8) '_' sub (8)
//	       storageVersionKey  →  text
//	auth   authEnabledKey  →  0 or 1 (1);  authRevisionKey  →  number (8, big-endian)
//	authUsers, authRoles  name  →  authpb.User, authpb.Role
//
// The other buckets exist but are empty, because members, versions and alarms describe a cluster
// rather than its data. Tokens are not saved. Readers ignore any pages after the end of the
// database, where `synod backup` records the ID of the cluster.
package snapfile
