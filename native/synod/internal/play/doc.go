// Package play implements `synod play`, which runs a cluster of child processes and a page that
// controls them.
package play
