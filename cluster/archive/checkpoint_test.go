package archive

import (
	"bytes"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestQuietArchiveMovesMessagesOutOfWAL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const text = "the only message today"
		d := openTestDB(t, t.TempDir(), 100)
		fileAfter := func(wait time.Duration) []byte {
			time.Sleep(wait)
			finishBackgroundWork(t, d)
			content, err := os.ReadFile(d.path)
			must(t, err)
			return content
		}
		writeRows(t, d, newRow(1, "#lobby", "alice", "an earlier message"))
		reader := <-d.readers // a reader prevents the truncation, so the next write reuses the WAL without enlarging it
		fileAfter(checkpointInterval)
		d.readers <- reader

		writeRows(t, d, newRow(2, "#lobby", "alice", text))
		if bytes.Contains(fileAfter(time.Minute), []byte(text)) {
			t.Error("one small write has caused a checkpoint")
		}
		file := fileAfter(checkpointInterval)
		if !bytes.Contains(file, []byte(text)) {
			t.Error("the message is still only in the WAL")
		}
		if !bytes.Equal(file, fileAfter(checkpointInterval)) {
			t.Error("the file has changed without a write")
		}
	})
}
