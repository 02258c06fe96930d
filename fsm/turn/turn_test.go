package turn

import (
	"bytes"
	"reflect"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/wire"
)

func TestEventsAreNumberedWithinTheirEntry(t *testing.T) {
	var tn Turn
	for index := id.Index(5); index < 8; index++ {
		tn.Begin(index, id.Time(index*10), id.Wall(index))
		if len(tn.Events) > 0 || len(tn.Journal.Bytes()) > 0 {
			t.Fatal("something is left of the last entry")
		}
		for sub := uint32(1); sub <= 3; sub++ {
			if got, want := tn.Emit(Event{Kind: Said, ID: id.Event{Index: 99}}), (id.Event{Index: index, Sub: sub}); got != want {
				t.Fatalf("%v, want %v", got, want)
			}
		}
		if e := tn.Events[2]; e.At != id.Time(index*10) || e.Wall != id.Wall(index) || e.ID.Sub != 3 {
			t.Fatalf("the third event is %+v, want the entry's times and the number 3", e)
		}
	}
}

// Events that callers hold are not overwritten by the next entry.
func TestNextLogEntryDoesNotOverwriteEarlierEvents(t *testing.T) {
	var tn Turn
	tn.Begin(1, 0, 0)
	tn.Emit(Event{Key: "first"})
	given := tn.Events
	tn.Begin(2, 0, 0)
	tn.Emit(Event{Key: "second"})
	if given[0].Key != "first" || given[0].ID.Index != 1 {
		t.Fatalf("the event of the earlier turn has become %+v, want it unchanged", given[0])
	}
}

// The hash must cover every Event field, except for fields that are derived from other hashed data. The ID and the
// times are derived from the event order and the entry's timestamp. The Command and Began fields are copied from the
// session's row.
func TestEventHashCoversEveryField(t *testing.T) {
	encode := func(e Event) []byte {
		var enc wire.Encoder
		e.Encode(&enc)
		return bytes.Clone(enc.Bytes())
	}
	zero := encode(Event{})
	typ := reflect.TypeFor[Event]()
	for i := range typ.NumField() {
		var e Event
		f := reflect.ValueOf(&e).Elem().Field(i)
		switch f.Kind() {
		case reflect.String:
			f.SetString("x")
		case reflect.Bool:
			f.SetBool(true)
		case reflect.Uint8, reflect.Uint64:
			f.SetUint(1)
		case reflect.Int64:
			f.SetInt(1)
		case reflect.Struct:
			f.Field(1).SetUint(1)
		}
		name := typ.Field(i).Name
		excluded := name == "ID" || name == "At" || name == "Wall" || name == "Command" || name == "Began"
		if bytes.Equal(encode(e), zero) != excluded {
			t.Errorf("%s: in the hash is %v", name, !excluded)
		}
	}
}
