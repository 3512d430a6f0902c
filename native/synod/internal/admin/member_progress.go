package admin

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

const (
	// progressInterval is the interval between progress updates. progressBarDelay is the delay
	// before the first update, because most changes finish immediately.
	progressInterval, progressBarDelay = 500 * time.Millisecond, time.Second
	progressBarWidth                   = 24
)

// catchUpProgress renders the progress of a node that has to catch up before it can vote.
type catchUpProgress struct {
	node      uint8
	startedAt time.Time
	maxLag    int64 // the largest lag seen so far, in slots
}

// formatLine returns the progress line for the latest member list a, which is nil if the request
// failed.
func (c *catchUpProgress) formatLine(a *adminapi.MemberAnswer, now time.Time) string {
	waited := now.Sub(c.startedAt).Round(time.Second)
	if a != nil {
		for _, m := range a.Members {
			switch {
			case m.Node != c.node || !m.Up:
			case m.Behind == nil:
				return fmt.Sprintf("node %d is starting to catch up, %v", c.node, waited)
			default:
				c.maxLag = max(c.maxLag, *m.Behind, 1)
				full := int((c.maxLag - *m.Behind) * progressBarWidth / c.maxLag)
				return fmt.Sprintf("[%s%s] node %d is %d slots behind, %v",
					strings.Repeat("█", full), strings.Repeat("·", progressBarWidth-full), c.node,
					*m.Behind, waited)
			}
		}
	}
	return fmt.Sprintf("node %d is not connected, %v: start it and check its --peers", c.node,
		waited)
}

// showCatchUpProgress shows a node's progress on w, if w is a terminal. Calling end stops the
// updates and clears the line.
func (f *memberFlags) showCatchUpProgress(ctx context.Context, w io.Writer,
	node uint8) (end func()) {
	if !cli.IsTerminal(w) || node == 0 {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var work sync.WaitGroup
	work.Go(func() {
		c := catchUpProgress{node: node, startedAt: time.Now()}
		for wait := progressBarDelay; ; wait = progressInterval {
			select {
			case <-ctx.Done():
				cli.Redraw(w, "")
				return
			case <-time.After(wait):
			}

			a, err := remote.SendMemberRequest(ctx, &f.connection, f.endpoint,
				&adminapi.MemberRequest{Op: "list"})
			if err != nil {
				a = nil
			}
			if ctx.Err() == nil {
				cli.Redraw(w, c.formatLine(a, time.Now()))
			}
		}
	})

	return func() {
		cancel()
		work.Wait()
	}
}
