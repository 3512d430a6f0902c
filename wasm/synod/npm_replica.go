//go:build wasip1 && npm

package main

import _ "github.com/synodlab/synod/wasm/internal/replica" // adds its exports to the program
