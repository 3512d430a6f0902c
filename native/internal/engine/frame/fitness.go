package frame

import "github.com/synodlab/synod/core/paxos"

const leaderFitnessFrameSize = headerSize + 5

// Fitness is a node's report on how suitable it is as the leader.
type Fitness struct {
	Priority  uint8
	Willing   bool          // it is healthy, and is not about to stop
	Appointee paxos.NodeID  // the node that it has just handed over to for an operator, or 0
	Reaches   paxos.NodeSet // the voters to which it has a good link
}

// AppendCandidacy appends a frame of kind Candidacy.
func AppendCandidacy(dst []byte, t Tag, f Fitness) []byte {
	var willing byte
	if f.Willing {
		willing = 1
	}
	dst = append(appendHeader(dst, Candidacy, t), f.Priority, willing, byte(f.Appointee))
	return le.AppendUint16(dst, uint16(f.Reaches))
}

func (f *Frame) decodeLeaderFitness(b []byte) error {
	if b[1] > 1 || b[2] >= paxos.MaxNodes {
		return errUnknownKind
	}
	f.Fitness = Fitness{
		Priority:  b[0],
		Willing:   b[1] == 1,
		Appointee: paxos.NodeID(b[2]),
		Reaches:   paxos.NodeSet(le.Uint16(b[3:])),
	}
	return nil
}
