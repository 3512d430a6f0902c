package protocols

import (
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/sim"
)

// kvMachine adapts the production store, core/kv, to the text commands put(k,v), get(k) and
// delete(k).
type kvMachine struct {
	runConfig   *sim.Place
	store       *kv.Store
	response    kv.Response
	requestBuf  []byte
	responseBuf []byte
}

func newKVMachine(p *sim.Place) *kvMachine {
	return &kvMachine{runConfig: p, store: kv.New(kv.Limits{})}
}

func (m *kvMachine) execute(command, _ string) string {
	var buffer commandArgs
	name, args := buffer.split(command)
	key := []byte(args[0])
	var req kv.Request
	switch name {
	case "put":
		req.Op = kv.OpPut
		req.Put.Key = key
		req.Put.Value = []byte(args[1])
	case "get":
		req.Op = kv.OpRange
		req.Range.Key = key
	default:
		req.Op = kv.OpDelete
		req.Delete.Key = key
	}
	m.requestBuf = kv.AppendRequest(m.requestBuf[:0], &req)
	m.responseBuf = m.store.ApplyWithoutUsers(m.requestBuf, m.responseBuf[:0])
	if err := kv.DecodeResponse(m.responseBuf, &m.response); err != nil {
		panic("protocols: cannot decode a response from the kv store: " + err.Error())
	}
	return m.formatResponse(name)
}

// formatResponse formats the store's response to the command with the given name.
func (m *kvMachine) formatResponse(name string) string {
	switch {
	case m.response.Code != kv.OK:
		return m.response.Code.String()
	case name != "get":
		return "ok"
	case len(m.response.KVs) == 0:
		return "nothing"
	}
	return string(m.response.KVs[0].Value)
}

func (m *kvMachine) encodeState(dst []byte) []byte { return m.store.AppendState(dst) }

// fillDisplayRows shows the value of each key that the scenario's commands use.
func (m *kvMachine) fillDisplayRows(cells []sim.Cell) {
	for i := range cells {
		req := kv.Request{Op: kv.OpRange}
		req.Range.Key = []byte(m.runConfig.Machine.Keys[i])
		m.requestBuf = kv.AppendRequest(m.requestBuf[:0], &req)
		cells[i] = sim.Empty
		err := kv.DecodeResponse(m.store.ApplyWithoutUsers(m.requestBuf, nil), &m.response)
		if err == nil && m.response.Code == kv.OK && len(m.response.KVs) > 0 {
			cells[i] = sim.ValueCell(m.runConfig.Log.Names.OfBytes(m.response.KVs[0].Value))
		}
	}
}
