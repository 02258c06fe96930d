package fsm

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
)

// syntaxRule maps a statement of the test script language to proposals.
type syntaxRule struct {
	pattern string // a regular expression
	build   func(w *storyRunner, m []string) []Proposal
}

// clusterSyntaxRules returns the rules for statements about nodes and operators. Statements about users are delegated
// to userSyntaxRules.
func clusterSyntaxRules() []syntaxRule {
	return []syntaxRule{
		{`a cluster of (\d) nodes`, func(w *storyRunner, m []string) []Proposal {
			for k := 1; k <= int(m[1][0]-'0'); k++ {
				w.addNode(fmt.Sprint("n", k))
			}
			return nil
		}},
		{`(n\d) starts`, func(w *storyRunner, m []string) []Proposal {
			previous := w.nodes[m[1]]
			w.nodes[m[1]] = max(previous, id.Incarnation(m[1][1]-'0')<<8) + 1
			return w.unsequencedProposal(Register{Node: nodeID(m[1]), Incarnation: w.nodes[m[1]], Replaces: previous, Version: Newest})
		}},
		{`(n\d) renews`, func(w *storyRunner, m []string) []Proposal {
			inc := w.nodes[m[1]]
			w.renewals[inc]++
			return w.unsequencedProposal(Renew{Incarnation: inc, Counter: w.renewals[inc]})
		}},
		{`a late copy of the first renewal of (n\d)`, func(w *storyRunner, m []string) []Proposal {
			return w.unsequencedProposal(Renew{Incarnation: w.nodes[m[1]], Counter: 1})
		}},
		{`(n\d) stops`, func(w *storyRunner, m []string) []Proposal { return w.unsequencedProposal(Exit{w.nodes[m[1]]}) }},
		{`(n\d) leads`, func(w *storyRunner, m []string) []Proposal {
			w.term++
			return w.unsequencedProposal(LeaderStart{nodeID(m[1])})
		}},
		{`Tick`, func(w *storyRunner, m []string) []Proposal { return w.unsequencedProposal(Tick{}) }},
		{`nothing`, func(*storyRunner, []string) []Proposal { return nil }},
		{`the same again`, func(w *storyRunner, _ []string) []Proposal { return []Proposal{w.last} }},
		{`ahead of its turn: (.*)`, func(w *storyRunner, m []string) []Proposal {
			ps, _ := w.parseStatement(m[1])
			for i := range ps {
				w.next[ps[i].From]--
				ps[i].Number++
			}
			return ps
		}},
		{`an operator kicks (.*)`, func(w *storyRunner, m []string) []Proposal {
			return w.sequencedProposal(0, Kick{w.seats[m[1]].session, "SHA256:Olga"})
		}},
		{`an operator frees (\S+)`, func(w *storyRunner, m []string) []Proposal {
			return w.sequencedProposal(0, FreeNick{m[1], "SHA256:Olga"})
		}},
		{`an operator reserves (\S+) for (\S+)`, func(w *storyRunner, m []string) []Proposal {
			return w.sequencedProposal(0, ReserveNick{nick(m[1]), id.Identity("SHA256:" + m[2]), "SHA256:Olga"})
		}},
		{`an operator sets (\S+) (\S+)`, func(w *storyRunner, m []string) []Proposal {
			d, _ := setting.Define(setting.Name(m[1]))
			v, err := strconv.ParseInt(m[2], 10, 64)
			if d.Unit == setting.Span {
				v, err = parseMicroseconds(m[2])
			}
			if err != nil {
				w.t.Fatal(err)
			}
			return w.sequencedProposal(0, SetSetting{d.Name, v, "SHA256:Olga"})
		}},
		{`an operator removes (n\d)`, func(w *storyRunner, m []string) []Proposal { return w.sequencedProposal(0, RemoveMember{nodeID(m[1])}) }},
		{`([A-Z][a-z]+(?:'s [a-z]+)? on n\d) (.*)`, (*storyRunner).parseUserStatement},
	}
}

// userSyntaxRules returns the rules for the actions of a user at a terminal.
func userSyntaxRules() []syntaxRule {
	post := func(w *storyRunner, token id.Token, line, text string) []Proposal {
		return w.terminalProposal(Post{Session: w.current.session, Token: token, Room: "#lobby", Text: text, IdempotencyKey: line})
	}
	return []syntaxRule{
		{`takes (\S+)(?: that looks like (\S+))?`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(Attach{Session: w.current.session, Identity: w.current.who, Nick: nickFromMatch(m)})
		}},
		{`by the key (\S+) takes (\S+)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(Attach{Session: w.current.session, Identity: w.current.who, Nick: nick(m[2]), By: keyFingerprint(m[1])})
		}},
		{`/key add, and is shown (\S+)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(OpenCode{w.current.session, w.current.token, proofForPairingCode(m[1])})
		}},
		{`with the key (\S+) says the code (\S+)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(AddKey{keyFingerprint(m[1]), proofForPairingCode(m[2])})
		}},
		{`/key remove (\S+)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(RemoveKey{w.current.session, w.current.token, keyFingerprint(m[1])})
		}},
		{`/nick (\S+)(?: that looks like (\S+))?`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(Claim{w.current.session, nickFromMatch(m)})
		}},
		{`says as line (\S+): (.*)`, func(w *storyRunner, m []string) []Proposal { return post(w, w.current.token, m[1], m[2]) }},
		{`says under token (\d+): (.*)`, func(w *storyRunner, m []string) []Proposal {
			var token id.Token
			fmt.Sscan(m[1], &token)
			return post(w, token, "", m[2])
		}},
		{`says (.*)`, func(w *storyRunner, m []string) []Proposal { return post(w, w.current.token, "", m[1]) }},
		{`tells (\S+): (.*)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(Post{Session: w.current.session, Token: w.current.token, To: m[1], Text: m[2]})
		}},
		{`/set (\S+) ?(.*)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(SetOwn{w.current.session, w.current.token, profile.Name(m[1]), m[2]})
		}},
		{`/ignore (\S+)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(SetIgnored{w.current.session, w.current.token, w.s.Lease().Nick(m[1]).Owner, true})
		}},
		{`/away ?(.*)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(SetAway{w.current.session, w.current.token, true, m[1]})
		}},
		{`/back`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(SetAway{w.current.session, w.current.token, false, ""})
		}},
		{`types nothing for (\d+) minutes`, func(w *storyRunner, m []string) []Proposal {
			var n int
			fmt.Sscan(m[1], &n)
			return w.terminalProposal(SetIdle{w.current.session, true, id.Duration(n) * id.Minute})
		}},
		{`types`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(SetIdle{w.current.session, false, 0})
		}},
		{`/release`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(Release{Session: w.current.session})
		}},
		{`is gone`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(Detach{Session: w.current.session})
		}},
		{`/register`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(KeepNick{w.current.session, w.current.token, true})
		}},
		{`/unregister`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(KeepNick{w.current.session, w.current.token, false})
		}},
		{`/release (\S+)`, func(w *storyRunner, m []string) []Proposal {
			return w.terminalProposal(ReleaseUnusedNick{w.current.session, w.current.token, strings.ToLower(m[1])})
		}},
	}
}

