package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/setting"
)

const (
	callerNick     = "caller"
	waitingScripts = 10
	rollRepeats    = 11
	rollNode       = 1 // index of the follower that runs the commands
)

// rollBench is a benchmark on a team that answers a call. All its commands run on the same follower, which
// has therefore applied every answer before the first roll.
type rollBench struct {
	*bench
	*processGroup
	members int     // size of the team without the caller, and number of messages after the call
	limit   float64 // required time of a roll at the default size, in milliseconds
	callID  string
}

func measureRollCalls(b *bench) error {
	for _, r := range []rollBench{{members: b.users, limit: 50}, {members: 10 * b.users, limit: 500}} {
		err := b.withGroup(func(g *processGroup) error {
			r.bench, r.processGroup = b, g
			return r.measure()
		})
		if err != nil {
			return fmt.Errorf("%d members: %w", r.members, err)
		}
	}
	return nil
}

// authors returns the number of members who answer. It is not half, so that swapped counts are noticed.
func (r *rollBench) authors() int { return r.members * 9 / 10 }

func (r *rollBench) measure() error {
	if err := startClusterFromState(r.processGroup, 3, newTeamBuilder(r.members)); err != nil {
		return err
	}
	c, listeners := newClientPool(), r.users/10
	defer c.disconnect()
	// The speakers are authors, so that their messages do not change the roll.
	if err := errors.Join(c.addSpeakers(r.clientAddrs(), min(speakers, r.authors()), userName),
		c.addListeners(r.clientAddrs(), r.authors(), listeners, loginConcurrency)); err != nil {
		return err
	}
	if err := r.callAndAnswer(); err != nil {
		return err
	}
	for i, form := range []struct{ what, asker, args string }{
		{"by ID", callerNick, "lobby " + r.callID},
		{"without ID", callerNick, "lobby"},
		{"without ID, not by the caller", userName(0), "lobby"},
	} {
		times, err := r.timeRolls(fmt.Sprintf("roll%d-%d", r.members, i), form.asker, form.args)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%d members and messages: a roll %s, ", r.members, form.what)
		r.add(what+"p50", "ms", millis(percentile(times, 50))).withBaseline("limit", r.limit)
		r.add(what+"longest", "ms", millis(slices.Max(times))).withBaseline("limit", r.limit)
	}
	return r.measureWaits(c, listeners)
}

// callAndAnswer sends the call, and then as many messages as the team has members. Each author sends one or two.
func (r *rollBench) callAndAnswer() error {
	out, err := r.send(callerNick, "--json lobby", "@all the database is down\n")
	if err != nil {
		return err
	}
	var call struct{ ID string }
	if err := json.Unmarshal(out, &call); err != nil {
		return err
	}
	r.callID = call.ID
	return runConcurrently(r.authors(), loginConcurrency, func(i int) error {
		text := sampleMessage + "\n"
		if i < r.members-r.authors() {
			text += text
		}
		return r.logInAndPost(userName(i), text)
	})
}

// logInAndPost pipes lines to a session without a terminal. The send command would not answer a call.
func (r *rollBench) logInAndPost(name, lines string) error {
	client, err := dial(r.clientAddr(rollNode), name, nil)
	if err != nil {
		return err
	}
	defer client.Close()
	defer time.AfterFunc(defaultTimeout, func() { client.Close() }).Stop()
	s, err := client.NewSession()
	if err != nil {
		return err
	}
	s.Stdin = strings.NewReader(lines)
	if err := s.Shell(); err != nil {
		return err
	}
	return s.Wait()
}

// send pipes text to the send command on a new connection, and returns the command's output.
func (r *rollBench) send(name, args, text string) ([]byte, error) {
	client, err := dial(r.clientAddr(rollNode), name, nil)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return runCommand(client, "send "+args, text, defaultTimeout)
}

// timeRolls returns the duration of each of several rolls on one connection.
func (r *rollBench) timeRolls(profile, asker, args string) (times []time.Duration, err error) {
	client, err := dial(r.clientAddr(rollNode), asker, nil)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if _, err := r.callAll("settle"); err != nil {
		return nil, err
	}
	defer pauseGC()()
	_, err = r.measureCPU(profile, func() error {
		for range rollRepeats {
			took, err := r.runRoll(client, args, 0)
			if err != nil {
				return err
			}
			times = append(times, took)
		}
		return nil
	})
	return times, err
}

