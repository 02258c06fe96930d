package fronttest

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/chat/record"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fake"
)

// Client is alice's client for one Interface. For a one-shot interface, each request runs a separate command.
type Client struct {
	*Fixture
	Interface Interface
	place     string
	Out       fake.Tape // stdout and stderr combined
	Stdout    fake.Tape // stdout only; never cleared
	Input     func(string)
	Runs      []*clientRun

	UncheckedInput func(string) // sends bot input without schema validation
}

// clientRun tracks one run of a client program.
type clientRun struct {
	ended  chan struct{}
	status int
}

// ExpandTemplate replaces the placeholders of a request's template.
func (v *Client) ExpandTemplate(template, arg string) string {
	named := "#" + v.place
	enter := "/join #" + v.place
	to := `"room":"#` + v.place + `"`
	if name, is := strings.CutPrefix(v.place, "@"); is {
		named = v.place
		enter = "/query " + name
		to = `"to":"` + name + `"`
	}
	v.requests++
	return strings.NewReplacer("{place}", v.place, "{named}", named, "{enter}", enter, "{to}", to, "{old}", record.ID(v.EarlyEvent).String(),
		"{arg}", arg, "{id}", fmt.Sprint("r", v.requests)).Replace(template)
}

// Request makes a request and waits until all goroutines are blocked. It does not wait for pending timers to fire.
func (v *Client) Request(a Ability, arg string) {
	if text := v.ExpandTemplate(v.Interface.Requests[a], arg); v.Interface.HasAbilities(StaysOpen) {
		v.Input(text + "\n")
	} else {
		v.OpenChannel(v.MustDial(), execRequest(text))
	}
	synctest.Wait()
}

// Do makes a request if the interface supports it, and waits until the server is idle.
func (v *Client) Do(a Ability, arg string) {
	if v.Interface.HasAbilities(a) {
		v.Request(a, arg)
		v.WaitIdle()
	}
}

// runInBackground runs a client program in a goroutine and records its exit status.
func (v *Client) runInBackground(program func() int) {
	r := &clientRun{ended: make(chan struct{})}
	v.Runs = append(v.Runs, r)
	go func() {
		defer close(r.ended)
		r.status = program()
	}()
}

// ChannelRequest is a request on an SSH channel.
type ChannelRequest struct {
	Kind    string
	Payload []byte
}

func execRequest(command string) ChannelRequest {
	return ChannelRequest{"exec", ssh.Marshal(struct{ Command string }{command})}
}

// OpenChannel opens a channel and sends the requests on it. It avoids ssh.Session, which reports no exit status for a
// subsystem.
func (v *Client) OpenChannel(c *ssh.Client, requests ...ChannelRequest) {
	ch, incoming, err := c.OpenChannel("session", nil)
	v.Must(err)
	v.runInBackground(func() (status int) {
		var copying sync.WaitGroup
		defer copying.Wait()
		copying.Go(func() { _, _ = io.Copy(io.MultiWriter(&v.Out, &v.Stdout), ch) })
		copying.Go(func() { _, _ = io.Copy(&v.Out, ch.Stderr()) })
		status = -1
		for r := range incoming {
			var exit struct{ Status uint32 }
			if r.Type == "exit-status" && ssh.Unmarshal(r.Payload, &exit) == nil {
				status = int(exit.Status)
			}
			_ = r.Reply(false, nil)
		}
		return status
	})
	for _, r := range requests {
		if ok, err := ch.SendRequest(r.Kind, true, r.Payload); !ok {
			v.Fatalf("the request %s failed: %v", r.Kind, err)
		}
	}
	v.Input = func(text string) { _, _ = io.WriteString(ch, text) } // the error is ignored, because the server may have closed the channel
}

func (v *Client) connectWithoutPTY(c *ssh.Client) { v.OpenChannel(c, ChannelRequest{Kind: "shell"}) }

// ConnectBot opens moniker-json, and checks the lines in both directions against the schema.
func (v *Client) ConnectBot(c *ssh.Client) {
	v.OpenChannel(c, ChannelRequest{"subsystem", ssh.Marshal(struct{ Name string }{"moniker-json"})})
	v.UncheckedInput = v.Input
	v.Input = func(text string) {
		assertMatchesSchema(v, FromBot, text)
		v.UncheckedInput(text)
	}
	v.Cleanup(func() { assertMatchesSchema(v, ToBot, v.Stdout.String()) })
}

func (v *Client) connectTerminal(c *ssh.Client) {
	pty := struct {
		Term                string
		Columns, Rows, X, Y uint32
		Modes               string
	}{Term: "xterm", Columns: 200, Rows: 50}
	v.OpenChannel(c, ChannelRequest{"pty-req", ssh.Marshal(pty)}, ChannelRequest{Kind: "shell"})
	v.Input = typeLineByLine(v.Input)
}

