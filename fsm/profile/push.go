package profile

import (
	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

func (r *Row) serializePushTopic(x *wire.Coder) { wire.String(x, &r.PushTopic, MaxValue) }

func (r *Row) serializePushTopicExposed(x *wire.Coder) { x.Bool(&r.PushTopicExposed) }

// SetPush stores an identity's "push" preference and topic. The topic must be empty if the value is empty, and must not
// be an exposed one.
func (t *Table) SetPush(tn *turn.Turn, who id.Identity, value, topic string) {
	if t.OfUser(who).PushTopicExposed {
		t.SetPushTopicExposed(tn, who, false)
	}
	t.Set(tn, who, Value{Push, value})
	r := t.OfUser(who)
	r.PushTopic = topic
	t.put(tn, r)
	r.serializePushTopic(tn.Journal.Put(table.PushTopics))
}

// SetPushTopicExposed sets Row.PushTopicExposed for an identity that has a topic.
func (t *Table) SetPushTopicExposed(tn *turn.Turn, who id.Identity, exposed bool) {
	r := t.OfUser(who)
	r.PushTopicExposed = exposed
	t.put(tn, r)
	r.serializePushTopicExposed(tn.Journal.Put(table.ExposedPushTopics))
}

// WithPushTopic returns the users in one shard (see lease.Groups) who have a topic, in no particular order.
func (t *Table) WithPushTopic(group int) (all []Row) {
	for r := range t.rows.Shard(group) {
		if r.PushTopic != "" {
			all = append(all, r)
		}
	}
	return all
}
