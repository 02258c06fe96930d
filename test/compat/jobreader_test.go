package compat

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// event has the fields of a JSON event that the readers use.
type event struct {
	Event, ID, Room, Nick, Text string
	Incomplete                  bool
}

func parseEvent(line string) (e event, err error) {
	err = json.Unmarshal([]byte(line), &e)
	return e, err
}

// parseMention parses a line of the form "ID DAY TIME ROOM NICK: TEXT".
func parseMention(line string) (event, error) {
	f := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 6)
	if len(f) < 6 {
		return event{}, fmt.Errorf("too few fields in %q", line)
	}
	return event{Event: "message", ID: f[0], Room: f[3], Nick: strings.TrimSuffix(f[4], ":"), Text: f[5]}, nil
}

func readLobby(t *testing.T, n *node, user string) (messages []event) {
	t.Helper()
	for line := range strings.Lines(sshExec(t, n.SSH, user, "history --json lobby").Want(t, 0).Out) {
		e, err := parseEvent(line)
		must(t, err)
		messages = append(messages, e)
	}
	return messages
}

// reader follows messages, and resumes after the last one on the next node.
type reader struct {
	user    string
	command string // %s stands for the ID of the last message
	parse   func(line string) (event, error)

	mu  sync.Mutex
	got []event
}

func (r *reader) messages() []event {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.got)
}

// follow reads from the next node until the command ends, or until the node reports that it lacks messages.
func (r *reader) follow(ctx context.Context, j *job) error {
	n, after := j.nextNode(), ""
	if got := r.messages(); len(got) > 0 {
		after = got[len(got)-1].ID
	}
	var parseErr error
	result := runSSH(ctx, n, r.user, func(s *ssh.Session) error {
		s.Stdout = nil
		out, err := s.StdoutPipe()
		if err := errors.Join(err, s.Start(fmt.Sprintf(r.command, after))); err != nil {
			return err
		}
		for lines := bufio.NewReader(out); ; {
			line, err := lines.ReadString('\n')
			if err != nil {
				return s.Wait()
			}
			var e event
			e, parseErr = r.parse(line)
			if parseErr != nil || e.Incomplete {
				s.Close()
				s.Wait()
				return errors.New("the reader has disconnected")
			}
			if e.Event == "message" {
				r.mu.Lock()
				r.got = append(r.got, e)
				r.mu.Unlock()
				j.successes.Add(1)
			}
		}
	})
	if !isRetryable(result) {
		return fmt.Errorf("%s answers with %s", n.Name, result)
	}
	return parseErr
}

// check waits for the last of the wanted messages, and compares all messages.
func (r *reader) check(t *testing.T, want []event) {
	t.Helper()
	rig.WaitUntil(waitTimeout, func() bool { return slices.Contains(r.messages(), want[len(want)-1]) })
	checkSequence(t, "the messages that "+r.user+" has read", r.messages(), want)
	t.Logf("%s has read %d messages", r.user, len(r.messages()))
}
