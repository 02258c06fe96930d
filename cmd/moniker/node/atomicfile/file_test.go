package atomicfile

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestExistingFileIsReplacedOnlyBySuccessfulCommit(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*File) error
		fail bool
		want string
	}{
		"committed": {(*File).Commit, false, "new"},
		"discarded": {func(*File) error { return nil }, false, "old"},
		"spoilt on the disk": {func(f *File) error {
			must(t, os.WriteFile(f.temp.Name(), []byte("wen"), 0o600))
			return f.Commit()
		}, true, "old"},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "backup")
		must(t, os.WriteFile(path, []byte("old"), 0o644))
		f, err := Create(path)
		must(t, err)
		io.WriteString(f, "new")
		err = c.end(f)
		f.Discard()
		left, _ := os.ReadDir(dir)
		if got, _ := os.ReadFile(path); string(got) != c.want || (err != nil) != c.fail || len(left) != 1 {
			t.Errorf("%s: the file has %q, the directory has %v, and the error is %v", name, got, left, err)
		}
		if info, _ := os.Stat(path); c.want == "new" && info.Mode().Perm() != 0o600 {
			t.Errorf("%s: the mode is %v", name, info.Mode())
		}
	}
}

func TestOnlyRegularFilesAreReplaced(t *testing.T) {
	dir := t.TempDir()
	target, link := filepath.Join(dir, "target"), filepath.Join(dir, "link")
	must(t, os.WriteFile(target, nil, 0o600))
	must(t, os.Symlink(target, link))
	for _, path := range []string{dir, link} {
		if f, err := Create(path); err == nil {
			f.Discard()
			t.Errorf("%s would be replaced", path)
		}
	}
}
