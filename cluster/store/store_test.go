package store

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/test/support/dirtree"
	"moniker/test/support/long"
)

func openStore(t *testing.T, dir, owner string, fresh bool) (Store, error) {
	t.Helper()
	s, err := Open(dir, owner, fresh, hclog.NewNullLogger())
	if err == nil {
		t.Cleanup(func() { _ = s.Close() })
	}
	return s, err
}

// createPopulatedStore makes a store with 200 entries and closes it.
func createPopulatedStore(t *testing.T) (dir, path string) {
	t.Helper()
	dir = t.TempDir()
	s, err := openStore(t, dir, "c/me", true)
	if err != nil {
		t.Fatal(err)
	}
	mustSucceed(t, s.Stable.SetUint64([]byte(termKey), 1))
	for i := range uint64(200) {
		post := fsm.Post{Room: "#lobby", Text: fmt.Sprintf("line %d.%s", i+1, strings.Repeat("x", 400))}
		p := fsm.Proposal{From: 1, Number: i + 1, Command: post}
		l := &raft.Log{Index: i + 1, Term: 1, Data: fsm.EncodeEntry(nil, fsm.Stamp{Term: 1}, 1, p.Encode(nil))}
		if err := s.Log.StoreLog(l); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return dir, filepath.Join(dir, "raft.db")
}

// assertOpenFails checks that Open returns an error that names the file and contains wantText.
func assertOpenFails(t *testing.T, dir, owner string, fresh bool, wantText string) {
	t.Helper()
	_, err := openStore(t, dir, owner, fresh)
	if err == nil || !strings.Contains(err.Error(), wantText) || !strings.Contains(err.Error(), filepath.Join(dir, "raft.db")) {
		t.Errorf("%v, want the file and %q", err, wantText)
	}
}

func TestStoreThatLostItsDataIsRefused(t *testing.T) {
	dir, path := createPopulatedStore(t)
	s, err := openStore(t, dir, "c/me", false)
	if err != nil {
		t.Fatal(err)
	}
	_ = s.Close()
	before := dirtree.Read(t, dir)
	assertOpenFails(t, dir, "c/other", false, "belongs to another")
	assertOpenFails(t, dir, "c/other", true, "belongs to another")
	if !maps.Equal(dirtree.Read(t, dir), before) {
		t.Error("the refusal has changed the store")
	}
	if err := os.Truncate(path, 0); err != nil {
		t.Fatal(err)
	}
	assertOpenFails(t, dir, "c/me", false, "lost its data")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	assertOpenFails(t, dir, "c/me", false, "lost its data")
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the refusal made a store: %v", err)
	}
}

// Open must detect a corrupt entry in the middle of the log. Otherwise raft would panic at startup, or the state
// machine would halt later.
func TestDamagedEntryIsReportedAtStart(t *testing.T) {
	for what, at := range map[string]func([]byte) int{
		"what was said": func(b []byte) int { return bytes.Index(b, []byte("line 100.")) },
		"the entry's frame": func(b []byte) int {
			return bytes.LastIndex(b[:bytes.Index(b, []byte("line 100."))], []byte("Data")) - 1
		},
	} {
		dir, path := createPopulatedStore(t)
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		b[at(b)] ^= 0x40
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		t.Log(what)
		assertOpenFails(t, dir, "c/me", false, "entry 100")
	}
}

func TestOpenFailsQuicklyWhenStoreIsLocked(t *testing.T) {
	long.SkipIfShort(t, "it waits a second for a lock")
	dir := t.TempDir()
	if _, err := openStore(t, dir, "c/me", true); err != nil {
		t.Fatal(err)
	}
	at := time.Now()
	assertOpenFails(t, dir, "c/me", true, "in use by another process")
	if took := time.Since(at); took > 3*time.Second {
		t.Errorf("after %v", took)
	}
}

// Open returns an error that names the file, whatever is wrong with it.
func TestDamagedStoreIsAnErrorNotAPanic(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	for name, damage := range map[string]func([]byte) []byte{
		"not a store":     func(b []byte) []byte { return []byte("what is this?") },
		"zeros":           func(b []byte) []byte { return make([]byte, len(b)) },
		"cut short":       func(b []byte) []byte { return b[:len(b)/2] },
		"one page gone":   func(b []byte) []byte { clear(b[len(b)/2&^4095 : len(b)/2&^4095+4096]); return b },
		"headers gone":    func(b []byte) []byte { clear(b[:8192]); return b },
		"pages gone":      func(b []byte) []byte { clear(b[8192:]); return b },
		"pages shuffled":  func(b []byte) []byte { copy(b[8192:], b[16384:]); return b },
		"ones everywhere": func(b []byte) []byte { fill(b[8192:], 0xff); return b },
	} {
		t.Run(name, func(t *testing.T) {
			dir, path := createPopulatedStore(t)
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, damage(b), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := openStore(t, dir, "c/me", false); err == nil || !strings.Contains(err.Error(), path) {
				t.Errorf("%v, want an error that names %s", err, path)
			}
		})
	}
}

func fill(b []byte, with byte) {
	for i := range b {
		b[i] = with
	}
}

// bbolt has no page checksums, so only the checksum in each entry detects some kinds of damage. Open must either
// succeed or return an error, but never panic.
func TestFlippedBitsNeverPanic(t *testing.T) {
	long.SkipIfShort(t, "it damages many files")
	dir, path := createPopulatedStore(t)
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 1))
		b := slices.Clone(intact)
		for range 1 + r.IntN(8) {
			at := r.IntN(len(b))
			if r.IntN(2) == 0 { // damage in the header of a page has the worst effects
				at = at&^4095 + r.IntN(64)
			}
			b[at] ^= byte(1 << r.IntN(8))
		}
		// Use a new file each time, because bbolt does not release the lock of a file that it panicked on.
		if err := errors.Join(os.Remove(path), os.WriteFile(path, b, 0o600)); err != nil {
			t.Fatal(err)
		}
		s, err := Open(dir, "c/me", false, hclog.NewNullLogger())
		if err == nil {
			_ = s.Close()
		} else if !strings.Contains(err.Error(), dir) {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
