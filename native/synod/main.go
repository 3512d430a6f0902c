// Command synod runs, draws and checks consensus scenarios, and serves a replicated key-value store
// that is compatible with etcd.
package main

import "github.com/synodlab/synod/native/synod/internal/app"

func main() { app.Main() }
