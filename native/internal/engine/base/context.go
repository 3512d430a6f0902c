package base

import "github.com/synodlab/synod/native/internal/engine/recording"

// A Context holds the state that all components of one event loop share. A component's constructor
// copies the fields that it needs, and takes every other component that it uses as an argument.
type Context struct {
	Config   *Config
	Turn     *Turn
	Core     *recording.Core // open once the cluster's initial configuration is known
	Counters *Counters
}

// NewContext returns the Context of a new event loop. Config.Fill must have been called on c.
func NewContext(c *Config) Context {
	return Context{c, NewTurn(c), recording.New(c.Logger), new(Counters)}
}
