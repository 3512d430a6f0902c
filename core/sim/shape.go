package sim

// A Shape is a named network topology over an ordered list of nodes, in which some nodes cannot
// reach others.
type Shape uint8

// The shapes.
const (
	Chained     Shape = iota // each node reaches only its two neighbors (B-51, case 3)
	QuorumLoss               // the others are connected only to the first node (B-51, case 1)
	Constrained              // like QuorumLoss, but the last node is isolated (B-51, case 2)
	Hub                      // a synonym for QuorumLoss
	Ring                     // like Chained, but the last and first nodes are also connected
	Deaf                     // the first node can send but not receive (B-52)
	Mute                     // the first node can receive but not send (B-52)
)

// connectsNodes reports whether the i-th of n nodes reaches the j-th.
func (s Shape) connectsNodes(i, j, n int) bool {
	switch s {
	case Chained:
		return i-j == 1 || j-i == 1
	case Ring:
		// The last term connects the first and the last node, in both directions.
		return i-j == 1 || j-i == 1 || (i+j == n-1 && i*j == 0)
	case Constrained:
		return (i == 0 || j == 0) && i != n-1 && j != n-1
	case Deaf:
		return j != 0
	case Mute:
		return i != 0
	}
	return i == 0 || j == 0
}

// Topology cuts the links among nodes to form shape s, replacing any previous partition. Links to
// other nodes are not partitioned. Heal undoes it.
func (w *World) Topology(s Shape, nodes []Node) {
	place := make([]int, len(w.nodes))
	for i := range place {
		place[i] = -1
	}
	for i, n := range nodes {
		place[n] = i
	}
	for a := range w.nodes {
		for b := range w.nodes {
			i, j := place[a], place[b]
			w.setPartitioned(Node(a), Node(b),
				a != b && i >= 0 && j >= 0 && !s.connectsNodes(i, j, len(nodes)))
		}
	}
}
