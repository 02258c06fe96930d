package nodelog

import (
	"os"
	"sync/atomic"
)

const maxLogSize = 8 << 20

// logFile is the log file of a node. It is rotated to log.old when it reaches maxLogSize. After an error, the next
// write reopens the file. Only one goroutine may write.
type logFile struct {
	path        string
	file        *os.File // if nil, the next write opens the file
	size        int64
	needsReopen atomic.Bool // set by the Reopen method to make the next write reopen the file
}

// openLog opens the log file at path immediately rather than on the first write, so that an unwritable file is
// reported at startup.
func openLog(path string) (*logFile, error) {
	l := &logFile{path: path}
	return l, l.open(0)
}

// Reopen makes the next write reopen the file, which may have been renamed. It may be called from any goroutine.
func (l *logFile) Reopen() { l.needsReopen.Store(true) }

// Write appends p.
func (l *logFile) Write(p []byte) (int, error) {
	if l.needsReopen.Swap(false) || l.needsRotation(len(p)) {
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

// needsRotation reports whether n more bytes would make a non-empty file exceed maxLogSize.
func (l *logFile) needsRotation(n int) bool { return l.size > 0 && l.size+int64(n) > maxLogSize }

// open opens the log file. It rotates the file first if n more bytes would not fit.
func (l *logFile) open(n int) error {
	if info, err := os.Stat(l.path); err == nil {
		l.size = info.Size()
		if l.needsRotation(n) {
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
