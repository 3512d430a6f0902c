package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestRunFailsIfACrashOnDiskWriteNeverTriggers(t *testing.T) {
	v := verdictOf(t, paxosHeader+"crash A1 after writing accepted #9\nP1 proposes red\n")
	require.False(t, v.Passed)
	require.Contains(t, v.Cases[0].Expectations[0].Detail, "no such record was written")
	requirePassed(t, paxosHeader+"try crash A1 after writing accepted #9\nP1 proposes red\n")
}

func TestDiskFaultOnAMissingRecordIsRefused(t *testing.T) {
	for line, why := range map[string]string{
		"crash A1 keeping 1 record":                        "its disk has no such record",
		"crash A1 losing accepted":                         "its disk has no such record",
		"disk A1 corrupts promised":                        "its disk has no such record",
		"restart A1 from backup":                           "the disk has no backup",
		"restart A1 losing 1 record":                       "the disk holds no record stream",
		"disk A1 lies\ndisk A1 lies":                       "the disk is already lying",
		"disk A1 sync never\ntry heal\ndisk A1 sync never": "the disk is already stalled",
		"crash A1 losing promisd":                          "has no record `promisd`",
	} {
		require.Contains(t, runError(t, paxosHeader+line+"\n"), why, line)
	}
}

func TestDiskFaultSelectsPaxosLogRecordsByKind(t *testing.T) {
	record := paxos.AppendRecord(nil, &paxos.Record{Kind: paxos.Promised, LSN: 1, Ballot: 1 << 40})
	require.Equal(t, "promised", logRecordKind(record))
	require.Empty(t, logRecordKind([]byte{1, 2}), "it is no record")
}
