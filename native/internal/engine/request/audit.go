package request

import (
	"errors"
	"maps"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

// This file reports the outcomes of this node's commands to Config.Auditor.

// maxUnconfirmed limits the commands whose senders are remembered after they have stopped waiting.
const maxUnconfirmed = 4 * base.PendingCommands

// audit reports a command that is about to be answered, unless it is known to have had no effect.
func (k *Proposals) audit(p *Proposal, r *base.Result) {
	a := k.cfg.Auditor
	refused := r.Err != nil && !errors.Is(r.Err, base.ErrUnknownOutcome)
	if a == nil || !a.Wants(p.command) || refused {
		return
	}
	sender := p.sender()
	a.Record(k.loopTurn.Wall, sender, p.command, *r)
	if r.Err != nil && len(k.unconfirmed) < maxUnconfirmed {
		sender.OnShared = nil // it would keep the call in memory
		k.unconfirmed[p.id] = sender
	}
}

// auditLateResult reports an executed command if it was answered with an unknown outcome before.
func (k *Proposals) auditLateResult(e *paxos.Entry, r *base.Result) {
	id := frame.ID{Client: e.Client, Seq: e.Seq}
	if sender, found := k.unconfirmed[id]; found && !r.Forgotten {
		delete(k.unconfirmed, id)
		k.cfg.Auditor.Record(k.loopTurn.Wall, sender, e.Data, *r)
	}
	// Now and then, forget the commands that the session table would no longer execute.
	if id.Client == k.clientID && id.Seq%(base.PendingCommands/4) == 0 {
		maps.DeleteFunc(k.unconfirmed, func(old frame.ID, _ base.Sender) bool {
			return old.Seq+2*base.PendingCommands < id.Seq
		})
	}
}
