package host

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/sshfront/gate"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/zone"
	"moniker/sshfront/lang"
)

// Client is who is at the other end of an authenticated connection. It belongs to the
// session or the command that runs on the connection; NotAllowed, Banned and AwaitExclusion may be
// called by others as well.
type Client struct {
	host   *Host
	key    id.Fingerprint // that authenticated
	who    id.Identity    // whose key it was at the last call of Identify
	user   string         // the name that the client logged in with
	addr   net.Addr
	listed atomic.Bool  // the key was on the allowlist, or an operator's, when it was last admitted
	lang   atomic.Value // of lang.Lang

	// Bare is the key in the certificate that Key returns the fingerprint of, and "" if that is
	// a key's. The next session makes it a key of the user's.
	Bare id.Fingerprint

	Person bool // the interface has stated that a person is here
}

// NewClient returns the client that authenticated with key and asked for the name user.
func (h *Host) NewClient(key id.Fingerprint, user string, addr net.Addr) *Client {
	return &Client{host: h, key: key, user: user, addr: addr}
}

// Key returns the key that authenticated. A guest has a placeholder.
func (c *Client) Key() id.Fingerprint { return c.key }

// User returns the name that the client logged in with, as it was typed.
func (c *Client) User() string { return c.user }

// SetLang sets the language of the client's refusals. They are English before.
func (c *Client) SetLang(l lang.Lang) { c.lang.Store(l) }

// Lang returns the language of the client's refusals.
func (c *Client) Lang() lang.Lang {
	l, _ := c.lang.Load().(lang.Lang)
	return l
}

// Identity returns whose key it was at the last call of Identify.
func (c *Client) Identity() id.Identity { return c.who }

// Actor returns the user without a session, in no place.
func (c *Client) Actor() ops.Actor {
	return ops.Actor{View: c.host.Cluster.View, Archive: c.host.archiveOf(c.who), Node: c.host.NodeName, Who: c.who, Key: c.key, Lang: c.Lang()}
}

// Past returns the reader of the user's old messages.
func (c *Client) Past() past.Reader {
	return past.Reader{View: c.host.View, Archive: c.host.archiveOf(c.who), Who: c.who}
}

// Now returns the time in the zone that the user has set, or else in UTC.
func (c *Client) Now() time.Time {
	name, set := "", false
	c.host.View(func(st *fsm.State) { name, set = st.Profiles().Of(c.who).Own(profile.Zone) })
	if z, err := zone.Location(name); set && err == nil {
		return c.host.Now().In(z)
	}
	return c.host.Now().UTC()
}

// Identify looks up whose key it is now. It reports false if its owner removed the key, so
// that it lets no client in.
func (c *Client) Identify() (admitted bool) {
	c.host.View(func(st *fsm.State) { c.who, admitted = st.Keys().Who(c.key) })
	return admitted
}

// verdict is the result of the rules of admission for a client.
type verdict struct {
	who     id.Identity // whose key it is
	removed bool        // the key was removed
	banned  bool        // by ban
	ban     ban.Ban
	now     id.Time

	delisted bool // the key was taken off the allowlist, which is in force

	// These keep new sessions and commands out, and leave open sessions alone.
	unlisted, unregistered, noGuests bool
}

// stays reports whether an open session may stay.
func (v *verdict) stays() bool { return !v.removed && !v.banned && !v.delisted }

// rule returns the rule that keeps a client out, as the log shows it.
func (v *verdict) rule() string {
	switch {
	case v.removed:
		return "the key was removed"
	case v.banned && ban.Network(v.ban.ID.Subject):
		return "banned with the network " + v.ban.ID.Subject
	case v.banned:
		return "banned"
	case v.unlisted:
		return "not on the allowlist"
	case v.unregistered:
		return "no registered name"
	case v.noGuests:
		return "guests are not admitted"
	}
	return "refused by the cluster"
}

// judge applies the rules of admission. A banned network does not keep operators out, so that they
// can undo the ban.
func (c *Client) judge(st *fsm.State) verdict {
	who, admitted := st.Keys().Who(c.key)
	_, operator := st.Members().Operator(who)
	v := verdict{
		who: who, removed: !admitted, now: st.Time(),
		unlisted: st.UnlistedKey(c.key), unregistered: st.Unregistered(who), noGuests: who.Guest() && st.Settings().Get(setting.Guests) == 0,
	}
	v.ban, v.banned = st.Barred("", ban.Out, who)
	if list := st.Bans().Networks(); !v.banned && !operator && list != nil && len(list.List) > 0 {
		if a, ok := gate.AddressOf(c.addr); ok {
			if network := c.host.networks.match(list, a); network != "" {
				v.ban, v.banned = st.Bans().Get(ban.Key{Kind: ban.Out, Subject: network})
			}
		}
	}
	if !v.unlisted {
		_, listed := st.Listing(c.key)
		c.listed.Store(listed || operator)
	}
	v.delisted = v.unlisted && c.listed.Load()
	return v
}

func (c *Client) verdict() verdict {
	return fsm.Query(c.host.View, func(st *fsm.State) verdict { return c.judge(st) })
}