func keyFingerprint(name string) id.Fingerprint { return id.Fingerprint("SHA256:" + name) }

// proofForPairingCode derives the keyring proof from a code for adding a key.
func proofForPairingCode(code string) keyring.Proof { return sha256.Sum256([]byte(code)) }

func nickFromMatch(m []string) lease.Nick {
	n := nick(m[1])
	n.Key = strings.ToLower(m[1])
	n.Skeletons = [2]string{n.Key, n.Key}
	if m[2] != "" {
		n.Skeletons[0] = m[2]
	}
	return n
}

// parseStatement returns the proposals for a script statement, or false if no rule matches.
func (w *storyRunner) parseStatement(line string) ([]Proposal, bool) {
	for _, p := range clusterSyntaxRules() {
		if m := regexp.MustCompile("^" + p.pattern + "$").FindStringSubmatch(line); m != nil {
			ps := p.build(w, m)
			if len(ps) > 0 {
				w.last = ps[len(ps)-1]
			}
			return ps, ps != nil || line == "nothing" || strings.HasPrefix(line, "a cluster")
		}
	}
	return nil, false
}

// parseUserStatement returns the proposals for a user's action at a terminal. A login statement creates a new session
// for that terminal.
func (w *storyRunner) parseUserStatement(m []string) []Proposal {
	name, host := m[1], m[1][strings.LastIndex(m[1], " ")+1:]
	who, _, _ := strings.Cut(name, " ")
	who = strings.TrimSuffix(who, "'s")
	if strings.HasPrefix(m[2], "takes ") || strings.HasPrefix(m[2], "by the key ") || w.seats[name] == nil && strings.HasPrefix(m[2], "with the key ") {
		if previous := w.seats[name]; previous != nil {
			w.formerSessions[previous.session] = name
		}
		w.started++
		w.seats[name] = &terminal{who: id.Identity("SHA256:" + who), session: id.Session{Incarnation: w.nodes[host], Number: w.started}}
	}
	w.current = w.seats[name]
	if w.current == nil {
		return nil
	}
	for _, p := range userSyntaxRules() {
		if sub := regexp.MustCompile("^" + p.pattern + "$").FindStringSubmatch(m[2]); sub != nil {
			return p.build(w, sub)
		}
	}
	return nil
}

// unsequencedProposal wraps c in a proposal that bypasses streams.
func (w *storyRunner) unsequencedProposal(c Command) []Proposal { return []Proposal{{Command: c}} }

// sequencedProposal wraps c in the next proposal of an incarnation's stream. A zero incarnation selects the first
// live node.
func (w *storyRunner) sequencedProposal(from id.Incarnation, c Command) []Proposal {
	for _, i := range w.s.Lease().Incarnations() {
		if from == 0 && !i.Ended {
			from = i.ID
		}
	}
	w.next[from]++
	return []Proposal{{From: from, Number: w.next[from], Command: c}}
}

func (w *storyRunner) terminalProposal(c Command) []Proposal {
	return w.sequencedProposal(w.current.session.Incarnation, c)
}

// addNode adds a node to the cluster and registers its first incarnation. The node n1 bootstraps the cluster,
// and opens it to any key.
func (w *storyRunner) addNode(name string) {
	inc := id.Incarnation(name[1]-'0')<<8 + 1
	w.nodes[name] = inc
	token := "for " + name
	if name == "n1" {
		w.applyEntry(Stamp{}, w.unsequencedProposal(Bootstrap{"c", nodeID(name), name, "p", "s", Newest}))
	} else {
		w.applyEntry(Stamp{}, slices.Concat(
			w.sequencedProposal(0, MakeToken{ID: token, Role: member.Voter, TTL: id.Hour}),
			w.sequencedProposal(0, AddMember{token, nodeID(name), name, "p", "s"})))
	}
	w.applyEntry(Stamp{}, w.unsequencedProposal(Register{Node: nodeID(name), Incarnation: inc, Version: Newest}))
	if name == "n1" {
		w.applyEntry(Stamp{}, w.sequencedProposal(inc, SetSetting{Name: setting.Allowlist, Value: 0}))
	}
}

// parseMicroseconds reads a duration such as 1m30s.
func parseMicroseconds(text string) (int64, error) {
	d, err := time.ParseDuration(text)
	return d.Microseconds(), err
}
