package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cluster/archive"
)

func TestRecoverErasesWhatIsNewerThanTheLog(t *testing.T) {
	t.Parallel()
	c, stop := talkative(t)
	must(t, stop())
	sound, damaged := c, c
	for _, older := range []*Config{&sound, &damaged} {
		older.Dir = filepath.Join(t.TempDir(), "copy")
		must(t, os.CopyFS(older.Dir, os.DirFS(c.Dir)))
	}
	_, stop = ready(t, c)
	overSSH(t, c, "alice", "", "/edit an edited secret\na new secret\n")
	wantIn(t, adminOf(t, c, "room", "export", "lobby"), "an edited secret", "a new secret")
	must(t, stop())
	newer, err := os.ReadFile(filepath.Join(c.Dir, archive.File))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(sound.Dir, archive.File), newer, 0o600))
	clear(newer[:512])
	must(t, os.WriteFile(filepath.Join(damaged.Dir, archive.File), newer, 0o600))

	_, said, _ := command(t, "recover", "--dir", sound.Dir, "--from-copy")
	wantIn(t, said, "This erases 1 message and 1 edit from after ", ", 50 messages.\n", "Type yes")
	for _, older := range []Config{sound, damaged} {
		recovered(t, older)
		_, stop = ready(t, older)
		awaitArchive(t, older, 50)
		got := adminOf(t, older, "room", "export", "lobby") + overSSH(t, older, "alice", "search absent", "") + overSSH(t, older, "alice", "history lobby", "")
		if strings.Contains(got, "secret") || strings.Contains(got, "no longer kept") {
			t.Errorf("after recover:\n%s", got)
		}
		must(t, stop())
	}
}

func TestRecoverKeepsErasedWhatOnlyTheArchiveKnowsToBe(t *testing.T) {
	t.Parallel()
	c, stop := talkative(t)
	overSSH(t, c, "dave", "", "a forgotten secret\n")
	overSSH(t, c, "erin", "", "a cleared secret\n")
	overSSH(t, c, "alice", "", "a deleted secret\n")
	must(t, stop())
	older := c
	older.Dir = filepath.Join(t.TempDir(), "copy")
	must(t, os.CopyFS(older.Dir, os.DirFS(c.Dir)))
	_, stop = ready(t, c)
	overSSH(t, c, "alice", "", "/delete\n")
	adminOf(t, c, "person", "forget", "dave", "--yes")
	adminOf(t, c, "message", "delete", "erin")
	must(t, stop())
	must(t, os.Rename(filepath.Join(c.Dir, archive.File), filepath.Join(older.Dir, archive.File)))

	recovered(t, older)
	ready(t, older)
	if got := overSSH(t, older, "alice", "tail -n 3 lobby", ""); got == "" || strings.Contains(got, "secret") {
		t.Errorf("after recover:\n%s", got)
	}
}
