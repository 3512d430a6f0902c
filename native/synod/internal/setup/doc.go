// Package setup implements `synod init` and `synod cert`, which write the folders that --config
// reads, and keep them current. The commands connect to no machine, and say what to copy where.
package setup
