package frame

import "github.com/synodlab/synod/core/paxos"

const (
	leaderFitnessFrameSize    = headerSize + 5
	fitnessAndStallsFrameSize = leaderFitnessFrameSize + 2
)

// Fitness is a node's report on how suitable it is as the leader.
type Fitness struct {
	Priority  uint8
	Willing   bool          // it is healthy, and is not about to stop
	Appointee paxos.NodeID  // the node that it has just handed over to for an operator, or 0
	Reaches   paxos.NodeSet // the voters to which its round trip is short enough
	Stalls    paxos.NodeSet // those of Reaches to which its pings often stall
}

// AppendCandidacy appends a frame of kind Candidacy, or CandidacyAndStalls if a link stalls.
func AppendCandidacy(dst []byte, t Tag, f Fitness) []byte {
	var willing byte
	if f.Willing {
		willing = 1
	}
	kind := Candidacy
	if f.Stalls != 0 {
		kind = CandidacyAndStalls
	}

	dst = append(appendHeader(dst, kind, t), f.Priority, willing, byte(f.Appointee))
	dst = le.AppendUint16(dst, uint16(f.Reaches))
	if kind == CandidacyAndStalls {
		dst = le.AppendUint16(dst, uint16(f.Stalls))
	}
	return dst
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
	if f.Kind == CandidacyAndStalls {
		f.Fitness.Stalls = paxos.NodeSet(le.Uint16(b[5:]))
		if f.Fitness.Stalls == 0 {
			return errUnknownKind
		}
	}
	return nil
}
