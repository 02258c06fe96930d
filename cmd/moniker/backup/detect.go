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

// maxWindow is the largest window size that the zstd command accepts by default.
const maxWindow = 128 << 20

// decompress returns a reader that decompresses r if it is in gzip or zstd format, and otherwise reads r unchanged.
func decompress(r io.Reader) (content io.Reader, done func(), err error) {
	in := bufio.NewReader(r)
	prefix, err := in.Peek(4)
	switch {
	case ignoreEOF(err) != nil:
		return nil, nil, err
	case bytes.HasPrefix(prefix, []byte("\x1f\x8b")):
		z, err := gzip.NewReader(in)
		return decompressReader{z}, func() {}, translateDecompressError(err)
	case string(prefix) == "\x28\xb5\x2f\xfd", bytes.HasSuffix(prefix, []byte("\x2a\x4d\x18")): // pzstd begins with a skippable frame
		z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		return decompressReader{z}, z.Close, err
	}
	return in, func() {}, nil
}

// decompressReader wraps a decompressor and translates its errors into this package's errors.
type decompressReader struct{ io.Reader }

// Read implements io.Reader.
func (d decompressReader) Read(p []byte) (int, error) {
	n, err := d.Reader.Read(p)
	return n, translateDecompressError(err)
}

func translateDecompressError(err error) error {
	switch {
	case err == nil, err == io.EOF, errors.As(err, new(*fs.PathError)):
		return err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return ErrCutShort
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return formatError{ErrNoBackup, "it is compressed with a long window. Unpack it first: zstd -d --long=31"}
	}
	return formatError{ErrDamaged, "it is damaged, or has more after its end: it cannot be decompressed"}
}

// formatError wraps one of Read's sentinel errors with a more specific message.
type formatError struct {
	kind error
	text string
}

func (e formatError) Error() string { return e.text }
func (e formatError) Unwrap() error { return e.kind }

// ErrEmpty is the ErrNoBackup of a file without any content.
var ErrEmpty error = formatError{ErrNoBackup, "it is empty: the command that was to write the backup has failed"}

// knownFormats lists the signatures of containers and encodings that a backup may have been converted to, each with a
// message for the user.
var knownFormats = []struct {
	offset           int
	signature, cause string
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
	useOriginal     = "Use a copy that is unchanged, or create a new backup"
)

// notBackupError returns the error for a file that does not start with the backup magic. It guesses the actual format
// from prefix, the first bytes of the file.
func notBackupError(prefix []byte) error {
	for _, f := range knownFormats {
		if bytes.HasPrefix(prefix[min(f.offset, len(prefix)):], []byte(f.signature)) {
			return formatError{ErrNoBackup, f.cause}
		}
	}
	line, _, _ := bytes.Cut(prefix, []byte("\n"))
	switch at := max(bytes.Index(prefix, append([]byte(magic), versionWithoutArchive)), bytes.Index(prefix, append([]byte(magic), versionWithArchive))); {
	case len(prefix) == 0:
		return ErrEmpty
	case at > 0:
		return formatError{ErrNoBackup, fmt.Sprintf("it has other output before the backup, as from 2>&1: %.80q. To cut that off: tail -c +%d", bytes.TrimSpace(line), at+1)}
	case bytes.HasPrefix(line, []byte("moniker: ")), bytes.HasPrefix(line, []byte("ssh: ")):
		return formatError{ErrNoBackup, fmt.Sprintf("it has an error message in place of a backup: %.200q", bytes.TrimSpace(line))}
	}
	return ErrNoBackup
}

// trailingDataError returns the error for a valid backup that is followed by more data. The extra parameter holds up
// to maxPiece bytes of that data. Trailing data is not ignored, because it may be a newer backup.
func trailingDataError(extra []byte) error {
	n := len(extra)
	if n == maxPiece || bytes.Contains(extra, []byte(magic)) || bytes.Contains(extra, []byte("\x1f\x8b\x08")) {
		return formatError{ErrDamaged, "it has much more after the end of the backup, perhaps another backup that >> has appended"}
	}
	return formatError{ErrDamaged, fmt.Sprintf("it has more after the end of the backup, as from 2>&1 or >>. To cut that off: head -c -%d", n)}
}

// Notice is the warning that `admin backup` writes to standard error.
const Notice = "Keep this backup secret: it has the SSH host key and all private messages."

// secrecyWarningDetector is a writer that searches its input for Notice. If the user redirected with 2>&1, ssh may
// have written the notice into the middle of the backup.
type secrecyWarningDetector struct {
	last  []byte // tail of the input so far, to find a Notice that spans two writes
	found bool
}

// Write implements io.Writer.
func (f *secrecyWarningDetector) Write(p []byte) (int, error) {
	f.last = append(f.last, p...)
	f.found = f.found || bytes.Contains(f.last, []byte(Notice))
	f.last = slices.Delete(f.last, 0, max(0, len(f.last)-len(Notice)))
	return len(p), nil
}

// refineError replaces ErrDamaged or ErrCutShort with a more specific error if Notice was found in the file.
// Otherwise it returns its argument unchanged.
func (f *secrecyWarningDetector) refineError(damage error) error {
	if f.found && (damage == ErrDamaged || damage == ErrCutShort) {
		return formatError{ErrDamaged, "it is damaged: messages of standard error are mixed into it, as by 2>&1. Create backups without that redirection"}
	}
	return damage
}
