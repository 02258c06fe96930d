package table

import (
	"slices"
	"testing"

	"moniker/fsm/wire"
)

type word struct{ text, meaning string }

func (w word) Key() string                { return w.text }
func (w *word) Code(x *wire.Coder)        { wire.String(x, &w.text, 10) }
func (w *word) codeMeaning(x *wire.Coder) { wire.String(x, &w.meaning, 10) }

func TestDeprecatedTableReadsWhatAMapWrites(t *testing.T) {
	cost := func(w word) int { return len(w.meaning) }
	from := NewTextMap[string](cost)
	from.Put(word{"b", "second"})
	from.Put(word{"a", "first"})
	var e wire.Encoder
	RowsPart(Names, from, nil).Code(e.Coder())
	ColumnPart(Purposes, from, (*word).codeMeaning, nil).Code(e.Coder())

	to := ByText[string, word]().Counted(cost)
	d := wire.NewDecoder(e.Bytes())
	Rows(Names, &to, nil).Code(d.Coder())
	Column(Purposes, &to, (*word).codeMeaning, nil).Code(d.Coder())
	if err := d.Done(); err != nil {
		t.Fatal(err)
	}
	want := []word{{"a", "first"}, {"b", "second"}}
	if got := to.Sorted(); !slices.Equal(got, want) || to.Bytes() != 11 {
		t.Errorf("the table has %v of %d bytes, want %v of 11", got, to.Bytes(), want)
	}
}
