package profile

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

func (r *Row) serializePushTopic(x *wire.Coder) { wire.String(x, &r.PushTopic, MaxValue) }

// SetPush stores an identity's "push" preference and topic. The topic must be empty if the value is empty.
func (t *Table) SetPush(tn *turn.Turn, who id.Identity, value, topic string) {
	t.Set(tn, who, Value{Push, value})
	r := t.Of(who)
	r.PushTopic = topic
	t.put(tn, r)
	r.serializePushTopic(tn.Journal.Put(table.PushTopics))
}
