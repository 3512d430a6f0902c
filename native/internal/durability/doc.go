// Package durability tests the storage through the real system calls of Linux. The other tests of
// the storage use a simulated disk, which cannot tell whether those calls are the right ones.
//
// One set of tests runs a workload under strace, and checks each acknowledgement against the calls
// that precede it. A soak test cuts the power of real file systems, and needs root.
package durability
