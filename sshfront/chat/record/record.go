// Package record defines the JSON objects that programs receive for messages, other events, rooms and users. Exec
// commands and bots use the same objects.
//
// The names of fields and events are a stable API. New names may be added, but existing names never change. Field
// names match those of `admin watch --json` wherever the meaning is the same. Fields that do not apply to an object
// are omitted.
//
// The package does not check who may read a place. Callers must check access against the state before they output an
// event.
package record

import (
	"strconv"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
)

// ID is the stable ID of an event: "1042-1" is the first event of log entry 1042. Later events
// have larger numbers, on every node and also after a restore. The zero ID means none.
type ID id.Event

// String returns the ID as programs see it, and "" for the zero ID.
func (i ID) String() string {
	text, _ := i.MarshalText()
	return string(text)
}

// MarshalText implements encoding.TextMarshaler.
func (i ID) MarshalText() ([]byte, error) {
	if i == (ID{}) {
		return nil, nil
	}
	text := append(strconv.AppendUint(nil, uint64(i.Index), 10), '-')
	return strconv.AppendUint(text, uint64(i.Sub), 10), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (i *ID) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*i = ID{}
		return nil
	}
	entry, number, _ := strings.Cut(string(text), "-")
	index, err := strconv.ParseUint(entry, 10, 64)
	sub, err2 := strconv.ParseUint(number, 10, 32)
	if err != nil || err2 != nil || (sub > 0 && number[0] == '0') { // reject a leading zero, because 2026-01 is a month
		return lang.New("an ID of an event is two numbers, such as 1042-1")
	}
	*i = ID{Index: id.Index(index), Sub: uint32(sub)}
	return nil
}

// Time is a timestamp from the leader's wall clock. It is encoded in RFC 3339 format, in UTC and with second
// precision.
type Time id.Wall

// MarshalText implements encoding.TextMarshaler.
func (t Time) MarshalText() ([]byte, error) {
	return fsmtime.ToTime(id.Wall(t)).UTC().AppendFormat(nil, time.RFC3339), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Time) UnmarshalText(text []byte) error {
	at, err := time.Parse(time.RFC3339, string(text))
	if err != nil {
		return err
	}
	*t = Time(fsmtime.FromTime(at))
	return nil
}
