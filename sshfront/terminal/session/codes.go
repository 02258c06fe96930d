package session

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/slash"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

// pairingCodeRedeemer redeems a code from /key add, which adds the client's key to the user who created the code.
type pairingCodeRedeemer struct {
	*base
	login *loginFlow
}

// handleLoginInput handles a line entered at the nickname prompt, which is either a nickname or a code. An empty line
// claims the suggested nickname.
func (c pairingCodeRedeemer) handleLoginInput(typed string) {
	if typed == "" {
		typed = c.suggestedNick
	}
	switch code, is := c.parseCode(typed); {
	case is:
		c.redeemAtLogin(code)
	case c.lifecycle.lastActivePhase() == needsCode:
		c.refuseAndReprompt(c.screen.Text("Only a code is accepted here."))
	default:
		c.login.claimTypedNick(typed)
	}
}

// parseCode extracts a /key add code from the input at the nickname prompt, and reports whether there is one.
func (c pairingCodeRedeemer) parseCode(typed string) (keycode.Code, bool) {
	if code, open := c.commandContext().FindPendingKeyCode(typed); open {
		return code, true
	}
	if code, is := keycode.Parse(typed); is && c.lifecycle.lastActivePhase() == needsCode {
		return code, true
	}
	if code, is := slash.ParseKeyCode(typed); is {
		return code, true
	}
	return keycode.Looks(typed)
}

// codeFromUsername returns the code that the client passed as its SSH user name. The user name counts as a code only
// if that code can currently be redeemed.
func (c pairingCodeRedeemer) codeFromUsername() (keycode.Code, bool) {
	if _, is := keycode.Parse(c.client.User()); !is {
		return "", false
	}
	return c.commandContext().FindPendingKeyCode(c.client.User())
}

// redeemAtLogin redeems a code that was given instead of a nickname, asking the user for confirmation if necessary.
func (c pairingCodeRedeemer) redeemAtLogin(code keycode.Code) {
	actor := c.user.Actor()
	actor.PendingConfirmation = c.pendingConfirmation
	// No confirmation is needed if the key was removed from its user, because redeeming the code then abandons no
	// account.
	if err := actor.ConfirmRedeemKeyCode(code); err != nil && c.lifecycle.lastActivePhase() != needsCode {
		c.pendingConfirmation = chat.AsRefusal(err).ConfirmationKey
		c.refuseAndReprompt(actor.Lang.Error(err))
		return
	}
	c.redeem(slash.Line{}, code)
}

// redeem asks the cluster to add the client's key to the identity that created the code. line is the command that
// contained the code, if any.
func (c pairingCodeRedeemer) redeem(line slash.Line, code keycode.Code) {
	if c.client.Identity().Guest() {
		c.refuseAndReprompt(c.screen.Text("You have no key that the code could add. Create one, connect with it, and type the code there: %s", texts.MakeKey))
		return
	}
	if err := c.client.Actor().CheckMayRedeemKeyCode(); err != nil {
		c.refuseAndReprompt(c.screen.Prefs.Lang.Error(err))
		return
	}
	proof, wait := c.client.TryCode(code, time.Now())
	if wait > 0 {
		c.refuseAndReprompt(c.screen.Text("Too many codes were tried. The next can be tried in %s.", lang.Span(render.Left(wait))))
		return
	}
	c.queue.StartRequest(line, false)
	c.callAsync(func(ctx context.Context) func() {
		a, err := c.host.Cluster.Propose(ctx, fsm.AddKey{Key: c.client.Key(), Proof: proof})
		return func() { c.handleResult(a, err) }
	})
}

func (c pairingCodeRedeemer) handleResult(a fsm.Answer, err error) {
	c.finishRequest()
	switch {
	case err != nil:
		c.reportRequestError(c.screen.Text("the code"), err)
		c.repromptForNick()
	case a.Code == fsm.OK:
		c.user.Log("key added", "its own", id.Short(c.client.Key().Own()))
		c.login.switchIdentity()
	default:
		if a.Code == fsm.NoSuchCode {
			c.client.WrongCode()
		}
		c.refuseAndReprompt(c.texts().CodeRefused(a))
	}
}

func (c pairingCodeRedeemer) refuseAndReprompt(explanation string) {
	c.screen.ShowRefusal(explanation)
	c.repromptForNick()
}

// repromptForNick shows the nickname prompt again if the user has no nickname.
func (c pairingCodeRedeemer) repromptForNick() {
	if !c.user.HasNick() {
		c.login.promptForNick(lease.Nick{})
	}
}
