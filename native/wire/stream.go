//lint:file-ignore SA1019 this module path is required

package wire

import (
	"io"

	"nhooyr.io/websocket"
)

// WriteFrom sends all of r as one binary message, without holding it in memory. It reads r no
// faster than the kernel accepts the data. After an error, the connection can no longer be used.
func (c *Conn) WriteFrom(r io.Reader) error {
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	w, err := c.webSocket.Writer(c.ctx, websocket.MessageBinary)
	if err == nil {
		_, err = io.Copy(w, r)
	}
	if err == nil {
		err = w.Close()
	}
	return wrapCloseError(err)
}
