package main

import (
	"errors"
	"fmt"
	"time"
)

const (
	alertBotNick     = "pager"
	alertText        = "firing: alert"
	alertsBeforeCall = 100 // fills each phone's mailbox
)

func measureAlertStorms(b *bench) error {
	var calm, stormy time.Duration
	var alertsPerSecond float64
	err := withAlertTeam(b, func(g *processGroup, ntfy *slowNtfy) (err error) {
		calm, err = timeCallOfPerson(g, ntfy, b.users)
		return err
	})
	if err != nil {
		return err
	}
	err = withAlertTeam(b, func(g *processGroup, ntfy *slowNtfy) (err error) {
		alertsPerSecond, err = duringStorm(g, ntfy, func() (err error) {
			stormy, err = timeCallOfPerson(g, ntfy, b.users)
			return err
		})
		return err
	})
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d phones: a person's call during a storm", b.users), "ms", millis(stormy)).withBaseline("no storm", millis(calm))
	b.add(fmt.Sprintf("%d phones: alerts during that call", b.users), "/s", alertsPerSecond)
	return nil
}

// withAlertTeam runs a measurement on a new cluster, whose team has a bot and -users members with push.
func withAlertTeam(b *bench, measure func(*processGroup, *slowNtfy) error) error {
	const pushesPerMember = 10 // more than a phone gets in a storm of 15 minutes
	ntfy := startSlowNtfy(pushesPerMember * b.users)
	defer ntfy.Close()
	return b.withGroup(func(g *processGroup) error {
		if err := startTeamWithPush(g, ntfy.URL, b.users, alertBotNick); err != nil {
			return err
		}
		if _, err := g.runAdmin("bot add " + alertBotNick); err != nil {
			return err
		}
		return measure(g, ntfy)
	})
}

// timeCallOfPerson returns the time until a person's call is pushed to every member.
func timeCallOfPerson(g *processGroup, ntfy *slowNtfy, members int) (time.Duration, error) {
	person, err := dial(g.clientAddr(2), callerNick, nil)
	if err != nil {
		return 0, err
	}
	defer person.Close()
	began := time.Now()
	if _, err := runCommand(person, "send --call lobby "+callText, "", defaultTimeout); err != nil {
		return 0, err
	}
	_, err = ntfy.await(members, callText)
	return time.Since(began), err
}

// duringStorm runs a measurement while the bot calls the lobby as fast as the leader accepts it. It returns the rate of
// those calls.
func duringStorm(g *processGroup, ntfy *slowNtfy, measure func() error) (perSecond float64, err error) {
	bot, err := newPostingBot(g.clientAddr(0), alertBotNick)
	if err != nil {
		return 0, err
	}
	defer bot.Close()
	alerts := 0
	alert := func() error {
		alerts++
		return bot.request(fmt.Sprintf(`{"do":"say","room":"#lobby","call":true,"text":"%s %d"}`, alertText, alerts), "done")
	}
	for range alertsBeforeCall {
		if err := alert(); err != nil {
			return 0, err
		}
	}
	if _, err := ntfy.await(1, alertText); err != nil {
		return 0, err
	}

	began := time.Now()
	measured := make(chan error, 1)
	go func() { measured <- measure() }()
	for len(measured) == 0 && err == nil {
		err = alert()
	}
	err = errors.Join(err, <-measured)
	return float64(alerts-alertsBeforeCall) / time.Since(began).Seconds(), err
}
