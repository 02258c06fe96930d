package nodelog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/cmd/moniker/internal/config"
	"moniker/sshfront/render"
	"moniker/transport"
)

// Reporter writes what a node reports while its folder is locked: the log, to DIR/log and to standard
// error, and messages for the operator, to standard output. No method waits for a disk or a reader,
// except Close.
type Reporter struct {
	Log hclog.Logger

	style  Style
	stdout io.Writer // may be nil
	file   *logFile
	queue  *Output // of file

	closing chan struct{}
	hangups sync.WaitGroup
}

// Open opens the log file of f. The caller must call Close.
func Open(c config.Config, f *folder.Folder, r folder.Record) (*Reporter, error) {
	file, err := openLog(f.Path(folder.LogFile))
	if err != nil {
		return nil, cli.Failf("", "cannot write %s: %s.", cli.Path(f.Path(folder.LogFile)), cli.Reason(err))
	}
	style := StyleOf(r)
	out := &Reporter{style: style, stdout: c.Stdout, file: file, queue: NewOutput(file, style), closing: make(chan struct{})}
	var to io.Writer = out.queue
	if c.Stderr != nil {
		to = io.MultiWriter(to, c.Stderr)
	}
	out.Log = style.logger(to)
	out.hangups.Go(func() { out.reopenAt(c.Hangup) })
	return out, nil
}

// Announce writes a message for the operator to standard output and to the log file. The message is one
// line, without a line end.
func (r *Reporter) Announce(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if r.stdout != nil {
		r.stdout.Write(r.style.message(hclog.Info, text, text))
	}
	r.style.logger(r.queue).Info(text)
}

// reopenAt reopens the log file at every signal from hangup, until Close is called.
func (r *Reporter) reopenAt(hangup <-chan os.Signal) {
	for {
		select {
		case <-hangup:
			r.file.Reopen()
			r.Log.Info("reopened the log file")
		case <-r.closing:
			return
		}
	}
}

// Close closes the log file. Its last line is why, unless that is nil. Standard error gets why from
// the caller of app.Serve.
func (r *Reporter) Close(why error) {
	close(r.closing)
	r.hangups.Wait()
	if r.queue.Close(r.style.exitLine(why)) == nil { // otherwise the disk hangs, and the file stays open until the process ends
		r.file.Close()
	}
}

// Style is the form of all lines that serve writes.
type Style struct {
	name  string // of the node; may be empty
	json  bool
	level hclog.Level // hclog.NoLevel: info
}

// StyleOf returns the style that the options in r select.
func StyleOf(r folder.Record) Style {
	return Style{name: r.Name, json: r.LogFormat == "json", level: config.LogLevel(r.LogLevel)}
}

// logger returns a logger that writes to to.
func (s Style) logger(to io.Writer) hclog.Logger {
	return asText(hclog.New(&hclog.LoggerOptions{Name: s.name, Level: s.level, Output: to, JSONFormat: s.json}))
}

// line returns one line of the log, whatever the level of s is.
func (s Style) line(level hclog.Level, text string, args ...any) []byte {
	var b bytes.Buffer
	s.level = level
	s.logger(&b).Log(level, text, args...)
	return b.Bytes()
}

// message returns a line that does not come from the logger: plain in the text format, and text as a
// line of the log in JSON.
func (s Style) message(level hclog.Level, plain, text string) []byte {
	if s.json {
		return s.line(level, text)
	}
	return []byte(plain + "\n")
}

// Warning returns a warning about the options, for standard error.
func (s Style) Warning(text string) []byte { return s.message(hclog.Warn, "moniker: "+text, text) }

// lostLines returns the line that stands in place of n lines that could not be written.
func (s Style) lostLines(n int) []byte {
	text := render.Plural(n, "line") + " lost here: the output was blocked"
	return s.message(hclog.Warn, "("+text+")", text)
}

// exitLine returns the line of the log with the error that ends the process, or nil if there is none.
func (s Style) exitLine(err error) []byte {
	var e *cli.Error
	if !errors.As(clierror.WithExitStatus(err), &e) {
		return nil
	}
	args := []any{"status", e.Exit}
	if e.Do != "" {
		args = append(args, "hint", oneLine(transport.HideSecrets(e.Do)))
	}
	return s.line(hclog.Error, "exiting: "+strings.TrimSuffix(strings.ReplaceAll(transport.HideSecrets(e.What), "\n", "; "), "."), args...)
}

// oneLine joins the lines of a hint. An indented line is a command, and a semicolon ends it.
func oneLine(hint string) string {
	lines := strings.Split(strings.TrimRight(hint, "\n"), "\n")
	for i, line := range lines[:len(lines)-1] {
		if strings.HasPrefix(line, " ") {
			lines[i] += ";"
		}
	}
	return strings.Join(strings.Fields(strings.Join(lines, " ")), " ")
}

// PrintError is cli.Print in this style.
func (s Style) PrintError(w io.Writer, err error) int {
	if s.json {
		w.Write(s.exitLine(err))
		w = io.Discard
	}
	return cli.Print(w, err)
}
