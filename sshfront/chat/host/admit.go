package host

import (
	"cmp"
	"context"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/admission"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/fanout"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/wakeup"
)

func (c *Client) checkAdmission(st *fsm.State) admission.Verdict {
	return c.host.admission.Check(st, admission.Credentials{Key: c.key, CertifiedKey: c.certifiedKey, Addr: c.addr})
}

func (c *Client) currentAdmission() admission.Verdict {
	return fsm.Query(c.host.View, c.checkAdmission)
}

func (c *Client) refusalTexts() texts.User {
	return texts.User{View: c.host.View, Key: c.key, Lang: c.Lang(), CertificateFault: c.certificateFault}
}

// NotAdmitted looks up the client's identity and checks whether the client may start a session or a command. It
// returns the reason for refusal, or "" if the client is admitted.
func (c *Client) NotAdmitted() string {
	v := c.currentAdmission()
	c.who = v.Who
	return v.LoginRefusal(c.refusalTexts())
}

// NotAllowed returns the reason why a client with a session must be disconnected, or "" if it may stay. The possible
// reasons are a removed key, a ban, and the allowlist.
func (c *Client) NotAllowed() string { return c.currentAdmission().Exclusion(c.refusalTexts()) }

// MayStay reports whether the client may stay connected according to st, and its key still belongs to the same user.
func (c *Client) MayStay(st *fsm.State) bool {
	v := c.checkAdmission(st)
	return v.MayStay() && v.Who == c.who
}

// Banned returns a description of the ban on the client's user or network, or "" if there is no ban.
func (c *Client) Banned() string {
	return c.currentAdmission().BanText(c.Lang())
}

// LoginNick returns the nickname under which a client of the given kind logs in. The nickname may be invalid or taken,
// which its claim then reports. stated is the nickname in a bot's hello, or the one that a terminal has held before. If
// it is empty, the SSH user name counts.
//
// LoginNick refuses a program that would act as a person by mistake, and counts and logs that refusal. Any error is an
// *End. Its cause is Unreachable if the node has no quorum, because the job's key may have been listed since.
func (c *Client) LoginNick(kind clientkind.Kind, stated string) (string, error) {
	r := admission.NickRequest{Who: c.who, Kind: kind, Name: cmp.Or(stated, c.user), IsStated: stated != ""}
	var name string
	var refusal *lang.Phrase
	c.host.View(func(st *fsm.State) { name, refusal = r.Choose(st), r.CheckJob(st) })
	if refusal == nil {
		return name, nil
	}
	c.turnedAwayForPersonsKey()
	if c.host.Health().State != Serving {
		return "", &End{Cause: Unreachable, Text: c.cannotCheckKeyText() + "\n" + refusal.In(c.Lang())}
	}
	return "", &End{Cause: Excluded, Text: refusal.In(c.Lang()), Denied: true}
}

// DefaultNick returns the nickname that a command of the client has at present. It is zero if the user has no nickname,
// and the SSH user name is invalid.
func (c *Client) DefaultNick() lease.Nick {
	return fsm.Query(c.host.View, admission.NickRequest{Who: c.who, Name: c.user}.BestOwnNick)
}

// AwaitExclusion blocks until a command that runs as the given identity must stop, and returns the reason. It returns
// "" if ctx ends first. A command with a session stops for the reasons that NotAllowed reports. Operators cannot see
// or end a command without a session, so such a command stops as soon as any admission rule rejects its client.
func (c *Client) AwaitExclusion(ctx context.Context, who id.Identity, hasSession func() bool) string {
	news := wakeup.NewSignal()
	subscriber := fanout.NewSubscriber(news.Raise)
	c.host.fanout.Subscribe(subscriber, fanout.Interest{Who: who})
	defer c.host.fanout.Unsubscribe(subscriber)
	for {
		v := c.currentAdmission()
		reason := v.Exclusion(c.refusalTexts())
		switch {
		case reason != "":
		case v.Who != who:
			reason = texts.User{Lang: c.Lang()}.Refused(fsm.Answer{Code: fsm.NotByKey})
		case !hasSession():
			reason = v.LoginRefusal(c.refusalTexts())
		}
		if reason != "" {
			return reason
		}
		select {
		case <-news:
		case <-ctx.Done():
			return ""
		}
	}
}

// TurnedAway records in the statistics and the log that an admission rule rejected the client.
func (c *Client) TurnedAway() {
	c.host.counts.rejected.Add(1)
	c.LogTurnedAway()
}

// turnedAwayForPersonsKey records in the statistics and the log that a program was rejected for having a person's key.
func (c *Client) turnedAwayForPersonsKey() {
	c.host.counts.rejected.Add(1)
	c.Log("turned away", "a job or bot has a person's key")
}

// LogTurnedAway logs which admission rule rejected the client.
func (c *Client) LogTurnedAway() {
	c.Log("turned away", c.currentAdmission().LogReason())
}
