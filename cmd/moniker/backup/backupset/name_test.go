package backupset

import (
	"testing"
	"time"

	"moniker/sshfront/text/when"
)

func TestCreationTimeIsParsedFromBackupFileName(t *testing.T) {
	made := time.Date(2026, 1, 31, 3, 30, 7, 0, time.FixedZone("UTC+8", 8*60*60))
	if got, err := when.Parse(fileName(made, "5a6dad2926fdda53", "db-1.example"), made); err != nil || !got.Start.Equal(made) {
		t.Error(got, err)
	}
}
