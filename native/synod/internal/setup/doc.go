// Package setup implements `synod init` and `synod cert`, which write the folders that --config
// reads, and keep them current. The commands connect to no machine, and say what to copy where.
//
// An interrupted command can be repeated. `synod init` then keeps the keys, node numbers and
// complete folders of the first attempt, and adds the rest. The commands that issue certificates
// keep the earlier keys too, and ca.crt appears only when a new CA is complete. Renewals and
// revocations start over.
package setup
