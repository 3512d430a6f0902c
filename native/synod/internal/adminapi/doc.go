// Package adminapi defines the gRPC services through which `synod status`, `member` and `trace`
// talk to a node, and implements the node's side of them.
package adminapi
