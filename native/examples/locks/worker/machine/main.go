// Machine is the program that runs in each Durable Object.
package main

import (
	_ "time/tzdata" // A Worker has no time zone files for time.LoadLocation.

	"github.com/synodlab/synod/wasm/durable"

	"github.com/synodlab/synod/native/examples/locks/internal/locks"
)

func init() { durable.Register(locks.New, (*locks.Table).Describe) }

func main() {} // It never runs.
