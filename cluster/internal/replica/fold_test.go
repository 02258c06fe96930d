package replica

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

var foldSeeds = []string{
	"", "SHA256:", "SHA256:SHA256:SHA256:",
	"SHA256:" + strings.Repeat("a", 42), "SHA256:" + strings.Repeat("a", 43),
	strings.Repeat("SHA256:"+strings.Repeat("a", 43), 3),
	"x SHA256:" + strings.Repeat("a", 43) + " y SHA256:" + strings.Repeat("b", 43) + " z SHA256:" + strings.Repeat("a", 43) + " SHA256:" + strings.Repeat("b", 43) + "SHA",
	strings.Repeat("\x00\xff\x01", 100),
}

// fold folds b, which it gives to the folder in pieces of this size.
func fold(t testing.TB, b []byte, cuts bool, piece int) []byte {
	t.Helper()
	var out bytes.Buffer
	f := newFolder(&out, cuts)
	for p := range slices.Chunk(b, piece) {
		if err := f.write(p); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func unfold(r io.Reader) (all []byte, err error) {
	u := newUnfolder(r)
	for {
		b, err := u.next()
		if err != nil || len(b) == 0 {
			return all, err
		}
		all = append(all, b...)
	}
}

// The bytes come back exactly, whatever the size of the pieces, and a repeated identity is
// stored once.
func TestUnfoldReturnsWhatWasFolded(t *testing.T) {
	long := strings.Repeat("0123456789", 3*foldedPiece/10)
	who := "SHA256:" + strings.Repeat("a", 43)
	for _, s := range append(foldSeeds, long, who+long+who+long, long[3:]+who[:20], strings.Repeat(who+"12345", 5000)) {
		for _, piece := range []int{1, 49, 4096, len(s) + 1} {
			for _, cuts := range []bool{false, true} {
				folded := fold(t, []byte(s), cuts, piece)
				if back, err := unfold(bytes.NewReader(folded)); err != nil || string(back) != s {
					t.Errorf("%d bytes, %.80q, come back as %d bytes: %v", len(s), s, len(back), err)
				}
				if !cuts && !bytes.Equal(folded, fold(t, []byte(s), cuts, len(s)+1)) {
					t.Errorf("%d bytes, %.80q, are folded otherwise in pieces of %d", len(s), s, piece)
				}
			}
		}
	}
	if n := len(fold(t, []byte(strings.Repeat(who, 3)), false, 100)); n > identityLen+10 {
		t.Errorf("of three times the same are %d bytes left", n)
	}
}

// Release 0.1.0 reads this, so its bytes may not change.
func TestFoldedFormIsStable(t *testing.T) {
	a, b := "SHA256:"+strings.Repeat("a", 43), "SHA256:"+strings.Repeat("b", 43)
	long := strings.Repeat("-", 2*foldedPiece)
	got := fold(t, []byte("x"+a+b+a+"y"+b+long), false, 1000)
	want := "\x65x" + a + b + "\x64" + "\x01y" + "\x65" + "\x80\x80\x08" + long + "\x00"
	if string(got) != want {
		t.Errorf("%.300q, want %.300q", got, want)
	}
}

// The unfolder refuses input that no folder can have made.
func TestUnfoldRefusesMalformedInput(t *testing.T) {
	who := "SHA256:" + strings.Repeat("a", 43)
	for what, c := range map[string]struct {
		in   string
		want error
	}{
		"a length beyond all":      {"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", io.ErrUnexpectedEOF},
		"before the beginning":     {"\x01x\x32\x00\x00", errFolded},
		"nearer than itself":       {string(rune(len(who))) + who + "\x31\x00\x00", errFolded},
		"the one before the last":  {string(rune(len(who))) + who + "\x32\x00\x64\x00\x00", errFolded},
		"more behind the end":      {"\x02hi\x00\x00", errFolded},
		"nothing":                  {"", io.ErrUnexpectedEOF},
		"an end within a part":     {"\x04hi", io.ErrUnexpectedEOF},
		"an end before a distance": {"\x02hi", io.ErrUnexpectedEOF},
		"an end after a distance":  {string(rune(len(who))) + who + "\x32", io.ErrUnexpectedEOF},
	} {
		if _, err := unfold(strings.NewReader(c.in)); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", what, err, c.want)
		}
	}
}

func FuzzFold(f *testing.F) {
	for _, s := range foldSeeds {
		f.Add([]byte(s))
		f.Add(fold(f, []byte(s), true, 100))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		back, err := unfold(bytes.NewReader(fold(t, b, len(b)%2 == 0, 7)))
		if err != nil || !bytes.Equal(back, b) {
			t.Fatalf("%q comes back as %q: %v", b, back, err)
		}
		_, _ = unfold(bytes.NewReader(b))
	})
}
