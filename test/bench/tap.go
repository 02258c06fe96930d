package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/test/support/rig"
)

const (
	typistNick   = "typist"
	singleTaps   = 21
	tapInterval  = 100 * time.Millisecond // between single taps, because a node pauses briefly after each batch
	tapsInFlight = 50
	rollInterval = 100 * time.Millisecond

	singleTapLimit = time.Second
	allTapsLimit   = 15 * time.Second // at the default size
)

// button is the action in the push of a call.
type button struct{ URL, Body string }

func measureTaps(b *bench) error {
	members := singleTaps + b.users/2
	ntfy := startSlowNtfy(members)
	defer ntfy.Close()
	return b.withGroup(func(g *processGroup) error {
		if err := startTeamWithPush(g, ntfy.URL, members, typistNick); err != nil {
			return err
		}
		caller, err := newInteractiveUser(g.clientAddr(1), callerNick)
		if err != nil {
			return err
		}
		defer caller.Close()
		if err := caller.typeAndWait("@all "+callText+"\r", "/rollcall"); err != nil {
			return err
		}
		buttons, err := ntfy.awaitButtons(members)
		if err != nil {
			return err
		}
		if err := measureSingleTaps(b, g, caller, buttons[:singleTaps]); err != nil {
			return err
		}
		return measureAllTaps(b, g, buttons[singleTaps:])
	})
}

// awaitButtons returns the buttons of the next pushes of a call. It fails if a push has none.
func (n *slowNtfy) awaitButtons(count int) (buttons []button, err error) {
	bodies, err := n.await(count, callText)
	if err != nil {
		return nil, err
	}
	for body := range bodies {
		var push struct{ Actions []button }
		if err := json.Unmarshal([]byte(body), &push); err != nil {
			return nil, err
		}
		if len(push.Actions) != 1 {
			return nil, fmt.Errorf("this push has no button: %s", body)
		}
		buttons = append(buttons, push.Actions[0])
	}
	return buttons, nil
}

// tap sends the request that ntfy's Android app sends.
func (b button) tap() error {
	request, err := http.NewRequest(http.MethodPost, b.URL, strings.NewReader(b.Body))
	if err != nil {
		return err
	}
	response, err := (&http.Client{Timeout: defaultTimeout}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("a tap has the status %s", response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

// measureSingleTaps alternates between a tap and a typed message, and times each until it is on the caller's screen.
func measureSingleTaps(b *bench, g *processGroup, caller *interactiveUser, buttons []button) error {
	typist, err := newInteractiveUser(g.clientAddr(2), typistNick)
	if err != nil {
		return err
	}
	defer typist.Close()
	var tapped, typed []time.Duration
	pace := time.Tick(tapInterval)
	for i, button := range buttons {
		<-pace
		took, err := caller.timeUntilShown(fsm.ComingText, button.tap)
		if err != nil {
			return err
		}
		tapped = append(tapped, took)

		text := fmt.Sprint(sampleMessage, " ", i)
		took, err = caller.timeUntilShown(text, func() error {
			_, err := io.WriteString(typist.in, text+"\r")
			return err
		})
		if err != nil {
			return err
		}
		typed = append(typed, took)
	}
	b.add("from a tap to the caller's screen, p50", "ms", millis(percentile(tapped, 50))).
		withBaseline("a typed message", millis(percentile(typed, 50)))
	b.add("from a tap to the caller's screen, longest", "ms", millis(slices.Max(tapped))).
		withBaseline("a typed message", millis(slices.Max(typed))).
		withBaseline("limit", millis(singleTapLimit))
	return nil
}

// timeUntilShown returns the time from the start of an action until the text appears on the user's terminal.
func (u *interactiveUser) timeUntilShown(text string, action func() error) (time.Duration, error) {
	began := time.Now()
	if err := action(); err != nil {
		return 0, err
	}
	err := u.typeAndWait("", text)
	return time.Since(began), err
}

// measureAllTaps sends the taps at once, and times them until the roll has them and the single taps before them.
func measureAllTaps(b *bench, g *processGroup, buttons []button) error {
	script, err := dial(g.clientAddr(1), callerNick, nil)
	if err != nil {
		return err
	}
	defer script.Close()
	var took time.Duration
	_, err = g.measureCPU("taps", func() error {
		began := time.Now()
		if err := runConcurrently(len(buttons), tapsInFlight, func(i int) error { return buttons[i].tap() }); err != nil {
			return err
		}
		err := awaitComing(script, singleTaps+len(buttons))
		took = time.Since(began)
		return err
	})
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d taps are in the roll", len(buttons)), "ms", millis(took)).withBaseline("limit", millis(allTapsLimit))
	return nil
}

// awaitComing asks for the roll until it lists the given number of members as coming.
func awaitComing(client *ssh.Client, want int) (err error) {
	var roll struct{ Coming []string }
	rig.WaitUntilWithInterval(defaultTimeout, rollInterval, func() bool {
		var out []byte
		out, err = runCommand(client, "rollcall --json lobby", "", defaultTimeout) // also fails while a member is missing
		return json.Unmarshal(out, &roll) != nil || len(roll.Coming) >= want
	})
	if len(roll.Coming) != want {
		return errors.Join(fmt.Errorf("the roll lists %d members as coming instead of %d", len(roll.Coming), want), err)
	}
	return nil
}
