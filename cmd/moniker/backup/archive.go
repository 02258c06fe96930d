package backup

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/wire"
)

// The archive section of a backup is a single zstd stream with this content:
//
//	archive = { item } 0 coverage [ holes ]           a backup of release 0.3.0 has no holes item
//	item    = length batch                            a batch with one row or erasure
//
// A row that changed during the backup may appear twice. The coverage comes last, because the log index of the backup
// is only known once the copy has finished.

const (
	archiveWindow = 4 << 20 // zstd window size, in bytes
	maxItem       = 1 << 20 // max item size in bytes, far more than the largest row
	batchBytes    = 4 << 20 // target size of the batches that readArchive passes to its callback
)

// Source is a function that supplies the data for a backup. It passes the entire message archive to the put callback,
// batch by batch. It returns an image of the state and the archive's coverage, both as of the same log entry.
type Source func(put func(archival.Batch) error) (*fsm.Image, archival.Coverage, error)

func writeArchive(w io.Writer, source Source) (*fsm.Image, error) {
	z, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(archiveWindow))
	if err != nil {
		return nil, err
	}
	var item, items wire.Encoder
	add := func(c wire.Serializable) {
		item.Reset()
		c.Serialize(item.Coder())
		items.Blob(item.Bytes())
	}
	flush := func() error {
		defer items.Reset()
		_, err := z.Write(items.Bytes())
		return err
	}
	image, coverage, err := source(func(b archival.Batch) error {
		for i := range b.Erasures {
			add(&archival.Batch{Erasures: b.Erasures[i : i+1]})
		}
		for i := range b.Rows {
			add(&archival.Batch{Rows: b.Rows[i : i+1]})
		}
		return flush()
	})
	if err != nil {
		return nil, err
	}
	items.Blob(nil)
	add(&coverage)
	if len(coverage.Holes) > 0 {
		add(damagedRangesItem{&coverage})
	}
	if err := flush(); err != nil {
		return nil, err
	}
	return image, z.Close()
}

// putCallbackError wraps an error from the put callback, to distinguish it from errors in reading the file.
type putCallbackError struct{ error }

// readArchive decodes the archive section from r and passes its batches to put, which may be nil. It sets c.Coverage
// and c.Messages.
func (c *Contents) readArchive(r io.Reader, put func(archival.Batch) error) error {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(archiveWindow))
	if err != nil {
		return err
	}
	defer z.Close()
	in := &itemReader{in: bufio.NewReaderSize(z, maxPiece)}
	for more := true; more; {
		var b archival.Batch
		for cost := 0; more && cost < batchBytes; {
			var item archival.Batch
			if more, err = in.next(&item); err != nil {
				return err
			}
			b.Add(item)
			cost += item.Cost()
		}
		for i := range b.Rows {
			if !b.Rows[i].Deleted() {
				c.Messages++
			}
		}
		if put != nil {
			if err := put(b); err != nil {
				return putCallbackError{err}
			}
		}
	}
	if found, err := in.next(&c.Coverage); err != nil || !found {
		return errors.Join(errors.New("its archive has no coverage"), err)
	}
	if _, err := in.next(damagedRangesItem{&c.Coverage}); err != io.EOF {
		return err
	}
	return nil
}

// damagedRangesItem encodes and decodes the optional last item of the archive section. The item lists the holes,
// which are the ranges of messages that are missing because of damage and have not been accepted as lost.
type damagedRangesItem struct{ coverage *archival.Coverage }

// Serialize implements wire.Serializable.
func (h damagedRangesItem) Serialize(x *wire.Coder) { h.coverage.SerializeHoles(x) }

type itemReader struct {
	in   *bufio.Reader
	data []byte
}

// next decodes the next item. It returns false for the empty item that terminates the list.
func (r *itemReader) next(item wire.Serializable) (bool, error) {
	n, err := binary.ReadUvarint(r.in)
	if err != nil || n == 0 {
		return false, err
	}
	if n > maxItem {
		return false, errors.New("a row of its archive is too long")
	}
	r.data = append(r.data[:0], make([]byte, n)...)
	if _, err := io.ReadFull(r.in, r.data); err != nil {
		return false, err
	}
	d := wire.NewDecoder(r.data)
	item.Serialize(d.Coder())
	return true, d.Done()
}
