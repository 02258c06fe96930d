package backup

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// maxWindow is the largest window that the program zstd reads without an option.
const maxWindow = 128 << 20

// decompress returns the content of a file that gzip or zstd has written, and any other file as it is.
func decompress(r io.Reader) (content io.Reader, done func(), err error) {
	in := bufio.NewReader(r)
	begin, err := in.Peek(4)
	switch {
	case notEOF(err) != nil:
		return nil, nil, err
	case bytes.HasPrefix(begin, []byte("\x1f\x8b")):
		z, err := gzip.NewReader(in)
		return decompressed{z}, func() {}, compressionError(err)
	case string(begin) == "\x28\xb5\x2f\xfd", bytes.HasSuffix(begin, []byte("\x2a\x4d\x18")): // pzstd begins with a skippable frame
		z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		return decompressed{z}, z.Close, err
	}
	return in, func() {}, nil
}

// decompressed translates the errors of a decompressor.
type decompressed struct{ io.Reader }

// Read implements io.Reader.
func (d decompressed) Read(p []byte) (int, error) {
	n, err := d.Reader.Read(p)
	return n, compressionError(err)
}

func compressionError(err error) error {
	switch {
	case err == nil, err == io.EOF, errors.As(err, new(*fs.PathError)):
		return err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return ErrCutShort
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return formError{ErrNoBackup, "it is compressed with a long window. Unpack it first: zstd -d --long=31"}
	}
	return formError{ErrDamaged, "it is damaged, or has more after its end: it cannot be decompressed"}
}

// formError is one of the errors of Read with a text that is more exact.
type formError struct {
	kind error
	text string
}

func (e formError) Error() string { return e.text }
func (e formError) Unwrap() error { return e.kind }

// otherForms lists how files begin that a backup was put into, or was turned into.
var otherForms = []struct {
	at          int
	mark, cause string
}{
	{257, "ustar", "it is a tar archive. Take the backup out of it first"},
	{0, "PK\x03\x04", "it is a zip archive. Take the backup out of it first"},
	{0, "\xfd7zXZ", "it is compressed with xz. Unpack it first"},
	{0, "BZh", "it is compressed with bzip2. Unpack it first"},
	{0, "\x1f\x8b", compressedTwice},
	{0, "\x28\xb5\x2f\xfd", compressedTwice},
	{0, "age-encryption.org/", encrypted},
	{0, "-----BEGIN AGE ", encrypted},
	{0, "-----BEGIN PGP MESSAGE", encrypted},
	{0, "Salted__", encrypted},
	{0, "bW9uaWtlciBiYWNrdXAK", "it is in base64. Decode it first"},
	{0, "moniker backup\r", "its line ends were changed to CRLF, as by ssh -t or a transfer as text. " + useOriginal},
	{0, "\xff\xfem\x00", savedAsUTF16},
	{0, "\xfe\xff\x00m", savedAsUTF16},
	{0, "m\x00o\x00n\x00", savedAsUTF16},
	{0, "\xef\xbb\xbfmoniker backup", "it was saved as text, with a byte-order mark. " + useOriginal},
}

const (
	compressedTwice = "it is compressed twice. Unpack it first"
	encrypted       = "it is encrypted. Decrypt it first"
	savedAsUTF16    = "it was saved as UTF-16 text, as by > in Windows PowerShell. " + useOriginal
	useOriginal     = "Use a copy that is unchanged, or make a new backup"
)

// identify returns the error for a file that does not begin as a backup does.
func identify(begin []byte) error {
	for _, f := range otherForms {
		if bytes.HasPrefix(begin[min(f.at, len(begin)):], []byte(f.mark)) {
			return formError{ErrNoBackup, f.cause}
		}
	}
	line, _, _ := bytes.Cut(begin, []byte("\n"))
	switch at := max(bytes.Index(begin, append([]byte(magic), version)), bytes.Index(begin, append([]byte(magic), archived))); {
	case len(begin) == 0:
		return formError{ErrNoBackup, "it is empty: the command that was to write the backup has failed"}
	case at > 0:
		return formError{ErrNoBackup, fmt.Sprintf("it has other output before the backup, as from 2>&1: %.80q. To cut that off: tail -c +%d", bytes.TrimSpace(line), at+1)}
	case bytes.HasPrefix(line, []byte("moniker: ")), bytes.HasPrefix(line, []byte("ssh: ")):
		return formError{ErrNoBackup, fmt.Sprintf("it has an error message in place of a backup: %.200q", bytes.TrimSpace(line))}
	}
	return ErrNoBackup
}

// trailing returns the error for a whole backup that more follows, read up to maxPiece. That is not
// ignored, because it may be a newer backup.
func trailing(more []byte) error {
	n := len(more)
	if n == maxPiece || bytes.Contains(more, []byte(magic)) || bytes.Contains(more, []byte("\x1f\x8b\x08")) {
		return formError{ErrDamaged, "it has much more after the end of the backup, perhaps another backup that >> has appended"}
	}
	return formError{ErrDamaged, fmt.Sprintf("it has more after the end of the backup, as from 2>&1 or >>. To cut that off: head -c -%d", n)}
}

// Notice is the warning that `admin backup` writes to standard error.
const Notice = "Keep this backup secret: it has the SSH host key and all private messages."

// noticeFinder looks for Notice in a file. After 2>&1, ssh may write it into the middle of a backup.
type noticeFinder struct {
	last  []byte // the end of what was written, in which Notice may have begun
	found bool
}

// Write implements io.Writer.
func (f *noticeFinder) Write(p []byte) (int, error) {
	f.last = append(f.last, p...)
	f.found = f.found || bytes.Contains(f.last, []byte(Notice))
	f.last = slices.Delete(f.last, 0, max(0, len(f.last)-len(Notice)))
	return len(p), nil
}

// explain returns the cause of damage if that is the notice, and damage otherwise.
func (f *noticeFinder) explain(damage error) error {
	if f.found && (damage == ErrDamaged || damage == ErrCutShort) {
		return formError{ErrDamaged, "it is damaged: messages of standard error are mixed into it, as by 2>&1. Make backups without that"}
	}
	return damage
}