// measureWaits measures the room's delay without the waiting scripts, and then with them.
func (r *rollBench) measureWaits(c *clientPool, listeners int) error {
	wait := 10 * r.duration // long, because a script pauses for up to 10 s between two rolls
	var scripts []*ssh.Client
	for range waitingScripts {
		client, err := dial(r.clientAddr(rollNode), callerNick, nil)
		if err != nil {
			return err
		}
		defer client.Close()
		scripts = append(scripts, client)
	}
	without, err := r.warmUpAndMeasureTraffic(c, rateDuringCall, listeners, wait/2) // measures for twice this duration
	if err != nil {
		return err
	}
	defer pauseGC()()
	var delays []time.Duration
	began := time.Now()
	cpu, err := r.measureCPU(fmt.Sprint("wait", r.members), func() (err error) {
		delays, err = c.postDuring(rateDuringCall, listeners, func() error {
			return runConcurrently(len(scripts), len(scripts), func(i int) error {
				_, err := r.runRoll(scripts[i], "lobby "+r.callID, wait)
				return err
			})
		})
		return err
	})
	if err != nil {
		return err
	}
	cores := cpu[rollNode] / time.Since(began).Seconds()
	what := fmt.Sprintf("%d members, %d scripts wait: ", r.members, waitingScripts)
	r.add(what+"delay, p50", "ms", millis(percentile(delays, 50))).withBaseline("without them", without.p50)
	r.add(what+"delay, p99", "ms", millis(percentile(delays, 99))).withBaseline("without them", without.p99)
	r.add(what+"CPU of their node", "% of a core", 100*cores).withBaseline("without them", 100*without.cores[rollNode])
	return nil
}

// runRoll runs rollcall and returns its duration. It returns an error if the roll is wrong or the wait ends early.
func (r *rollBench) runRoll(client *ssh.Client, args string, wait time.Duration) (time.Duration, error) {
	if wait > 0 {
		args = fmt.Sprint("--wait ", wait, " ", args)
	}
	began := time.Now()
	out, err := runCommand(client, "rollcall --json "+args, "", wait+defaultTimeout)
	took := time.Since(began)
	var exit *ssh.ExitError
	if !errors.As(err, &exit) || exit.ExitStatus() != 1 || len(out) == 0 {
		return 0, errors.Join(fmt.Errorf("rollcall %s did not report missing members", args), err)
	}
	var roll struct {
		ID                string
		Answered, Missing []string
		Incomplete        bool
	}
	if err := json.Unmarshal(out, &roll); err != nil {
		return 0, err
	}
	switch missing := r.members - r.authors(); {
	case roll.ID != r.callID:
		return 0, fmt.Errorf("rollcall %s is about the call %s instead of %s", args, roll.ID, r.callID)
	case roll.Incomplete:
		return 0, fmt.Errorf("rollcall %s is incomplete", args)
	case len(roll.Answered) != r.authors() || len(roll.Missing) != missing:
		return 0, fmt.Errorf("rollcall %s has %d answered and %d missing instead of %d and %d",
			args, len(roll.Answered), len(roll.Missing), r.authors(), missing)
	case took < wait:
		return 0, fmt.Errorf("rollcall %s has ended after %s", args, took)
	}
	return took, nil
}

// runCommand runs an SSH command and returns its standard output. It closes the connection after the timeout.
func runCommand(client *ssh.Client, command, input string, timeout time.Duration) ([]byte, error) {
	defer time.AfterFunc(timeout, func() { client.Close() }).Stop()
	s, err := client.NewSession()
	if err != nil {
		return nil, err
	}
	defer s.Close()
	var stderr bytes.Buffer
	s.Stdin, s.Stderr = strings.NewReader(input), &stderr
	out, err := s.Output(command)
	if err != nil {
		return out, fmt.Errorf("%s: %w: %s", command, err, &stderr)
	}
	return out, nil
}

// newTeamBuilder returns a stateBuilder whose team has the caller, the given number of numbered members, and the
// others. All are in the lobby, are offline, and may call.
func newTeamBuilder(members int, others ...string) *stateBuilder {
	b := newPopulatedBuilder(0, 0, 1)
	b.addCommand(fsm.SetSetting{Name: setting.LimitAllowed, Value: int64(1 + members + len(others))})
	b.addTeamMember(callerNick)
	for i := range members {
		b.addTeamMember(userName(i))
	}
	for _, name := range others {
		b.addTeamMember(name)
	}
	b.addCommand(fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	return b
}

func (b *stateBuilder) addTeamMember(user string) {
	session, _ := b.login(user)
	name := b.state.Lease().Nick(user)
	b.addCommand(fsm.Allow{Identity: name.Owner})
	b.addCommand(fsm.JoinTeam{Nick: name.Nick, Owner: name.Owner})
	b.addCommand(fsm.Detach{Session: session, How: fsm.SaidBye})
}
