package nodelog

import (
	"os"
	"sync/atomic"
)

const maxLog = 8 << 20

// logFile is the log file of a node. At maxLog bytes it is renamed to log.old and a new file
// begins. After an error, the next line opens the file again. Only one goroutine may write.
type logFile struct {
	path  string
	file  *os.File // nil: the next line opens it
	size  int64
	stale atomic.Bool // Reopen was called
}

// openLog opens the log at path, so that a file that cannot be written is reported at once.
func openLog(path string) (*logFile, error) {
	l := &logFile{path: path}
	return l, l.open(0)
}

// Reopen lets the next line open the file again, because it may have been renamed. It may be
// called from any goroutine.
func (l *logFile) Reopen() { l.stale.Store(true) }

// Write appends p.
func (l *logFile) Write(p []byte) (int, error) {
	if l.stale.Swap(false) || l.full(len(p)) {
		l.Close()
	}
	if l.file == nil {
		if err := l.open(len(p)); err != nil {
			return 0, err
		}
	}
	n, err := l.file.Write(p)
	l.size += int64(n)
	if err != nil {
		l.Close()
	}
	return n, err
}

// full reports whether the file has no room for n more bytes.
func (l *logFile) full(n int) bool { return l.size > 0 && l.size+int64(n) > maxLog }

// open opens the file. If it has no room for n more bytes, it is renamed first.
func (l *logFile) open(n int) error {
	if info, err := os.Stat(l.path); err == nil {
		l.size = info.Size()
		if l.full(n) {
			if err := os.Rename(l.path, l.path+".old"); err != nil {
				return err
			}
		}
	}
	file, err := os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err != nil {
		file.Close()
		return err
	}
	l.file, l.size = file, info.Size()
	return nil
}

// Close closes the file.
func (l *logFile) Close() {
	if l.file != nil {
		l.file.Close()
		l.file = nil
	}
}
