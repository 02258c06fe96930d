package replica

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

var dedupSeeds = []string{
	"", "SHA256:", "SHA256:SHA256:SHA256:",
	"SHA256:" + strings.Repeat("a", 42), "SHA256:" + strings.Repeat("a", 43),
	strings.Repeat("SHA256:"+strings.Repeat("a", 43), 3),
	"x SHA256:" + strings.Repeat("a", 43) + " y SHA256:" + strings.Repeat("b", 43) + " z SHA256:" + strings.Repeat("a", 43) + " SHA256:" + strings.Repeat("b", 43) + "SHA",
	strings.Repeat("\x00\xff\x01", 100),
}

// dedupEncode feeds b to a dedupEncoder in chunks of the given size and returns the output.
func dedupEncode(t testing.TB, b []byte, chunkSize int) []byte {
	t.Helper()
	var out bytes.Buffer
	f := newDedupEncoder(&out)
	for p := range slices.Chunk(b, chunkSize) {
		if err := f.write(p); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func dedupDecode(r io.Reader) (all []byte, err error) {
	u := newDedupDecoder(r)
	for {
		b, err := u.next()
		if err != nil || len(b) == 0 {
			return all, err
		}
		all = append(all, b...)
	}
}

// Decoding restores the input exactly for every chunk size, and a repeated identity is stored only once.
func TestDedupRoundTrip(t *testing.T) {
	long := strings.Repeat("0123456789", 3*dedupBufferSize/10)
	who := "SHA256:" + strings.Repeat("a", 43)
	for _, s := range append(dedupSeeds, long, who+long+who+long, long[3:]+who[:20], strings.Repeat(who+"12345", 5000)) {
		for _, chunkSize := range []int{1, 49, 4096, len(s) + 1} {
			folded := dedupEncode(t, []byte(s), chunkSize)
			if back, err := dedupDecode(bytes.NewReader(folded)); err != nil || string(back) != s {
				t.Errorf("%d bytes, %.80q, come back as %d bytes: %v", len(s), s, len(back), err)
			}
			if len(s) < dedupBufferSize && !bytes.Equal(folded, dedupEncode(t, []byte(s), len(s)+1)) {
				t.Errorf("%d bytes, %.80q, are folded otherwise in pieces of %d", len(s), s, chunkSize)
			}
		}
	}
	if n := len(dedupEncode(t, []byte(strings.Repeat(who, 3)), 100)); n > identityLen+10 {
		t.Errorf("of three times the same are %d bytes left", n)
	}
}

// The encoding must not change, because stored snapshots have it.
func TestDedupFormatIsStable(t *testing.T) {
	a, b := "SHA256:"+strings.Repeat("a", 43), "SHA256:"+strings.Repeat("b", 43)
	long := strings.Repeat("-", 2*dedupBufferSize)
	plain, start := "x"+a+b+a+"y"+b+long, "\x65x"+a+b+"\x64"+"\x01y"+"\x65"
	split := start + "\xfa\xff\x07" + long[6:] + "\x01" + "\x06" + long[:6] + "\x00"
	if got := dedupEncode(t, []byte(plain), len(plain)); string(got) != split {
		t.Errorf("%.300q, want %.300q", got, split)
	}
	for name, folded := range map[string]string{"split": split, "in one piece": start + "\x80\x80\x08" + long + "\x00"} {
		if got, err := dedupDecode(strings.NewReader(folded)); err != nil || string(got) != plain {
			t.Errorf("with the long part %s: %.300q, %v", name, got, err)
		}
	}
}

// The decoder rejects input that the encoder could not have produced.
func TestDedupDecoderRejectsMalformedInput(t *testing.T) {
	who := "SHA256:" + strings.Repeat("a", 43)
	for what, c := range map[string]struct {
		in   string
		want error
	}{
		"a length beyond all":      {"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", io.ErrUnexpectedEOF},
		"before the beginning":     {"\x01x\x32\x00\x00", errMalformedDedup},
		"nearer than itself":       {string(rune(len(who))) + who + "\x31\x00\x00", errMalformedDedup},
		"the one before the last":  {string(rune(len(who))) + who + "\x32\x00\x64\x00\x00", errMalformedDedup},
		"more behind the end":      {"\x02hi\x00\x00", errMalformedDedup},
		"nothing":                  {"", io.ErrUnexpectedEOF},
		"an end within a part":     {"\x04hi", io.ErrUnexpectedEOF},
		"an end before a distance": {"\x02hi", io.ErrUnexpectedEOF},
		"an end after a distance":  {string(rune(len(who))) + who + "\x32", io.ErrUnexpectedEOF},
	} {
		if _, err := dedupDecode(strings.NewReader(c.in)); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", what, err, c.want)
		}
	}
}

func FuzzFold(f *testing.F) {
	for _, s := range dedupSeeds {
		f.Add([]byte(s))
		f.Add(dedupEncode(f, []byte(s), 100))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		back, err := dedupDecode(bytes.NewReader(dedupEncode(t, b, 7)))
		if err != nil || !bytes.Equal(back, b) {
			t.Fatalf("%q comes back as %q: %v", b, back, err)
		}
		_, _ = dedupDecode(bytes.NewReader(b))
	})
}
