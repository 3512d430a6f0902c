// Package rsmprom lets you add the metrics of an [rsm.Group] to your own Prometheus registry.
//
// It is a separate package because importing the Prometheus client registers /debug/vars on
// http.DefaultServeMux, whereas importing package rsm changes no global state.
package rsmprom

import (
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/metric"
	"github.com/synodlab/synod/native/internal/metric/prom"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/rsm"
)

// Register adds a node's synod_ metrics to r, with Config.Cluster in the label "group" and
// Config.Node in the label "node". Any number of nodes can share a registry if these labels differ.
// The metrics disappear when the node stops, so call Register after each Open.
//
// An error wraps [rsm.ErrInvalid].
func Register(r prometheus.Registerer, g *rsm.Group) error {
	if r == nil || g == nil {
		return fmt.Errorf("%w: the registry or the group is nil", rsm.ErrInvalid)
	}
	n := engine.Of(g)
	name := n.ClusterName()
	node := int(n.Status().Node)
	r = prometheus.WrapRegistererWith(
		prometheus.Labels{"group": name, "node": strconv.Itoa(node)}, r)
	s, err := findOrRegisterCollector(r)
	if err == nil {
		err = s.attachNode(n.Collect, g.Done())
	}
	if err != nil {
		return fmt.Errorf("%w: registering node %d of %q: %w", rsm.ErrInvalid, node, name, err)
	}
	return nil
}

// A nodeCollector holds the running node for one set of labels. A node's set of metrics changes
// over time, and a registry can neither identify nor remove such a collector. This one therefore
// stays in the registry, where the next node with the same labels finds it.
type nodeCollector struct {
	mu          sync.Mutex
	collect     func(metric.Sink)
	nodeStopped <-chan struct{}
}

func findOrRegisterCollector(r prometheus.Registerer) (*nodeCollector, error) {
	s := new(nodeCollector)
	err := r.Register(s)
	if err == nil {
		return s, r.Register(prom.Collector(s.reportMetrics))
	}
	if known, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		if s, ok := known.ExistingCollector.(*nodeCollector); ok {
			return s, nil
		}
	}
	return nil, err
}

// Describe implements prometheus.Collector. Its description only identifies the collector.
func (*nodeCollector) Describe(out chan<- *prometheus.Desc) {
	out <- prometheus.NewDesc("synod_group", "Identifies a node of a group.", nil, nil)
}

// Collect implements prometheus.Collector.
func (*nodeCollector) Collect(chan<- prometheus.Metric) {}

func (c *nodeCollector) nodeIsRunning() bool {
	return c.collect != nil && !base.Closed(c.nodeStopped)
}

func (c *nodeCollector) attachNode(collect func(metric.Sink), done <-chan struct{}) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodeIsRunning() {
		return errors.New("it is already registered: give each group its own Config.Cluster")
	}
	c.collect = collect
	c.nodeStopped = done
	return nil
}

func (c *nodeCollector) reportMetrics(out metric.Sink) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.nodeIsRunning() {
		c.collect = nil // let the node's memory be collected
		return
	}
	c.collect(out)
	version.Get().Collect(out)
}
