package main

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/crypto/ssh"
)

const alertBotNick = "pager"

// alertStorm is a series of calls by a bot, with one call by a person.
type alertStorm struct {
	members       int
	before, after int // numbers of the bot's calls before and after the person begins to call
}

func measureAlertStorms(b *bench) error {
	members, alerts := b.users/2, b.users
	calm, err := alertStorm{members: members}.measure(b)
	if err != nil {
		return err
	}
	for _, row := range []struct {
		when   string
		before int
	}{{"first", 1}, {"last", alerts}} {
		took, err := alertStorm{members, row.before, alerts - row.before}.measure(b)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%d members: a person's call after the %s of %d alerts", members, row.when, alerts)
		b.add(what, "ms", millis(took)).withBaseline("no storm", millis(calm))
	}
	return nil
}

// measure starts a cluster, and returns the time until the person's call is pushed to every member.
func (s alertStorm) measure(b *bench) (took time.Duration, err error) {
	const pushesPerMember = 10 // more than a phone gets in a storm of 15 minutes
	ntfy := startSlowNtfy(pushesPerMember * s.members)
	defer ntfy.Close()
	err = b.withGroup(func(g *processGroup) error {
		if err := startTeamWithPush(g, ntfy.URL, s.members, alertBotNick); err != nil {
			return err
		}
		if _, err := g.runAdmin("bot add " + alertBotNick); err != nil {
			return err
		}
		took, err = s.run(g, ntfy)
		return err
	})
	return took, err
}

func (s alertStorm) run(g *processGroup, ntfy *slowNtfy) (time.Duration, error) {
	if err := sendAlerts(g.clientAddr(1), s.before); err != nil {
		return 0, err
	}
	person, err := dial(g.clientAddr(2), callerNick, nil)
	if err != nil {
		return 0, err
	}
	defer person.Close()
	stormEnded := make(chan error)
	go func() { stormEnded <- sendAlerts(g.clientAddr(1), s.after) }()

	began := time.Now()
	err = callLobby(person, callText)
	if err == nil {
		_, err = ntfy.await(s.members, callText)
	}
	took := time.Since(began)
	return took, errors.Join(err, <-stormEnded)
}

func sendAlerts(addr string, count int) error {
	const perConnection = 100 // a node limits the rate of each connection's requests
	for first := 0; first < count; first += perConnection {
		if err := sendAlertsInOneConnection(addr, first, min(first+perConnection, count)); err != nil {
			return err
		}
	}
	return nil
}

func sendAlertsInOneConnection(addr string, first, end int) error {
	bot, err := dial(addr, alertBotNick, nil)
	if err != nil {
		return err
	}
	defer bot.Close()
	for i := first; i < end; i++ {
		if err := callLobby(bot, fmt.Sprint("firing: alert ", i)); err != nil {
			return err
		}
	}
	return nil
}

// callLobby fails unless the message has become a call.
func callLobby(client *ssh.Client, text string) error {
	_, err := runCommand(client, "send --call lobby "+text, "", defaultTimeout)
	return err
}
