package resume

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/sshfront/terminal/line"
	"moniker/test/support/fake"
)

// fullState returns the largest state that a session can produce.
func fullState() State {
	long := strings.Repeat("🎉", 4000)
	history := slices.Repeat([]string{strings.Repeat("<", 327)}, 100)
	return State{
		Who:   &Who{Nick: "alice", Stream: "stream", Sessions: make([]id.Session, 8)},
		Where: &Where{Place: "#lobby", Room: "#lobby"},
		Shown: &Shown{Reads: makeReadPositions(1000)},
		Typed: &Typed{Lines: slices.Repeat([]Line{{ID: "a", Text: long}}, 21), Back: slices.Repeat([]string{"a, [b]"}, 52)},
		Live: &line.Live{
			Draft: strings.Repeat(`",`, line.DefaultLimit/2), Latest: make([]string, 400), Pending: slices.Repeat([]string{long[:1024]}, 64),
		},
		History: &history,
	}
}

func makeReadPositions(n int) (all []Read) {
	for i := range n {
		all = append(all, Read{Place: fmt.Sprintf("@%050d|%050d", i, i)})
	}
	return all
}

func marshal(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return data
}

// jsonArray returns a JSON list of n items.
func jsonArray(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

func TestDecodeAcceptsLargestStateThatSessionProduces(t *testing.T) {
	want := fullState()
	data := append([]byte(`{"later":{"field":[1,2]},`), marshal(want)[1:]...)
	if got, err := Decode(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("a state of %d bytes is not decoded as it was: %v", len(data), err)
	}
}

func oversizedStates() []string {
	name, text := `"`+strings.Repeat("a", maxName+1)+`"`, `"`+strings.Repeat("a", maxText+1)+`"`
	return []string{
		`{"typed":{"lines":` + jsonArray("{}", 340_000) + `}}`,
		`{"trouble":"\\","typed":{"lines":` + jsonArray("{}", 340_000) + `,"lines":[]}}`,
		`{"typed":{"lines":` + jsonArray("{}", maxValues-10) + `}}`,
		`{"typed":{"back":` + jsonArray(`""`, maxLines+1) + `}}`,
		`{"typed":{"lines":[{"text":` + text + `}]}}`,
		`{"who":{"sessions":` + jsonArray("{}", maxLines+1) + `}}`,
		`{"who":{"name":` + name + `}}`,
		`{"where":{"place":` + name + `}}`,
		`{"shown":{"reads":` + jsonArray("{}", maxReads+1) + `}}`,
		`{"shown":{"reads":[{"place":` + name + `}]}}`,
		`{"live":{"draft":` + text + `}}`,
		`{"live":{"latest":` + jsonArray(`""`, maxItems+1) + `}}`,
		`{"history":` + jsonArray(`""`, maxItems+1) + `}`,
		`{"trouble":` + name + `}`,
		`{"later":"` + strings.Repeat("a", MaxStateBytes) + `"}`,
	}
}

func TestOversizedStateIsRefused(t *testing.T) {
	for _, state := range oversizedStates() {
		if _, err := Decode([]byte(state)); err == nil || !json.Valid([]byte(state)) {
			t.Errorf("%.60s: %v", state, err)
		}
	}
}

// FuzzDecodeState checks that Decode allocates in proportion to its input, with a fixed cap on allocations for lists.
func FuzzDecodeState(f *testing.F) {
	f.Add([]byte(`{"who":{"name":"a","sessions":[{}]},"shown":{"reads":[{}]},"typed":{"lines":[{}],"back":[""]},"history":[""]}`), []byte{}, uint16(0), uint32(0))
	f.Add([]byte(`{"typed":{"lines":[{}]}}`), []byte(`{},`), uint16(19), uint32(340_000))
	f.Add([]byte(`{"typed":{"lines":[{}]}}`), []byte(`{},`), uint16(19), uint32(maxValues-10))
	f.Add([]byte(`{"live":{"draft":""}}`), []byte("\xff"), uint16(18), uint32(1_000_000))
	f.Add([]byte(`{"":{?}}`), []byte("\xff"), uint16(2), uint32(1_000_000)) // the error repeats the field's name
	f.Add([]byte(`{"":{?}}`), []byte("/"), uint16(2), uint32(1_000_000))
	f.Add([]byte(`{"later":}`), []byte(`{"a":`), uint16(9), uint32(100_000))
	// The fuzzer makes short inputs, so the target repeats a piece of them.
	f.Fuzz(func(t *testing.T, frame, piece []byte, at uint16, times uint32) {
		n := int(times) % (MaxStateBytes/max(len(piece), 1) + 2)
		data := slices.Insert(slices.Clone(frame), min(int(at), len(frame)), slices.Repeat(piece, n)...)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		state, err := Decode(data)
		runtime.ReadMemStats(&after)
		limit := 64<<10 + min(200*len(data), 4<<20) + 24*len(data) // encoding/json copies a field's name several times, into buffers that grow
		if spent := after.TotalAlloc - before.TotalAlloc; spent > uint64(limit) {
			t.Fatalf("%d bytes of input took %d of memory", len(data), spent)
		}
		if field := state.oversizedField(); field != "" || err != nil && state != (State{}) {
			t.Fatalf("Decode returns a state with too much in %q, or beside the error %v", field, err)
		}
	})
}

func TestEncodeDropsNonessentialDataFromOversizedState(t *testing.T) {
	manyPlaces, longHistory := fullState(), fullState()
	manyPlaces.Shown.Reads = makeReadPositions(maxReads + 1)
	*longHistory.History = slices.Repeat([]string{strings.Repeat("a", 10_000)}, 100)
	for state, hasHistory := range map[*State]bool{&manyPlaces: true, &longHistory: false} {
		h := rawState{}
		if err := h.merge(marshal(state)); err != nil {
			t.Fatal(err)
		}
		data, _ := h.encode()
		got, err := Decode(data)
		if err != nil || !reflect.DeepEqual(got.Typed, state.Typed) || !reflect.DeepEqual(got.Live, state.Live) || (got.History != nil) != hasHistory {
			t.Errorf("with history %v: the state lost too much or too little: %v", hasHistory, err)
		}
	}
}

func TestClientExitsAndPrintsUnsentTextIfStateIsTooLarge(t *testing.T) {
	typed := Typed{Back: append(slices.Repeat([]string{strings.Repeat("<", 4000)}, 50), "my last line")}
	dies, next := startScriptedNode(t, AppendJSON(nil, Fields, State{Typed: &typed})), startScriptedNode(t, AppendJSON(nil, End, Ending{}))
	ctx, cancel := context.WithTimeout(t.Context(), fake.Patience)
	defer cancel()
	var screen fake.Tape
	status, err := Run(ctx, Config{
		Nodes: []string{dies, next},
		Dial:  dialScriptedNode,
		Open: func(string) (Terminal, error) {
			return Terminal{Screen: &screen, Term: "xterm", Size: func() (int, int) { return 80, 24 }}, nil
		},
	})
	if status != exitFailed || !strings.Contains(fmt.Sprint(err), "cannot move to another node") {
		t.Errorf("status %d: %v", status, err)
	}
	if !strings.Contains(screen.String(), "Not sent: my last line") {
		t.Error("the unsent text is not shown")
	}
}
