// Package flight keeps the last minutes of a node in files, and merges those of a cluster.
//
// There are two tracks. Each is a row of numbered files in the data directory, of which old ones
// go, and each file can be read without the others:
//
//	flight-0000000007.events   what the node did: lines of JSON, as package trace reads them
//	flight-0000000008.inputs   what went into its replica: a paxos.Excerpt
//
// Nothing depends on these files, so they are never synced. They outlive a process that is killed;
// a machine that loses power loses what its kernel had not written. A torn end is cut off when a
// file is read.
package flight
