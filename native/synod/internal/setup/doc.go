// Package setup implements `synod init` and `synod cert`, which write the folders that --config
// reads, and keep them current. The commands connect to no machine, and say what to copy where.
//
// An interrupted command can be repeated. `synod init` then keeps the keys, node numbers and
// complete folders of the first attempt, and adds the rest. The commands that issue certificates
// keep the earlier keys too, and ca.crt appears only when a new CA is complete. Renewals and
// revocations start over.
//
// # Guards against mistakes
//
// `synod init --restore` saves a copy of each synod.yaml whose addresses it replaces, and refuses a
// folder whose node is known to have data on this machine.
//
// `synod cert revoke` refuses an old copy of a node's certificate, because the current one has the
// same key. For a client's, it revokes the current one too. It refuses a file with the certificates
// of several clients, and `renew` refuses to overwrite such a file, or one that also holds a key.
//
// # Revocation lists
//
// Every `synod cert revoke` also merges the lists in the nodes' folders beside the administrator's.
// A renewal with a read-only CA is not recorded, so a later list lacks that serial number, and the
// command may not warn of it.
package setup
