package main

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"moniker/test/chaos/record"
	"moniker/test/chaos/report"
)

// runLog writes the progress of a run. Every line goes to a file. A terminal shows the important
// lines, and below them one status line that is updated.
type runLog struct {
	mu            sync.Mutex
	file          *os.File
	isTerminal    bool
	began         time.Time
	progressShown bool // the last line on the terminal is the status line
	lastProgress  time.Time
}

func newRunLog(path string) (*runLog, error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	_, err = unix.IoctlGetWinsize(int(os.Stdout.Fd()), unix.TIOCGWINSZ)
	return &runLog{file: file, isTerminal: err == nil, began: time.Now()}, nil
}

func (d *runLog) restartClock(began time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.began = began
}

// print writes a line to the file and to standard output.
func (d *runLog) print(format string, args ...any) { d.write(true, format, args...) }

// debug writes a line to the file. It also writes the line to standard output unless standard output is a terminal.
func (d *runLog) debug(format string, args ...any) { d.write(!d.isTerminal, format, args...) }

func (d *runLog) write(onTerminal bool, format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	text := fmt.Sprintf("%7.2f s  ", time.Since(d.began).Seconds()) + strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n           ")
	fmt.Fprintln(d.file, text)
	if onTerminal {
		d.clearProgressLocked()
		fmt.Println(text)
	}
}

func (d *runLog) printFinding(f report.Finding) { d.print("%s", formatFinding(f)) }

func formatFinding(f report.Finding) string {
	mark := "held  "
	switch {
	case f.Undecided:
		mark = "UNDECIDED"
	case f.Unchecked:
		mark = "UNCHECKED"
	case !f.Held:
		mark = "BROKEN"
	}
	return mark + "  " + f.Law + ": " + f.What
}

func (d *runLog) clearProgressLocked() {
	if d.progressShown {
		fmt.Print("\r\x1b[K")
		d.progressShown = false
	}
}

// showProgress updates the status line. Without a terminal it prints a new status line periodically.
func (d *runLog) showProgress(s record.Sample, activeFaults []string) {
	const statusInterval = 10 * time.Second // interval between status lines when there is no terminal
	what := "no fault"
	if len(activeFaults) > 0 {
		what = strings.Join(activeFaults, "; ")
	}
	leader := s.Leader
	if leader == "" {
		leader = "none"
	}
	text := fmt.Sprintf("%5.0f s  leader %s  %d posts/s, %d failed, slowest %s  %s", s.At.Seconds(),
		leader, s.Accepted, s.Failed, s.Latency.Round(time.Millisecond), what)
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.isTerminal {
		if time.Since(d.lastProgress) >= statusInterval {
			d.lastProgress = time.Now()
			fmt.Println(text)
		}
		return
	}
	width := 80
	if size, err := unix.IoctlGetWinsize(int(os.Stdout.Fd()), unix.TIOCGWINSZ); err == nil && size.Col > 0 {
		width = int(size.Col)
	}
	if runes := []rune(text); len(runes) >= width {
		text = string(runes[:width-1])
	}
	fmt.Print("\r\x1b[K" + text)
	d.progressShown = true
}

func (d *runLog) close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clearProgressLocked()
	return d.file.Close()
}