// NotAdmitted identifies the client, and returns why it may not begin a session or a command, or ""
// if it may.
func (c *Client) NotAdmitted() string {
	v := c.verdict()
	c.who = v.who
	return c.whyNotAdmitted(v)
}

func (c *Client) whyNotAdmitted(v verdict) string {
	u := texts.User{Key: c.key, Lang: c.Lang()}
	switch {
	case !v.stays():
		return c.whyNotAllowed(v)
	case v.unlisted:
		return u.NotListed()
	case v.unregistered:
		return u.NotRegistered()
	case v.noGuests:
		return u.Refused(fsm.Answer{Code: fsm.NoGuests})
	}
	return ""
}

// NotAllowed returns why a client that has a session may not stay, or "" if it may: because its key
// was removed, because of a ban, or because its key was taken off the allowlist.
func (c *Client) NotAllowed() string { return c.whyNotAllowed(c.verdict()) }

func (c *Client) whyNotAllowed(v verdict) string {
	switch {
	case v.removed:
		return c.Lang().Text("this key was removed, and cannot log in any more.") + "\n" + c.Lang().Text("  your key   %s", c.key)
	case v.banned:
		return v.banText(c.Lang())
	case v.delisted:
		return texts.User{Key: c.key, Lang: c.Lang()}.NotListed()
	}
	return ""
}

// Banned returns by which ban the client is kept out, of its user or of its network, or "".
func (c *Client) Banned() string {
	v := c.verdict()
	return v.banText(c.Lang())
}

func (v *verdict) banText(l lang.Lang) string {
	if !v.banned {
		return ""
	}
	because := texts.BecauseIn(l, v.ban, v.now)
	if ban.Network(v.ban.ID.Subject) {
		return l.Text("%s, which is your network, is banned from this cluster%s.", v.ban.ID.Subject, because)
	}
	return l.Text("You are banned from this cluster%s.", because)
}

// AwaitExclusion returns the reason as soon as a command of the client has to end, and "" when ctx
// ends. A command with a session ends by the rule of NotAllowed. One without a session ends when it
// would not be admitted, because no operator can see or end it. who is the identity that the
// command runs for.
func (c *Client) AwaitExclusion(ctx context.Context, who id.Identity, hasSession func() bool) string {
	news := NewSignal()
	l := &listener{wake: news.Raise}
	c.host.audience.listen(l, []group{{}, userGroup(who)})
	defer c.host.audience.leave(l)
	for {
		v := c.verdict()
		why := c.whyNotAllowed(v)
		switch {
		case why != "":
		case v.who != who:
			why = texts.User{Lang: c.Lang()}.Refused(fsm.Answer{Code: fsm.NotByKey})
		case !hasSession():
			why = c.whyNotAdmitted(v)
		}
		if why != "" {
			return why
		}
		select {
		case <-news:
		case <-ctx.Done():
			return ""
		}
	}
}

// TurnedAway counts and logs that a rule of admission keeps the client out.
func (c *Client) TurnedAway() {
	c.host.counts.turnedAway.Add(1)
	c.LogTurnedAway()
}

// LogTurnedAway logs that a rule of admission keeps the client out, and which.
func (c *Client) LogTurnedAway() {
	v := c.verdict()
	c.Log("turned away", v.rule())
}

// Log logs a refusal that the client can cause at will.
func (c *Client) Log(what, why string) {
	c.host.LogSeldom(hclog.Info, what, why, "from", c.addr, "key", c.key)
}

// LoginName returns the name under which a person logs in whose client asks for a name. Clients send the local user name
// by themselves, so a user of the team gets their name in the team, unless they own the other one.
func (c *Client) LoginName(asked string) string {
	c.host.View(func(st *fsm.State) {
		team, ofTeam := st.TeamName(c.who)
		if !ofTeam {
			return
		}
		if n, _ := ops.NameFor(st, c.who, asked); n.Key == team.Key || st.Lease().Row(n.Key).Owner != c.who {
			asked = team.Display
		}
	})
	return asked
}

// DefaultName returns the name for a session that asks for none. That is the one that the client
// logged in with, if it is the user's, else their name in the team, else one that they have a session on, else any of theirs.
// A user who owns no name gets the one that the client logged in with, or their last one if that is
// no name or belongs to another user.
func (c *Client) DefaultName() (name lease.Nick) {
	user := c.LoginName(c.user)
	c.host.View(func(st *fsm.State) {
		asked, _ := ops.NameFor(st, c.who, user)
		for _, key := range st.Lease().Owned(c.who) {
			switch n := st.Lease().Name(key); {
			case key == asked.Key:
				name = n.Nick
				return
			case isSpare(key):
			case name.Key == "" || len(n.Live) > 0:
				name = n.Nick
			}
		}
		if name.Key != "" {
			return
		}
		p, _ := st.People().Get(c.who)
		name = asked
		if last, err := ops.NameFor(st, c.who, p.Nick); err == nil && !isSpare(last.Key) && (asked.Key == "" || ops.HasOther(st, c.who, asked)) {
			name = last
		}
	})
	return name
}
