// Package serve implements `synod serve`, which runs one node with its client, peer and HTTP
// ports.
package serve
