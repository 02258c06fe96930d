package render

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/markup"
	"moniker/test/support/long"
)

// randomField returns a random value for the named field of Style. Add a case here for every new Style field, so that
// the tests can check that the Cache takes the field into account. The tests fail if a case is missing.
func randomField(r *rand.Rand, name string) any {
	zones := []*time.Location{nil, time.UTC, time.FixedZone("E", 3600), time.FixedZone("LMT", -1234)}
	flag := r.IntN(2) == 0
	switch name {
	case "Width":
		return []int{0, 2, 30, 60, 80}[r.IntN(5)]
	case "Color", "Few", "Wide", "NoMarkdown", "NoEmoji", "CRLF":
		return flag
	case "Theme":
		return Theme(r.IntN(len(Themes())))
	case "Ground":
		return Ground(r.IntN(3))
	case "Stamps":
		return Stamps(r.IntN(len(ClockStyles())))
	case "Nick", "Keywords":
		return []string{"", "alice", "bob"}[r.IntN(3)]
	case "Words":
		return [][]string{nil, nil, {"disk"}, {"so", "DISK"}}[r.IntN(4)]
	case "Reader":
		return []*markup.Reader{nil, reader, otherReader}[r.IntN(3)]
	case "Lang":
		return []lang.Lang{"", lang.English, lang.Chinese}[r.IntN(3)]
	case "Zone":
		return zones[r.IntN(len(zones))]
	}
	return nil
}

var (
	reader      = markup.NewReader(time.Now)
	otherReader = markup.NewReader(time.Now)
)

func randomStyle(t *testing.T, r *rand.Rand) (st Style) {
	v := reflect.ValueOf(&st).Elem()
	for i := range v.NumField() {
		name := v.Type().Field(i).Name
		switch x := randomField(r, name); {
		case x == nil:
			t.Fatalf("Style.%s: add its values to randomField, and the field to styleKey if it changes how a message is drawn", name)
		case !reflect.ValueOf(x).IsZero():
			v.Field(i).Set(reflect.ValueOf(x))
		}
	}
	return st
}

func randomMessage(r *rand.Rand) Said {
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	return Said{
		Clock: pick("", "10:33", "10:33:07", "Tue 10:33"), Nick: pick("bob", "#ops bob", "[bob]", "爱丽丝", "*"),
		By: pick("", "SHA256:a", "SHA256:b"), Bare: r.IntN(3) == 0,
		Text: pick("", "the **disk** is :tada: full", "@alice so: is the disk?", "a\nb", "`alice` 你好", strings.Repeat("disk ", 20), "```go\nvar disk int\n```"),
		Note: pick("", "", "(edited)", "(so)"),
	}
}

// mutateOneField returns base with at most one field copied from x, so that the tests often look up nearly identical
// cache keys.
func mutateOneField[T any](r *rand.Rand, base, x T) T {
	v := reflect.ValueOf(&base).Elem()
	if i := r.IntN(v.NumField() + 1); i < v.NumField() {
		v.Field(i).Set(reflect.ValueOf(x).Field(i))
	}
	return base
}

// Cached output must equal uncached output for every user, including when the message mentions the user, was written
// by the user, or contains the user's search words.
func TestCachedOutputMatchesUncachedRendering(t *testing.T) {
	long.SkipIfShort(t, "it draws many messages")
	for seed := range long.Size[uint64](3, 3, 10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c, r := NewCache(), rand.New(rand.NewPCG(seed, 0))
			base, hello := randomStyle(t, r), randomMessage(r)
			var wg sync.WaitGroup
			for user := range uint64(3) {
				wg.Go(func() {
					r := rand.New(rand.NewPCG(seed, user))
					for range 1_000 {
						st, s := mutateOneField(r, base, randomStyle(t, r)), mutateOneField(r, hello, randomMessage(r))
						mark, own := byte(' '), r.IntN(4) == 0
						if r.IntN(4) == 0 {
							mark = '>'
						}
						want := s.draw([]byte("before"), &st, mark, own)
						for range 2 {
							if got := c.Message([]byte("before"), &st, s, mark, own); !bytes.Equal(got, want) {
								t.Errorf("%+v, %+v, %q, %v: %q, want %q", st, s, mark, own, got, want)
								return
							}
						}
						at := time.Unix(86_399*(r.Int64N(5)-2), r.Int64N(1e9))
						if text, day := c.Stamp(&st, at); text != st.Stamp(at, at) || day != st.Day(at) {
							t.Errorf("%v in %v: %q on day %d", at, st.Zone, text, day)
							return
						}
					}
				})
			}
			wg.Wait()
		})
	}
}

