package linear

import (
	"bytes"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// nodeLog collects the logs of all nodes, with the virtual time of each line.
type nodeLog struct {
	mu    sync.Mutex
	start time.Time // start of the recording; earlier lines are stamped with zero
	text  bytes.Buffer
}

// logger returns the logger for one node.
func (l *nodeLog) logger(node string) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{Output: nodeLogWriter{l, node}, Level: hclog.Info, DisableTime: true})
}

type nodeLogWriter struct {
	log  *nodeLog
	node string
}

// Write implements io.Writer. hclog writes one line at a time.
func (w nodeLogWriter) Write(p []byte) (int, error) {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	at := 0.0
	if !w.log.start.IsZero() {
		at = time.Since(w.log.start).Seconds()
	}
	fmt.Fprintf(&w.log.text, "%8.3fs  %s  %s", at, w.node, p)
	return len(p), nil
}

func (l *nodeLog) setStartTime(at time.Time) {
	l.mu.Lock()
	l.start = at
	l.mu.Unlock()
}

func (l *nodeLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
