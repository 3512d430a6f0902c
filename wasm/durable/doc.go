// Package durable lets you run a Go state machine in a Cloudflare Worker. It keeps the
// state in three Durable Objects, and accepts the same types as
// [github.com/synodlab/synod/native/rsm], except for machines on disk.
//
// A Worker consists of two Go programs:
//
//   - The machine's program calls [Register]. Build it with GOOS=wasip1 and -buildmode=c-shared.
//     Each Durable Object runs its own instance.
//   - The handler's program uses github.com/syumai/workers, and calls a [Group]. Build it with
//     GOOS=js.
//
// The functions goMachine and goWorker of the npm package connect both to the class Replicated,
// which provides consensus, storage, versions, backups and recovery. The tutorial is in
// wasm/docs/go.md.
package durable
