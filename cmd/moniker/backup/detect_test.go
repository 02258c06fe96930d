package backup

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"
)

func gzipped(file []byte) []byte {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	z.Write(file)
	z.Close()
	return out.Bytes()
}

func TestCompressedBackupIsRead(t *testing.T) {
	file, s := sampleBackup(t)
	z, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, packed := range map[string][]byte{"gzip": gzipped(file), "zstd": z.EncodeAll(file, nil),
		"pzstd": z.EncodeAll(file, []byte("\x50\x2a\x4d\x18\x00\x00\x00\x00"))} {
		if _, back, err := Read(bytes.NewReader(packed)); err != nil || back.Digest() != s.Digest() {
			t.Errorf("%s: %v", name, err)
		}
		for _, n := range []int{5, 14, len(packed) / 2} {
			if _, _, err := Read(bytes.NewReader(packed[:n])); !errors.Is(err, ErrCutShort) {
				t.Errorf("%d bytes of %s: %v", n, name, err)
			}
		}
		packed[len(packed)/2] ^= 0x10
		if _, _, err := Read(bytes.NewReader(packed)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s with a wrong byte: %v", name, err)
		}
	}
}

func TestReadErrorIdentifiesWrongFileFormat(t *testing.T) {
	file, _ := sampleBackup(t)
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	w.WriteHeader(&tar.Header{Name: "chat.backup", Size: int64(len(file))})
	w.Write(file)
	w.Close()
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(bytes.ToValidUTF8(file, []byte("?")))
	for _, c := range []struct {
		file    []byte
		wantErr string
	}{
		{nil, "it is empty"},
		{gzipped(nil), "it is empty"},
		{archive.Bytes(), "tar archive"},
		{gzipped(archive.Bytes()), "tar archive"},
		{gzipped(gzipped(file)), "compressed twice"},
		{base64.StdEncoding.AppendEncode(nil, file), "base64"},
		{bytes.ReplaceAll(file, []byte("\n"), []byte("\r\n")), "CRLF"},
		{wide, "UTF-16"},
		{slices.Concat([]byte("\ufeff"), file), "byte-order mark"},
		{[]byte("moniker: there is no leader.\n  Try again.\n"), `in place of a backup: "moniker: there is no leader."`},
		{slices.Concat([]byte("Warning\n"), file), `"Warning". To cut that off: tail -c +9`},
		{slices.Concat(file, []byte("Warning\n")), "head -c -8"},
		{slices.Concat(file[:len(file)-sha256.Size], []byte(Notice+"\n"), file[len(file)-sha256.Size:]), "standard error are mixed into it"},
		{slices.Concat(file, file), "another backup"},
		{slices.Concat(gzipped(file), file), "has more after its end"},
		{slices.Concat(file, make([]byte, 2*maxPiece)), "another backup"},
	} {
		if _, _, err := Read(bytes.NewReader(c.file)); err == nil || !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("want %q: %v", c.wantErr, err)
		}
	}
}
