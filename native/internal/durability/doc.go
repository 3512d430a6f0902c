// Package durability tests the storage and the commands that write files, through the real system
// calls of Linux. The other tests of the storage use a simulated disk, which cannot tell whether
// those calls are the right ones.
//
// One set of tests runs a workload or a command under strace, and checks each acknowledgement
// against the calls that precede it. Another kills each command at its calls, and repeats it. The
// soak tests need root. They cut the power of real file systems, and fill them.
//
// The environment variable SYNOD_COMMAND names the synod program. By default, the tests build it.
package durability
