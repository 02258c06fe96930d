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

// The archive in a backup is one stream of zstd, with this content:
//
//	archive = { item } 0 coverage [ holes ]           release 0.3.0 skips the holes, and takes them as lost
//	item    = length batch                            a batch with one row or erasure
//
// A row that was changed during the backup may be there twice. The coverage comes last, because only the end
// of the copy decides which entry the backup is of.

const (
	archiveWindow = 4 << 20 // in bytes
	maxItem       = 1 << 20 // bytes; far more than the largest row
	batchBytes    = 4 << 20 // of the batches that a reader gets
)

// Source passes a whole archive to put. It returns an image of the state and the coverage as of the same entry.
type Source func(put func(archival.Batch) error) (*fsm.Image, archival.Coverage, error)

func writeArchive(w io.Writer, from Source) (*fsm.Image, error) {
	z, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(archiveWindow))
	if err != nil {
		return nil, err
	}
	var item, items wire.Encoder
	add := func(c wire.Coded) {
		item.Reset()
		c.Code(item.Coder())
		items.Blob(item.Bytes())
	}
	flush := func() error {
		defer items.Reset()
		_, err := z.Write(items.Bytes())
		return err
	}
	image, coverage, err := from(func(b archival.Batch) error {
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
		add(holes{&coverage})
	}
	if err := flush(); err != nil {
		return nil, err
	}
	return image, z.Close()
}

// putError is an error of the function that gets the batches.
type putError struct{ error }

// readArchive sets the coverage and the number of messages. put may be nil.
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
				return putError{err}
			}
		}
	}
	if found, err := in.next(&c.Coverage); err != nil || !found {
		return errors.Join(errors.New("its archive has no coverage"), err)
	}
	if _, err := in.next(holes{&c.Coverage}); err != io.EOF {
		return err
	}
	return nil
}

// holes is the item that tells the holes of a coverage from its lost ranges.
type holes struct{ of *archival.Coverage }

// Code implements wire.Coded.
func (h holes) Code(x *wire.Coder) { h.of.CodeHoles(x) }

type itemReader struct {
	in   *bufio.Reader
	data []byte
}

// next reads an item, and reports false for an empty one.
func (r *itemReader) next(item wire.Coded) (bool, error) {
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
	item.Code(d.Coder())
	return true, d.Done()
}
