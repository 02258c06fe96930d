package table

import (
	"slices"
	"testing"

	"moniker/fsm/wire"
)

type dictionaryRow struct{ text, meaning string }

func (r dictionaryRow) Key() string                     { return r.text }
func (r *dictionaryRow) Code(x *wire.Coder)             { wire.String(x, &r.text, 10) }
func (r *dictionaryRow) serializeMeaning(x *wire.Coder) { wire.String(x, &r.meaning, 10) }

func TestDeprecatedTableTypeDecodesDataEncodedByMap(t *testing.T) {
	cost := func(w dictionaryRow) int { return len(w.meaning) }
	from := NewTextMap[string](cost)
	from.Put(dictionaryRow{"b", "second"})
	from.Put(dictionaryRow{"a", "first"})
	var e wire.Encoder
	RowsPart(Names, from, nil).Code(e.Coder())
	ColumnPart(Purposes, from, (*dictionaryRow).serializeMeaning, nil).Code(e.Coder())

	to := ByText[string, dictionaryRow]().Counted(cost)
	d := wire.NewDecoder(e.Bytes())
	Rows(Names, &to, nil).Code(d.Coder())
	Column(Purposes, &to, (*dictionaryRow).serializeMeaning, nil).Code(d.Coder())
	if err := d.Done(); err != nil {
		t.Fatal(err)
	}
	want := []dictionaryRow{{"a", "first"}, {"b", "second"}}
	if got := to.Sorted(); !slices.Equal(got, want) || to.Bytes() != 11 {
		t.Errorf("the table has %v of %d bytes, want %v of 11", got, to.Bytes(), want)
	}
}
