package backup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/turn"
)

func sampleHeader() Header {
	return Header{Release: "v1", Made: time.Date(2026, 1, 6, 3, 0, 0, 0, time.UTC), Node: "n1", HostKey: []byte("key")}
}

// sampleBackup returns a backup and the state in it.
func sampleBackup(t testing.TB) ([]byte, *fsm.State) {
	t.Helper()
	s := fsm.New()
	for i, c := range []fsm.Command{
		fsm.Bootstrap{Cluster: "c1", Node: "SHA256:n1", Name: "n1", Peer: "a:1", SSH: "a:2"}, fsm.LeaderStart{Node: "SHA256:n1"},
	} {
		p := fsm.Proposal{Command: c}
		if _, err := s.Apply(id.Index(i+1), 1, fsm.EncodeEntry(nil, fsm.Stamp{}, 1, p.Encode(nil))); err != nil {
			t.Fatal(err)
		}
	}
	var file bytes.Buffer
	if err := Write(&file, sampleHeader(), s.Image()); err != nil {
		t.Fatal(err)
	}
	return file.Bytes(), s
}

func TestBackupRoundTrip(t *testing.T) {
	file, s := sampleBackup(t)
	h, back, err := Read(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	if want := sampleHeader(); h.Release != want.Release || !h.Made.Equal(want.Made) || h.Node != want.Node || !bytes.Equal(h.HostKey, want.HostKey) {
		t.Errorf("the header is %+v", h)
	}
	if back.Digest() != s.Digest() {
		t.Error("the state is another")
	}
}

func TestTruncatedOrCorruptBackupIsRejected(t *testing.T) {
	file, _ := sampleBackup(t)
	for n := 1; n < len(file); n++ {
		if _, _, err := Read(bytes.NewReader(file[:n])); !errors.Is(err, ErrCutShort) {
			t.Fatalf("the first %d of %d bytes: %v", n, len(file), err)
		}
	}
	for i := range file {
		bad := bytes.Clone(file)
		bad[i] ^= 0x10
		if _, _, err := Read(bytes.NewReader(bad)); err == nil {
			t.Fatalf("byte %d of %d is wrong, and nobody notices", i, len(file))
		}
	}
	for name, c := range map[string]struct {
		file []byte
		want error
	}{
		"nothing":            {nil, ErrNoBackup},
		"another file":       {[]byte("SQLite format 3\x00"), ErrNoBackup},
		"more after its end": {append(bytes.Clone(file), '\n'), ErrDamaged},
		"a wrong byte":       {append(append(bytes.Clone(file[:len(file)/2]), file[len(file)/2]+1), file[len(file)/2+1:]...), ErrDamaged},
		"a newer version":    {append(append([]byte(magic), versionWithArchive+1), file[len(magic)+1:]...), NewerError{}},
	} {
		if _, _, err := Read(bytes.NewReader(c.file)); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

// The backup contains a state at a feature level that this release does not support.
func TestErrorForTooNewBackupIncludesItsReleaseVersion(t *testing.T) {
	state := []byte("moniker snapshot\x02\x63") // snapshot version 2, feature level 99
	sum := sha256.Sum256(state)
	state = append(state, sum[:]...)
	z, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	err = write(&file, sampleHeader(), func(w io.Writer) error {
		_, err := w.Write(z.EncodeAll(slices.Concat([]byte{byte(len(state))}, state, []byte{0}), nil)) // a snapshot with a single part and no back-reference
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := Read(&file); err != (NewerError{"v1"}) {
		t.Errorf("the error is %v", err)
	}
}

// fullDiskWriter accepts a limited number of bytes and then fails, like a full disk.
type fullDiskWriter struct{ left int }

func (f *fullDiskWriter) Write(p []byte) (int, error) {
	n := min(len(p), f.left)
	f.left -= n
	if n < len(p) {
		return n, errors.New("full")
	}
	return n, nil
}

func TestWriteFailsWhenDiskFillsAtAnyOffset(t *testing.T) {
	file, s := sampleBackup(t)
	for left := range len(file) {
		if Write(&fullDiskWriter{left}, sampleHeader(), s.Image()) == nil {
			t.Fatalf("only %d of %d bytes were written, and there is no error", left, len(file))
		}
	}
	if err := Write(&fullDiskWriter{len(file)}, sampleHeader(), s.Image()); err != nil {
		t.Error(err)
	}
}

// FuzzRead checks that Read never panics or hangs, and that Write can encode every backup that Read accepts.
func FuzzRead(f *testing.F) {
	file, _ := sampleBackup(f)
	f.Add(file)
	f.Add(file[:len(file)/2])
	f.Fuzz(func(t *testing.T, data []byte) {
		h, s, err := Read(bytes.NewReader(data))
		if err != nil {
			return
		}
		var again bytes.Buffer
		if err := Write(&again, h, s.Image()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestBackupOfInvalidStateFailsAndLeavesTruncatedFile(t *testing.T) {
	_, s := sampleBackup(t)
	// a duplicate node name makes the state invalid
	s.Members().PutMember(new(turn.Turn), member.Member{ID: "SHA256:n2", Name: "n1", Role: member.Voter}, turn.MemberAdded)
	var file bytes.Buffer
	if err := Write(&file, sampleHeader(), s.Image()); !errors.Is(err, ErrUnreadable) {
		t.Errorf("the error is %v", err)
	}
	if _, _, err := Read(&file); !errors.Is(err, ErrCutShort) {
		t.Errorf("the file is read with %v", err)
	}
}

// newArchiveSource returns a Source with the state of sampleBackup and the given number of rows. It also returns the
// batch and the coverage that the Source produces.
func newArchiveSource(t *testing.T, rows int, text string) (Source, archival.Batch, archival.Coverage) {
	_, s := sampleBackup(t)
	all := archival.Batch{Erasures: []archival.Erasure{{Version: id.Event{Index: 2}, Place: "#old", Through: id.Event{Index: 1}}}}
	for i := range rows {
		at := id.Event{Index: 2, Sub: uint32(i)}
		all.Rows = append(all.Rows, archival.Row{Place: "#lobby", Version: at, Message: history.Message{ID: at, From: "SHA256:a", Text: text}})
	}
	all.Rows[0].Text = "" // empty text marks a deleted message
	coverage := archival.Coverage{Through: 2, Lost: archival.Ranges{{After: 0, Through: 1}}, Holes: archival.Ranges{{After: 1, Through: 2}}}
	return func(put func(archival.Batch) error) (*fsm.Image, archival.Coverage, error) {
		return s.Image(), coverage, put(all)
	}, all, coverage
}

func TestArchiveIsReadInBoundedBatches(t *testing.T) {
	from, want, coverage := newArchiveSource(t, 600, strings.Repeat("x", history.MaxText))
	var file bytes.Buffer
	if err := WriteAll(&file, sampleHeader(), from); err != nil || file.Len() > want.Cost()/10 {
		t.Fatalf("%d bytes: %v", file.Len(), err)
	}
	var got archival.Batch
	c, err := ReadAll(&file, func(b archival.Batch) error {
		got.Add(b)
		if b.Cost() > batchBytes+maxItem {
			t.Errorf("a batch costs %d", b.Cost())
		}
		return nil
	})
	if err != nil || c.Messages != 599 || c.State.Cluster() != "c1" || !reflect.DeepEqual(c.Coverage, coverage) || !reflect.DeepEqual(got, want) {
		t.Errorf("%d rows and erasures, %+v: %v", got.Len(), c, err)
	}
}

func TestTruncatedOrCorruptBackupWithArchiveIsRejected(t *testing.T) {
	from, _, _ := newArchiveSource(t, 3, "hello")
	var out bytes.Buffer
	if err := WriteAll(&out, sampleHeader(), from); err != nil {
		t.Fatal(err)
	}
	file := out.Bytes()
	for n := 1; n < len(file); n++ {
		if _, _, err := Read(bytes.NewReader(file[:n])); !errors.Is(err, ErrCutShort) {
			t.Fatalf("the first %d of %d bytes: %v", n, len(file), err)
		}
		bad := bytes.Clone(file)
		bad[n] ^= 0x10
		if _, _, err := Read(bytes.NewReader(bad)); err == nil {
			t.Fatalf("byte %d of %d is wrong, and there is no error", n, len(file))
		}
	}
	if _, err := ReadAll(&out, func(archival.Batch) error { return io.ErrShortWrite }); err != io.ErrShortWrite {
		t.Errorf("the error of put has become %v", err)
	}
}

func TestBackupWritesNothingIfSourceFailsImmediately(t *testing.T) {
	var file bytes.Buffer
	err := WriteAll(&file, sampleHeader(), func(func(archival.Batch) error) (*fsm.Image, archival.Coverage, error) {
		return nil, archival.Coverage{}, archival.ErrIncomplete
	})
	if !errors.Is(err, archival.ErrIncomplete) || file.Len() > 0 {
		t.Errorf("%d bytes: %v", file.Len(), err)
	}
}
