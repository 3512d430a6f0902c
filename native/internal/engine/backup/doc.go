// Package backup writes backups of a group of package rsm, and founds a new group from a backup or
// from one surviving data directory. Only [Finish] needs the user's machine, so the synod command
// can do everything else. [RestoreStore] restores the key-value store in the same way.
//
// # The new group
//
// A new group has one voter, and its ID is derived from the random ID of that voter's new disk. No
// two restores therefore produce the same group. Its directory holds an empty log and one snapshot,
// which is written last. Until then, a marker file makes [Finish] refuse the directory, and allows
// a repeated restore to start over. [Resume] chooses the slot of that snapshot.
//
// The state of a survivor is a snapshot followed by commands, which only the user's machine can
// execute. [Recover] therefore copies the survivor's files into the new directory, and [Finish]
// turns them into the first snapshot when the program starts there.
//
// # Format
//
// Integers are little-endian. Each CRC is the CRC-32C of all earlier bytes except the CRCs, so it
// also detects chunks that are missing, repeated or taken from another backup.
//
//	offset  bytes
//	0       8      "synodbk1"
//	8       8      the last slot that the backup includes
//	16      8      when it was taken, in seconds since 1970
//	24      16     ID of the group
//	40      1      length of the group's name
//	41      64     the name, padded with zeros
//	105     4      CRC
//	109     …      chunks: a length from 1 to 65,536 (4), a CRC (4), the data, a CRC (4)
//	…       8      the length 0, and a CRC
//
// The chunks hold the machine's part of a snapshot, as package plain describes it.
package backup
