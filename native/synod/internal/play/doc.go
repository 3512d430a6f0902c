// Package play implements `synod play`, which runs a cluster of child processes and a page that
// controls them. On a temporary cluster, the page can also run steps, each of which injects a fault
// and measures its effect on a client.
package play