// connectChat runs the client of moniker chat, which dials again if it loses the connection.
func (v *Client) connectChat(c *ssh.Client) {
	keys, unused := make(chan []byte, 1000), make(chan *ssh.Client, 1)
	unused <- c
	v.Input = typeLineByLine(func(text string) { keys <- []byte(text) })
	v.runInBackground(func() int {
		status, err := resume.Run(v.Context(), resume.Config{
			Nodes: []string{"n1"},
			Dial: func(context.Context, string) (*ssh.Client, error) {
				select {
				case c := <-unused:
					return c, nil
				default:
					return v.Dial()
				}
			},
			Open: func(string) (resume.Terminal, error) {
				return resume.Terminal{Keys: keys, Screen: &v.Out, Term: "xterm", Size: func() (int, int) { return 200, 50 }}, nil
			},
		})
		if err != nil {
			fmt.Fprintln(&v.Out, err)
		}
		return status
	})
}

// typeLineByLine wraps an input function so that it pauses before each line, which prevents the terminal from
// detecting a paste.
func typeLineByLine(input func(string)) func(string) {
	return func(text string) {
		for line := range strings.Lines(text) {
			<-time.After(50 * time.Millisecond)
			input(strings.Replace(line, "\n", "\r", 1))
		}
	}
}

// ControlSequence matches a CSI sequence of a terminal.
var ControlSequence = regexp.MustCompile(`\x1b\[[0-?]*[ -/]*[@-~]`)

// Text returns the output without control sequences and line breaks.
func (v *Client) Text() string {
	return strings.Join(strings.Fields(ControlSequence.ReplaceAllString(v.Out.String(), "")), " ")
}

// AssertShown checks that the output matches each regular expression.
func (v *Client) AssertShown(patterns ...string) {
	v.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(v.Text()) {
			v.Errorf("%s does not show %q: %s", v.Interface.Name, p, v.Text())
		}
	}
}

// AssertDenialShown checks that the output explains why a place is inaccessible. It does nothing for an interface
// that shows only mentions.
func (v *Client) AssertDenialShown(pattern string) {
	v.Helper()
	if !v.Interface.HasAbilities(OnlyMentions) {
		v.AssertShown(pattern)
	}
}

// AssertNotShown checks that the output contains none of the texts.
func (v *Client) AssertNotShown(texts ...string) {
	v.Helper()
	for _, text := range texts {
		if strings.Contains(v.Text(), text) {
			v.Errorf("%s shows %q: %s", v.Interface.Name, text, v.Text())
		}
	}
}

// ExitStatuses returns the exit statuses of the client programs that have ended.
func (v *Client) ExitStatuses() (all []int) {
	for _, r := range v.Runs {
		select {
		case <-r.ended:
			all = append(all, r.status)
		default:
		}
	}
	return all
}

// AssertRunning checks that no client program has ended.
func (v *Client) AssertRunning() {
	v.Helper()
	if ended := v.ExitStatuses(); len(ended) > 0 {
		v.Fatalf("%s has ended with %v: %s", v.Interface.Name, ended, v.Text())
	}
}

// AssertExited checks the exit status, and that the output matches reason.
func (v *Client) AssertExited(status int, reason string) {
	v.Helper()
	if got := v.ExitStatuses(); !slices.Equal(got, []int{status}) {
		v.Errorf("%s has the exit statuses %v, want %d: %s", v.Interface.Name, got, status, v.Text())
	}
	v.AssertShown(reason)
}

var numberedLine = regexp.MustCompile(`line (\d+)\.`)

// AssertNumberedLines checks that the output contains exactly the numbered lines in the range [from, until), in
// order.
func (v *Client) AssertNumberedLines(from, until int) {
	v.Helper()
	var got, want []string
	for _, m := range numberedLine.FindAllStringSubmatch(v.Text(), -1) {
		got = append(got, m[1])
	}
	for n := from; n < until; n++ {
		want = append(want, fmt.Sprint(n))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		v.Errorf("%s shows the lines %v, want %d to %d", v.Interface.Name, got, from, until-1)
	}
}

var mentionStart = regexp.MustCompile(`(?m)^\d+-\d+ \d{4}-\d\d-\d\d \d\d:\d\d:\d\d `)

// AssertMentions checks the complete output of the mentions command, ignoring IDs and timestamps.
func (v *Client) AssertMentions(want ...string) {
	v.Helper()
	out := v.Out.String()
	got := slices.Collect(strings.Lines(mentionStart.ReplaceAllString(out, "")))
	if len(mentionStart.FindAllString(out, -1)) != len(want) || strings.Join(got, "") != strings.Join(append(want, ""), "\n") {
		v.Errorf("%s prints\n%s\nwant %q", v.Interface.Name, out, want)
	}
}
