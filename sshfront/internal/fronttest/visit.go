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

	"moniker/sshfront/fake"
	"moniker/sshfront/record"
	"moniker/sshfront/resume"
)

// Visit is alice's use of a way. If the way does not stay open, each request is a command of its own.
type Visit struct {
	*Scene
	Way    Way
	place  string
	Out    fake.Tape // with stderr
	Stdout fake.Tape // is never cleared
	Input  func(string)
	Runs   []*clientRun

	Unchecked func(string) // the input of a bot, for lines that do not fit the schema
}

// clientRun is a client program.
type clientRun struct {
	ended  chan struct{}
	status int
}

// Fill replaces the placeholders of a request's template.
func (v *Visit) Fill(template, arg string) string {
	named := "#" + v.place
	enter := "/join #" + v.place
	to := `"room":"#` + v.place + `"`
	if name, is := strings.CutPrefix(v.place, "@"); is {
		named = v.place
		enter = "/query " + name
		to = `"to":"` + name + `"`
	}
	v.requests++
	return strings.NewReplacer("{place}", v.place, "{named}", named, "{enter}", enter, "{to}", to, "{old}", record.ID(v.Old).String(),
		"{arg}", arg, "{id}", fmt.Sprint("r", v.requests)).Replace(template)
}

// Request makes a request, and waits only for what takes no time.
func (v *Visit) Request(a Ability, arg string) {
	if text := v.Fill(v.Way.Requests[a], arg); v.Way.Has(StaysOpen) {
		v.Input(text + "\n")
	} else {
		v.OpenChannel(v.Connection(), execRequest(text))
	}
	synctest.Wait()
}

// Do makes a request if the way can, and lets it settle.
func (v *Visit) Do(a Ability, arg string) {
	if v.Way.Has(a) {
		v.Request(a, arg)
		v.Settle()
	}
}

// background runs a client program.
func (v *Visit) background(program func() int) {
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

// OpenChannel opens a channel. It does without ssh.Session, which has no exit status for a subsystem.
func (v *Visit) OpenChannel(c *ssh.Client, requests ...ChannelRequest) {
	ch, incoming, err := c.OpenChannel("session", nil)
	v.Must(err)
	v.background(func() (status int) {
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
	v.Input = func(text string) { _, _ = io.WriteString(ch, text) } // the server may have ended the channel
}

func (v *Visit) connectPlain(c *ssh.Client) { v.OpenChannel(c, ChannelRequest{Kind: "shell"}) }

// ConnectBot opens moniker-json, and checks the lines in both directions against the schema.
func (v *Visit) ConnectBot(c *ssh.Client) {
	v.OpenChannel(c, ChannelRequest{"subsystem", ssh.Marshal(struct{ Name string }{"moniker-json"})})
	v.Unchecked = v.Input
	v.Input = func(text string) {
		fitSchema(v, FromBot, text)
		v.Unchecked(text)
	}
	v.Cleanup(func() { fitSchema(v, ToBot, v.Stdout.String()) })
}

func (v *Visit) connectTerminal(c *ssh.Client) {
	pty := struct {
		Term                string
		Columns, Rows, X, Y uint32
		Modes               string
	}{Term: "xterm", Columns: 200, Rows: 50}
	v.OpenChannel(c, ChannelRequest{"pty-req", ssh.Marshal(pty)}, ChannelRequest{Kind: "shell"})
	v.Input = typing(v.Input)
}

// connectChat runs the client of moniker chat, which dials again if it loses the connection.
func (v *Visit) connectChat(c *ssh.Client) {
	keys, unused := make(chan []byte, 1000), make(chan *ssh.Client, 1)
	unused <- c
	v.Input = typing(func(text string) { keys <- []byte(text) })
	v.background(func() int {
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
			Open: func() (resume.Terminal, error) {
				return resume.Terminal{Keys: keys, Screen: &v.Out, Term: "xterm", Size: func() (int, int) { return 200, 50 }}, nil
			},
		})
		if err != nil {
			fmt.Fprintln(&v.Out, err)
		}
		return status
	})
}

// typing returns an input that types line by line, so that no terminal takes it for a paste.
func typing(input func(string)) func(string) {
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
func (v *Visit) Text() string {
	return strings.Join(strings.Fields(ControlSequence.ReplaceAllString(v.Out.String(), "")), " ")
}

// Shows checks that the output matches each regular expression.
func (v *Visit) Shows(patterns ...string) {
	v.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(v.Text()) {
			v.Errorf("%s does not show %q: %s", v.Way.Name, p, v.Text())
		}
	}
}

// Explains checks that the output says why a place is closed.
func (v *Visit) Explains(pattern string) {
	v.Helper()
	if !v.Way.Has(OnlyMentions) {
		v.Shows(pattern)
	}
}

// Hides checks that the output contains none of the texts.
func (v *Visit) Hides(texts ...string) {
	v.Helper()
	for _, text := range texts {
		if strings.Contains(v.Text(), text) {
			v.Errorf("%s shows %q: %s", v.Way.Name, text, v.Text())
		}
	}
}

// Statuses returns the exit statuses of the client programs that have ended.
func (v *Visit) Statuses() (all []int) {
	for _, r := range v.Runs {
		select {
		case <-r.ended:
			all = append(all, r.status)
		default:
		}
	}
	return all
}

// IsOpen checks that no client program has ended.
func (v *Visit) IsOpen() {
	v.Helper()
	if ended := v.Statuses(); len(ended) > 0 {
		v.Fatalf("%s has ended with %v: %s", v.Way.Name, ended, v.Text())
	}
}

// HasEnded checks the exit status, and that the output matches reason.
func (v *Visit) HasEnded(status int, reason string) {
	v.Helper()
	if got := v.Statuses(); !slices.Equal(got, []int{status}) {
		v.Errorf("%s has the exit statuses %v, want %d: %s", v.Way.Name, got, status, v.Text())
	}
	v.Shows(reason)
}

var numberedLine = regexp.MustCompile(`line (\d+)\.`)

// ShowsLines checks that the output has exactly the lines from one number up to another, in their order.
func (v *Visit) ShowsLines(from, until int) {
	v.Helper()
	var got, want []string
	for _, m := range numberedLine.FindAllStringSubmatch(v.Text(), -1) {
		got = append(got, m[1])
	}
	for n := from; n < until; n++ {
		want = append(want, fmt.Sprint(n))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		v.Errorf("%s shows the lines %v, want %d to %d", v.Way.Name, got, from, until-1)
	}
}

var mentionStart = regexp.MustCompile(`(?m)^\d+-\d+ \d{4}-\d\d-\d\d \d\d:\d\d:\d\d `)

// Lists checks all lines of mentions, without their ids and times.
func (v *Visit) Lists(want ...string) {
	v.Helper()
	out := v.Out.String()
	got := slices.Collect(strings.Lines(mentionStart.ReplaceAllString(out, "")))
	if len(mentionStart.FindAllString(out, -1)) != len(want) || strings.Join(got, "") != strings.Join(append(want, ""), "\n") {
		v.Errorf("%s prints\n%s\nwant %q", v.Way.Name, out, want)
	}
}
