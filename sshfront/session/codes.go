package session

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/keycode"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

// codes adds the client's key to the user who has made a code with /key add.
type codes struct {
	*base
	login *login
}

// answer takes what the user has entered for a name, which may be a code. An empty line takes the
// suggestion.
func (c codes) answer(typed string) {
	if typed == "" {
		typed = c.suggested
	}
	switch code, is := c.find(typed); {
	case is:
		c.useForLogin(code)
	case c.life.reached() == needsCode:
		c.refuse(c.screen.Text("Only a code helps here."))
	default:
		c.login.tryName(typed)
	}
}

// find returns the code in what was typed for a name.
func (c codes) find(typed string) (keycode.Code, bool) {
	if code, open := chat.OpenCode(c.call(), typed); open {
		return code, true
	}
	if code, is := keycode.Parse(typed); is && c.life.reached() == needsCode {
		return code, true
	}
	if code, is := chat.CodeOf(typed); is {
		return code, true
	}
	return keycode.Looks(typed)
}

// loggedInWith returns the code that the client logged in with in place of a name. It counts as one
// only if it is open.
func (c codes) loggedInWith() (keycode.Code, bool) {
	if _, is := keycode.Parse(c.client.User()); !is {
		return "", false
	}
	return chat.OpenCode(c.call(), c.client.User())
}

// useForLogin uses a code that was given in place of a name, if the user consents.
func (c codes) useForLogin(code keycode.Code) {
	actor := c.user.Actor()
	actor.Asked = c.doomed
	if err := actor.ConsentToCode(code); err != nil && c.life.reached() != needsCode { // a removed key has no account
		c.doomed = ops.RefusalOf(err).Question
		c.refuse(actor.Lang.Error(err))
		return
	}
	c.use(chat.Line{}, code)
}

// use asks the cluster to add the client's key to the identity that made the code. line is the
// command that has it, if any.
func (c codes) use(line chat.Line, code keycode.Code) {
	if c.client.Identity().Guest() {
		c.refuse(c.screen.Text("You have no key that the code could add. Make one, connect with it, and type the code there: %s", MakeKey))
		return
	}
	if err := c.client.Actor().CheckMayUseCode(); err != nil {
		c.refuse(c.screen.Prefs.Lang.Error(err))
		return
	}
	proof, wait := c.client.TryCode(code, time.Now())
	if wait > 0 {
		c.refuse(c.screen.Text("Too many codes were tried. The next can be tried in %s.", lang.Span(render.Left(wait))))
		return
	}
	c.queue.Start(line, false)
	c.ask(func(ctx context.Context) func() {
		a, err := c.host.Cluster.Propose(ctx, fsm.AddKey{Key: c.client.Key(), Proof: proof})
		return func() { c.answered(a, err) }
	})
}

func (c codes) answered(a fsm.Answer, err error) {
	c.requestDone()
	switch {
	case err != nil:
		c.notDone(c.screen.Text("the code"), err)
		c.askAgain()
	case a.Code == fsm.OK:
		c.user.Log("key added", "its own", id.Short(c.client.Key().Own()))
		c.login.switchIdentity()
	default:
		if a.Code == fsm.NoSuchCode {
			c.client.WrongCode()
		}
		c.refuse(c.texts().CodeRefused(a))
	}
}

func (c codes) refuse(why string) {
	c.screen.Refuse(why)
	c.askAgain()
}

// askAgain asks a user who has no name for one.
func (c codes) askAgain() {
	if !c.user.Named() {
		c.login.askForName(lease.Nick{})
	}
}
