package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cluster/archive"
	"moniker/cmd/moniker/node/config"
)

func TestRecoverErasesArchivedMessagesNewerThanRaftLog(t *testing.T) {
	t.Parallel()
	c, stop := startNodeWithMessages(t)
	must(t, stop())
	intact, damaged := c, c
	for _, older := range []*config.Config{&intact, &damaged} {
		older.Dir = filepath.Join(t.TempDir(), "copy")
		must(t, os.CopyFS(older.Dir, os.DirFS(c.Dir)))
	}
	_, stop = startAndWait(t, c)
	runOverSSH(t, c, "alice", "", "/edit an edited secret\na new secret\n")
	wantContains(t, mustRunAdmin(t, c, "room", "export", "lobby"), "an edited secret", "a new secret")
	must(t, stop())
	newer, err := os.ReadFile(filepath.Join(c.Dir, archive.File))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(intact.Dir, archive.File), newer, 0o600))
	clear(newer[:512])
	must(t, os.WriteFile(filepath.Join(damaged.Dir, archive.File), newer, 0o600))

	_, output, _ := runMoniker(t, "recover", "--dir", intact.Dir, "--from-copy")
	wantContains(t, output, "This erases 1 message and 1 edit from after ", ", 50 messages.\n", "Type yes")
	for _, older := range []config.Config{intact, damaged} {
		recoverFromCopy(t, older)
		_, stop = startAndWait(t, older)
		awaitArchive(t, older, 50)
		got := mustRunAdmin(t, older, "room", "export", "lobby") + runOverSSH(t, older, "alice", "search absent", "") + runOverSSH(t, older, "alice", "history lobby", "")
		if strings.Contains(got, "secret") || strings.Contains(got, "no longer kept") {
			t.Errorf("after recover:\n%s", got)
		}
		must(t, stop())
	}
}

func TestRecoverPreservesErasuresRecordedOnlyInArchive(t *testing.T) {
	t.Parallel()
	c, stop := startNodeWithMessages(t)
	runOverSSH(t, c, "dave", "", "a forgotten secret\n")
	runOverSSH(t, c, "erin", "", "a cleared secret\n")
	runOverSSH(t, c, "alice", "", "a deleted secret\n")
	must(t, stop())
	older := c
	older.Dir = filepath.Join(t.TempDir(), "copy")
	must(t, os.CopyFS(older.Dir, os.DirFS(c.Dir)))
	_, stop = startAndWait(t, c)
	runOverSSH(t, c, "alice", "", "/delete\n")
	mustRunAdmin(t, c, "person", "forget", "dave", "--yes")
	mustRunAdmin(t, c, "message", "delete", "erin", "--yes")
	must(t, stop())
	must(t, os.Rename(filepath.Join(c.Dir, archive.File), filepath.Join(older.Dir, archive.File)))

	recoverFromCopy(t, older)
	startAndWait(t, older)
	if got := runOverSSH(t, older, "alice", "tail -n 3 lobby", ""); got == "" || strings.Contains(got, "secret") {
		t.Errorf("after recover:\n%s", got)
	}
}