// Every Style field that affects rendering must have a field of the same name in styleKey.
func TestStyleKeyHasAllFieldsOfStyle(t *testing.T) {
	typ := reflect.TypeFor[styleKey]()
	var names []string
	for field := range reflect.TypeFor[Style]().Fields() {
		switch name := field.Name; name {
		case "Nick", "Keywords", "Words": // these fields need not be in the cache key, because the messages that they affect are never cached
		case "Zone", "Lang": // these fields affect only the timestamp, which is in the cache key as Said.Clock
		default:
			names = append(names, strings.ToLower(name))
		}
	}
	for field := range typ.Fields() {
		if at := slices.Index(names, strings.ToLower(field.Name)); at >= 0 {
			names = slices.Delete(names, at, at+1)
		}
	}
	if len(names) > 0 {
		t.Errorf("styleKey lacks the fields %q", names)
	}
}

// The cache stores only messages that look the same to many users, and has a maximum size.
func TestCacheIsBounded(t *testing.T) {
	c := NewCache()
	st := Style{Width: 80, Color: true, Nick: "alice"}
	kept := func() (n, size int) {
		for i := range c.drawn.sets {
			for j := range c.drawn.sets[i].slots {
				if p := c.drawn.sets[i].slots[j].Load(); p != nil {
					n, size = n+1, size+len(p.value)+len(p.key.line.Text)+len(p.key.line.Note)
				}
			}
		}
		return n, size
	}
	c.Message(nil, &st, Said{Text: "alice: mine"}, '>', false)
	c.Message(nil, &st, Said{Text: "my own"}, ' ', true)
	searchStyle := st
	searchStyle.Words = []string{"mine"}
	c.Message(nil, &searchStyle, Said{Text: "mine"}, ' ', false)
	c.Message(nil, &st, Said{Text: strings.Repeat("x", maxCachedBytes-10)}, ' ', false)
	if n, _ := kept(); n > 0 {
		t.Errorf("%d messages are kept that only one reader sees, or that are too long", n)
	}
	for i := range 5_000 {
		c.Message(nil, &st, Said{Text: fmt.Sprint(i, strings.Repeat(" word", i%300))}, ' ', false)
		c.Stamp(&st, time.Unix(int64(i), 0))
	}
	switch n, size := kept(); {
	case n > cacheSets*slotsPerSet || size > 1<<20:
		t.Errorf("%d messages are kept, with %d bytes", n, size)
	case n < cacheSets*slotsPerSet/2:
		t.Errorf("only %d messages are kept", n)
	}
}

func TestCachedMessageAllocatesNothing(t *testing.T) {
	c := NewCache()
	st := Style{Width: 80, Color: true, Reader: reader, Zone: time.FixedZone("E", 3600)}
	s := Said{Clock: "10:33", Nick: "bob", By: "SHA256:a", Text: "the **disk** is full"}
	dst := make([]byte, 0, 1<<10)
	if n := testing.AllocsPerRun(100, func() {
		dst = c.Message(dst[:0], &st, s, ' ', false)
		c.Stamp(&st, time.Unix(1e9, 0))
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkCachedMessage(b *testing.B) {
	c := NewCache()
	st := Style{Width: 80, Color: true, CRLF: true, Reader: reader}
	s := Said{Clock: "10:33", Nick: "bob", By: "SHA256:l/ZKt1bfPs9lxmCAvN8ON2zJI+b6pkRK6KzAjET6dk8", Text: "the backup finished at four, all green"}
	dst := make([]byte, 0, 4<<10)
	b.ReportAllocs()
	for b.Loop() {
		dst = c.Message(dst[:0], &st, s, ' ', false)
	}
}

func BenchmarkCachedStamp(b *testing.B) {
	c := NewCache()
	st := Style{Zone: time.FixedZone("E", 3600)}
	b.ReportAllocs()
	for b.Loop() {
		c.Stamp(&st, time.Unix(1e9, 0))
	}
}
