package fsm

import (
	"bytes"
	"crypto/sha256"
	"hash/crc32"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// appendChecksum returns a copy of an entry body with its checksum appended.
func appendChecksum(body []byte) []byte {
	sum := crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
	return append(bytes.Clone(body), byte(sum>>24), byte(sum>>16), byte(sum>>8), byte(sum))
}

func FuzzDecodeProposal(f *testing.F) {
	for _, c := range sampleCommands() {
		f.Add(sampleProposal(c).Encode(nil))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		d := wire.NewDecoder(data)
		p := DecodeProposal(d)
		if d.Done() != nil {
			return
		}
		if again := p.Encode(nil); !bytes.Equal(again, data) {
			t.Fatalf("%x was decoded to %+v and encoded to %x", data, p, again)
		}
	})
}

// Every entry that can be decoded can be applied.
func FuzzDecodeEntry(f *testing.F) {
	f.Add(sampleEntry()[:len(sampleEntry())-4])
	for _, c := range sampleCommands() {
		e := EncodeEntry(nil, Stamp{Term: 1, Now: 1 << 40}, 1, sampleProposal(c).Encode(nil))
		f.Add(e[:len(e)-4])
	}
	states := [][]byte{sampleState(f, Newest).Image().Encode(), newHarness(f).s.Image().Encode(), level1SampleState(f).Image().Encode()}
	f.Fuzz(func(t *testing.T, body []byte) {
		data := appendChecksum(body)
		e, err := DecodeEntry(data)
		if err != nil {
			return
		}
		var proposals []byte
		for _, p := range e.Proposals {
			proposals = p.Encode(proposals)
		}
		if again := EncodeEntry(nil, e.Stamp, len(e.Proposals), proposals); !bytes.Equal(again, data) {
			t.Fatalf("%x was decoded to %+v and encoded to %x", data, e, again)
		}
		for _, state := range states {
			s, err := Restore(state)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.Apply(s.Applied()+1, 1, data); err != nil {
				continue
			}
			if err := s.Invariants(); err != nil {
				t.Fatal(err)
			}
			if _, err := Restore(s.Image().Encode()); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A snapshot with a valid checksum must either be rejected, or produce a valid state that encodes to the same bytes.
func FuzzRestore(f *testing.F) {
	for _, s := range []*State{sampleState(f, Newest), level1SampleState(f), New()} {
		good := s.Image().Encode()
		f.Add(good[:len(good)-sha256.Size])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		sum := sha256.Sum256(body)
		data := append(bytes.Clone(body), sum[:]...)
		s, err := Restore(data)
		if err != nil {
			return
		}
		if !bytes.Equal(s.Image().Encode(), data) {
			t.Fatal("it is encoded otherwise")
		}
		tickPastDeadlines(t, s)
	})
}

// tickPastDeadlines applies up to four Ticks, each after the next deadline, and checks the invariants after each one.
func tickPastDeadlines(t *testing.T, s *State) {
	index := s.Applied()
	if index > 1<<60 {
		return
	}
	for range 4 {
		due, ok := s.Due()
		if !ok || due > 1<<60 {
			return
		}
		index++
		e := EncodeEntry(nil, Stamp{Term: s.Term(), Now: max(due, s.Time()) + id.Time(id.Hour)}, 1, sampleProposal(Tick{}).Encode(nil))
		if _, err := s.Apply(index, s.Term(), e); err != nil {
			t.Fatal(err)
		}
		if err := s.Invariants(); err != nil {
			t.Fatal(err)
		}
	}
}

// encodeSections returns the encoded body of each snapshot section of a state.
func encodeSections(s *State) (bodies [][]byte) {
	for _, sec := range s.Image().sections {
		var e wire.Encoder
		sec.encode(e.Coder())
		bodies = append(bodies, e.Bytes())
	}
	return bodies
}

// buildSnapshot assembles a snapshot of a feature level from section bodies, replacing the body at the given index. A
// negative index replaces nothing.
func buildSnapshot(level uint64, bodies [][]byte, which int, section []byte) []byte {
	e := wire.NewEncoder([]byte(snapshotMagic))
	if level == 1 {
		e.Byte(snapshotVersion)
	} else {
		e.Byte(snapshotVersionWithLevel)
		e.Uint(level)
	}
	for i, body := range bodies {
		if i == which {
			body = section
		}
		e.Byte(byte(i + 1))
		e.Blob(body)
	}
	sum := sha256.Sum256(e.Bytes())
	return append(bytes.Clone(e.Bytes()), sum[:]...)
}

// FuzzRestoreSection restores snapshots in which one section is fuzzed and all other sections are valid.
func FuzzRestoreSection(f *testing.F) {
	oldest, newest := encodeSections(level1SampleState(f)), encodeSections(sampleState(f, Newest))
	for i, body := range newest {
		f.Add(false, byte(i), body)
	}
	for i, body := range oldest {
		f.Add(true, byte(i), body)
	}
	f.Fuzz(func(t *testing.T, atLevel1 bool, which byte, section []byte) {
		level, bodies := uint64(Newest), newest
		if atLevel1 {
			level, bodies = 1, oldest
		}
		data := buildSnapshot(level, bodies, int(which)%len(bodies), section)
		s, err := Restore(data)
		if err != nil {
			return
		}
		if !bytes.Equal(s.Image().Encode(), data) {
			t.Fatal("it is encoded otherwise")
		}
		tickPastDeadlines(t, s)
	})
}
