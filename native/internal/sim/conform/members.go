package conform

import "github.com/synodlab/synod/core/paxos"

// This file translates the configurations that the replicas compute.

// initCluster sets up the model for a new cluster.
func (m *Monitor) initCluster(c *paxos.Config) {
	founders, err := c.Genesis.Members()
	m.checkModelStep(err)
	m.window = slot(c.Genesis.Limits.Window)
	m.lease = c.Lease
	m.drift = c.Drift
	m.genesis = m.internConfig(&paxos.Governed{From: 1, Era: 1, Members: founders})
	for s := range m.window + 1 {
		m.configBySlot = append(m.configBySlot, m.genesis)
		m.checkModelStep(m.bootstrap(s))
	}
}

// internConfig returns the same number for equal configurations.
func (m *Monitor) internConfig(g *paxos.Governed) config {
	for i := len(m.configs) - 1; i >= 0; i-- {
		if m.configs[i].Governed == *g {
			return config(i)
		}
	}
	added := membership{Governed: *g}
	all := g.Members.Voters()
	for n := all.Next(0); n != paxos.NoNode; n = all.Next(n + 1) {
		d := m.nodeTrackerForDisk(g.Members.Disk(n))
		d.nodeID = n
		if m.diskInUse[n] == nil {
			m.diskInUse[n] = d // a witness sends no messages until it is needed
		}
		added.voters |= d.modelNode.asSet()
		// A ballot keeps its first owner, so the model rejects a second disk that uses it.
		if life := g.Members.Life(n); m.ballotOwners.get(n, life) == nil {
			m.ballotOwners.set(n, life, d)
		}
	}
	m.configs = append(m.configs, added)
	return config(len(m.configs) - 1)
}

// configAt returns the configuration of slot s. If no node can know it yet, it returns another one,
// which the model then rejects.
func (m *Monitor) configAt(s slot) config {
	return m.configBySlot[min(s, slot(len(m.configBySlot)-1))]
}

// replicaConfig returns the configuration that d's replica has for the undecided slot s.
func (m *Monitor) replicaConfig(d *nodeTracker, s slot) config {
	m.configBuf = d.replica.Governing(m.configBuf[:0])
	i := len(m.configBuf) - 1
	for i > 0 && m.configBuf[i].From > s {
		i--
	}
	return m.internConfig(&m.configBuf[i])
}

// applyEntry translates the effect that v, which d has just learned in slot s, has on the members.
func (m *Monitor) applyEntry(d *nodeTracker, s slot, v value) {
	t := s + m.window
	c := m.replicaConfig(d, t)
	if t == slot(len(m.configBySlot)) {
		m.configBySlot = append(m.configBySlot, c)
	}
	m.checkModelStep(m.applyConfigChange(s, v, t-1, t, m.configAt(t-1), c))
}

// checkLoadedConfigs checks the configurations that d has from a snapshot or a replay. A
// configuration includes its first slot, so it is enough to check where each one begins and where
// the last ends.
func (m *Monitor) checkLoadedConfigs(d *nodeTracker) {
	first, last := d.chosenPrefix+1, d.chosenPrefix+m.window
	for _, g := range d.replica.Governing(nil) {
		for _, s := range [...]slot{max(g.From-1, first), max(g.From, first), last} {
			m.checkModelStep(m.loadConfig(m.replicaConfig(d, s), s))
		}
	}
}
