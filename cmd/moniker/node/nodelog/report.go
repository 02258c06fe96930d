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
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront/text/render"
	"moniker/transport"
)

// Reporter handles a node's output once the node has locked its data directory. It writes the log to DIR/log and
// standard error, and messages for the operator to standard output. No method except Close blocks on a slow disk or
// output stream.
type Reporter struct {
	Log hclog.Logger

	style  Style
	stdout io.Writer // may be nil
	file   *logFile
	queue  *AsyncWriter // queues the writes to the log file

	closing chan struct{}
	hangups sync.WaitGroup
}

// Open opens the log file in the data directory f and returns a Reporter for it. The caller must call Close.
func Open(c config.Config, f *datadir.Directory, r datadir.Record) (*Reporter, error) {
	file, err := openLog(f.Path(datadir.LogFile))
	if err != nil {
		return nil, cli.Failf("", "cannot write %s: %s.", cli.Path(f.Path(datadir.LogFile)), cli.Reason(err))
	}
	style := StyleFromOptions(r)
	out := &Reporter{style: style, stdout: c.Stdout, file: file, queue: NewAsyncWriter(file, style), closing: make(chan struct{})}
	var dst io.Writer = out.queue
	if c.Stderr != nil {
		dst = io.MultiWriter(dst, c.Stderr)
	}
	out.Log = style.newLogger(dst)
	out.hangups.Go(func() { out.reopenOnSignal(c.Hangup) })
	return out, nil
}

// Announce writes a message for the operator to standard output and to the log file. The message must be a single
// line without a trailing newline.
func (r *Reporter) Announce(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if r.stdout != nil {
		r.stdout.Write(r.style.formatMessage(hclog.Info, text, text))
	}
	r.style.newLogger(r.queue).Info(text)
}

// reopenOnSignal reopens the log file whenever a signal arrives on the channel, until Close is called.
func (r *Reporter) reopenOnSignal(hangup <-chan os.Signal) {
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

// Close writes exitErr, unless it is nil, as the last line of the log file and closes the file. Printing the error to
// standard error is left to the caller of app.Serve.
func (r *Reporter) Close(exitErr error) {
	close(r.closing)
	r.hangups.Wait()
	if r.queue.Close(r.style.formatExitError(exitErr)) == nil { // if the disk hangs, the file stays open until the process exits
		r.file.Close()
	}
}

// Style determines the format and log level of all output of `moniker serve`.
type Style struct {
	name  string // the node's name; may be empty
	json  bool
	level hclog.Level // hclog.NoLevel means info
}

// StyleFromOptions returns the style that the options in r select.
func StyleFromOptions(r datadir.Record) Style {
	return Style{name: r.Name, json: r.LogFormat == "json", level: config.ParseLogLevel(r.LogLevel)}
}

// newLogger returns a logger that writes to dst in this style.
func (s Style) newLogger(dst io.Writer) hclog.Logger {
	return newEscapingLogger(hclog.New(&hclog.LoggerOptions{Name: s.name, Level: s.level, Output: dst, JSONFormat: s.json}))
}

// formatLogLine formats one log line, regardless of the style's minimum level.
func (s Style) formatLogLine(level hclog.Level, text string, args ...any) []byte {
	var b bytes.Buffer
	s.level = level
	s.newLogger(&b).Log(level, text, args...)
	return b.Bytes()
}

// formatMessage formats a message that bypasses the logger. In JSON format it returns a log entry with jsonText as
// its message. Otherwise it returns plainText followed by a newline.
func (s Style) formatMessage(level hclog.Level, plainText, jsonText string) []byte {
	if s.json {
		return s.formatLogLine(level, jsonText)
	}
	return []byte(plainText + "\n")
}

// FormatWarning formats a warning about command-line options for standard error.
func (s Style) FormatWarning(text string) []byte {
	return s.formatMessage(hclog.Warn, "moniker: "+text, text)
}

// formatLostLines returns the notice that replaces n lines that could not be written.
func (s Style) formatLostLines(n int) []byte {
	text := render.Plural(n, "line") + " lost here: the output was blocked"
	return s.formatMessage(hclog.Warn, "("+text+")", text)
}

// formatExitError returns the log line for the error with which the process exits. It returns nil if err is nil.
func (s Style) formatExitError(err error) []byte {
	var e *cli.Error
	if !errors.As(cmdio.WithExitStatus(err), &e) {
		return nil
	}
	args := []any{"status", e.Exit}
	if e.Do != "" {
		args = append(args, "hint", flattenHint(transport.HideSecrets(e.Do)))
	}
	return s.formatLogLine(hclog.Error, "exiting: "+strings.TrimSuffix(strings.ReplaceAll(transport.HideSecrets(e.What), "\n", "; "), "."), args...)
}

// flattenHint joins a multi-line hint into one line. Indented lines are commands, so a semicolon separates each of
// them from the text that follows.
func flattenHint(hint string) string {
	lines := strings.Split(strings.TrimRight(hint, "\n"), "\n")
	for i, line := range lines[:len(lines)-1] {
		if strings.HasPrefix(line, " ") {
			lines[i] += ";"
		}
	}
	return strings.Join(strings.Fields(strings.Join(lines, " ")), " ")
}

// PrintError writes err to w as text or JSON, depending on the style, and returns the corresponding exit status.
func (s Style) PrintError(w io.Writer, err error) int {
	if s.json {
		w.Write(s.formatExitError(err))
		w = io.Discard
	}
	return cli.Print(w, err)
}
