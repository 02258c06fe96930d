package irc

import (
	"testing"

	"moniker/fsm/id"
)

func TestDeliveryTrackingEvictsOrdinaryMessagesBeforeMentions(t *testing.T) {
	all := deliveries{}
	room, conversation := place{room: "#ops"}, place{partner: "bob"}
	const n = 3 * maxDeliveries
	for i := range id.Index(n) {
		all.add(room, delivery{id: id.Event{Index: i}, forUser: i == 1})
		all.add(conversation, delivery{id: id.Event{Index: i}, forUser: true})
	}
	if _, kept := all.find(room, id.Event{Index: 1}); !kept {
		t.Error("the mention is forgotten")
	}
	for p, list := range all {
		if len(list) > maxDeliveries+pageSize || all.lastID(p).Index != n-1 {
			t.Errorf("%v has %d deliveries up to %v", p, len(list), all.lastID(p))
		}
	}
}
