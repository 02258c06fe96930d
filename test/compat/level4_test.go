package compat

import (
	"database/sql"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"moniker/cluster/archive"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// TestRecordedDataHasTeamAndAllowlistOfKeys checks the data of feature level 4 in a data directory and in the backup.
func TestRecordedDataHasTeamAndAllowlistOfKeys(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.4.0"), func(t *testing.T, r release) {
		for source, state := range readRecordedStates(t, r).final {
			for _, prefix := range []string{"early", "late"} {
				t.Run(source+" "+prefix, func(t *testing.T) { checkLevel4State(t, state, prefix) })
			}
		}
	})
}

func checkLevel4State(t *testing.T, s *fsm.State, prefix string) {
	key := func(name string) id.Fingerprint { return id.Fingerprint(fingerprint(prefix + "-" + name)) }
	colleague, _ := s.Keys().Who(key("tablet"))
	if name, _ := s.TeamNick(colleague); name.Display != prefix+"-mate" {
		t.Errorf("the colleague's team nickname is %q", name.Display)
	}
	if _, onTeam := s.TeamNick(key("former").Own()); onTeam {
		t.Error("the former colleague is on the team")
	}
	if owner, _ := s.Keys().Who(key("phone")); owner != key("user").Own() {
		t.Errorf("the user's phone belongs to %s", owner)
	}
	for name, want := range map[string]bool{"mate": true, "tablet": true, "former": false, "user": true, "phone": false} {
		if admitted := !s.UnlistedKey(key(name)); admitted != want {
			t.Errorf("the allowlist admits the key %q: %t, want %t", name, admitted, want)
		}
	}
	room := "#" + prefix + "-team"
	if got := s.RoomOperators(room); !slices.Equal(got, []id.Identity{colleague}) {
		t.Errorf("the moderators of %s are %v, want the colleague as acting moderator", room, got)
	}
	if last := s.History().Last(room, 1); len(last) == 0 || !s.HereMentions(room, colleague, last[0].ID) {
		t.Errorf("the colleague is not mentioned by %+v", last)
	}
	isForget := func(a audit.Entry) bool { return a.Command == "/forget" && a.Who == key("leaver").Own() }
	if !slices.ContainsFunc(s.AuditLog().Entries(), isForget) {
		t.Error("the audit log lacks a /forget")
	}
	if s.Settings().Get(setting.Forget) != 0 {
		t.Error("/forget is on")
	}
}

// TestRecordedArchivesMatchTheirSumsAfterRepair checks the archives that a release has repaired. Opening an archive
// must keep the release's sums, so that they still reveal a lost row.
func TestRecordedArchivesMatchTheirSumsAfterRepair(t *testing.T) {
	long.SkipIfShort(t, "it checks whole archives")
	t.Parallel()
	forEachRelease(t, releasesSince("0.4.0"), func(t *testing.T, r release) {
		for _, name := range []string{"n1", "n3"} {
			dir := t.TempDir()
			unpackDataDir(t, r.dataPath(name+".tar.gz"), dir)
			const position = "SELECT rowid FROM messages WHERE instr(data, CAST(? AS BLOB))"
			if queryArchive(t, dir, position, repairedLine) < queryArchive(t, dir, position, "box 7000") {
				t.Errorf("%s was not repaired, because it stored %q before a later message", name, repairedLine)
			}
			if err := checkArchive(t, dir); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}

		dir := t.TempDir()
		unpackDataDir(t, r.dataPath("n3.tar.gz"), dir)
		queryArchive(t, dir, "DELETE FROM messages WHERE instr(data, CAST(? AS BLOB)) RETURNING rowid", repairedLine)
		if err := checkArchive(t, dir); !errors.Is(err, archival.ErrDamaged) {
			t.Errorf("the check of an archive that has lost a row returns %v", err)
		}
	})
}

func checkArchive(t *testing.T, dir string) error {
	t.Helper()
	db := openArchive(t, dir)
	defer db.Close()
	return db.Check(t.Context())
}

// queryArchive runs an SQL statement that returns one number on the archive in a data directory.
func queryArchive(t *testing.T, dir, statement string, args ...any) (n int64) {
	t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(dir, archive.File))
	must(t, err)
	defer db.Close()
	must(t, db.QueryRow(statement, args...).Scan(&n))
	return n
}

// checkRecordedTeam checks that a running node enforces the recorded team and allowlist.
func checkRecordedTeam(t *testing.T, n *node) {
	t.Helper()
	for _, prefix := range []string{"early", "late"} {
		runChatSession(t, n.SSH, prefix+"-mate", "/join #"+prefix+"-team", "/topic set by the acting moderator").Want(t, 0)
		runChatSession(t, n.SSH, prefix+"-mate", "/unregister").Want(t, 1)
		for _, key := range []string{prefix + "-former", prefix + "-phone"} {
			if r := runChatSession(t, n.SSH, key, "hello"); r.Exit == 0 {
				t.Errorf("%s, which is not on the allowlist, can log in: %s", key, r)
			}
		}
	}
}
