package slash

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/keyring"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

func runSlashKey(c Call) Outcome {
	if c.Who.Guest() {
		return c.refusef("You are a guest and have no key. To create one: %s", texts.MakeKey)
	}
	if c.Args == "" {
		return listKeys(c)
	}
	word, rest := c.words[0], strings.Join(c.words[1:], " ")
	switch code, ok := keycode.Parse(c.Args); {
	case strings.EqualFold(word, "list") && rest == "":
		return listKeys(c)
	case strings.EqualFold(word, "add") && rest == "":
		return addKey(c)
	case strings.EqualFold(word, "remove") && rest != "":
		return removeKey(c, rest)
	case ok:
		// only a terminal can redeem a code, so other clients are not asked to confirm
		if err := c.ConfirmRedeemKeyCode(code); err != nil && c.Kind.HasPrompt() {
			return c.errorOutcome(err)
		}
		return Outcome{Code: code}
	}
	return refuse(explainInvalidKeyArgs(c, word, c.Args) + "\n" + commandHelp(c, c.command))
}

// explainInvalidKeyArgs returns the error text for invalid /key arguments.
func explainInvalidKeyArgs(c Call, word, args string) string {
	word = strings.ToLower(word)
	switch word {
	case "add", "list":
		return c.Lang.Text("/key %s takes no arguments.", word)
	case "remove":
		return c.Lang.Text("/key remove needs the start of a key's fingerprint. /key lists your keys.")
	}
	return c.Lang.Text("%s is not add, list or remove, and not a code. A code has %d letters and digits.", texts.Shorten(args), keycode.Symbols)
}

// userKey is one of the user's SSH keys, with the nodes on which it is in use.
type userKey struct {
	keyring.Key
	nodes        []string
	unlisted     bool   // the key is excluded by the allowlist
	certificates string // names the principal and the authority; empty for an ordinary key
}

func userKeys(c Call) (all []userKey) {
	c.View(func(st *fsm.State) {
		keys := st.Keys().OfUser(c.Who)
		if pubkey.HasListedPair(st, c.Who) { // a retired key may log in with a certificate, so the user can revoke it
			keys = append(keys, st.Keys().RetiredOf(c.Who)...)
		}
		for _, k := range keys {
			own := userKey{Key: k, unlisted: k.Removed || st.UnlistedKey(k.Print)}
			entry, _ := st.Listing(k.Print)
			if principal, issuer, ok := pubkey.ParsePairNote(entry.Note); ok {
				own.certificates = c.Lang.Text("certificates for %s from %s", principal, issuer)
			}
			for _, sid := range st.Lease().SessionsOf(c.Who) {
				if session, _ := st.Lease().Session(sid); session.Print() != k.Print {
					continue
				}
				if node := st.NodeName(sid.Incarnation); !slices.Contains(own.nodes, node) {
					own.nodes = append(own.nodes, node)
				}
			}
			all = append(all, own)
		}
	})
	return all
}

func listKeys(c Call) Outcome {
	all := userKeys(c)
	if len(all) == 1 && all[0].certificates == "" {
		return c.answerf("%s\nThis is your only key. %s", all[0].Print, adviseOnAddingKey(c))
	}
	var rows []string
	for _, k := range all {
		facts := []string{c.Lang.Text("first key")}
		if !k.First() {
			facts = []string{c.Lang.Text("added %s", c.formatTime(k.Wall))}
		}
		if k.Removed {
			facts = []string{c.Lang.Text("removed by a team sync"), c.Lang.Text("if it is a lost key, remove it here too")}
		}
		nodes := strings.Join(k.nodes, ", ")
		switch {
		case k.Print == c.Key:
			facts = append(facts, c.Lang.Text("this one, on %s", nodes))
		case nodes != "":
			facts = append(facts, c.Lang.Text("in use on %s", nodes))
		case k.Used > 0:
			facts = append(facts, c.Lang.Text("last used %s", c.formatTime(k.Used)))
		}
		if k.certificates != "" {
			facts = append(facts, k.certificates)
		}
		if k.unlisted && !k.Removed {
			facts = append(facts, c.Lang.Text("not on the allowlist"))
		}
		prefix := string(k.Print) + "  "
		if c.Width > 0 && len(prefix+facts[0]) >= c.Width {
			rows = append(rows, string(k.Print))
			prefix = "  "
		}
		rows = append(rows, wrapItems(c.Width, 2, prefix, facts, c.Lang.Text("; ")))
	}
	return answer(c.staleStateWarning() + strings.Join(rows, "\n"))
}

// adviseOnAddingKey returns a sentence that says how the caller gets another key.
func adviseOnAddingKey(c Call) string {
	if isOnTeamServer(c) {
		return c.Lang.Text("To log in from another device as well, send its .pub file to an operator.")
	}
	return c.Lang.Text("To log in from another device as well: /key add")
}

func addKey(c Call) Outcome {
	code := keycode.New()
	var proof keyring.Proof
	var closed bool
	c.View(func(st *fsm.State) {
		proof = code.Proof(st.Cluster())
		closed = st.Settings().Get(setting.Allowlist) == 1
	})
	note := ""
	if closed {
		note = c.Lang.Text("This server has an allowlist, so an operator must add the new key. Send them the .pub file of the new device, "+
			"for the team file or for: moniker admin key add %s KEY", c.Nick.Display)
		if isOnTeamServer(c) { // a code is useless, because every allowlisted key already belongs to a user
			return refuse(note)
		}
		note += "\n" + c.Lang.Text("Only a key that is on the allowlist already can use this code:") + "\n"
	}
	return Outcome{
		Command: fsm.OpenCode{Proof: proof}.By,
		Note: func() string {
			return note + "  " + code.String() + "\n" + c.Lang.Text("Connect from the new device within %s, and enter this code as the nickname or "+
				"as /key CODE. It works once. Keep it secret: it gives access to your account.", texts.RoundedDuration(keyring.CodeLife))
		},
	}
}

func removeKey(c Call, start string) Outcome {
	switch keys, err := pubkey.Parse(start); {
	case len(keys) > 1, len(keys) == 1 && keys[0].Comment != "" && strings.HasPrefix(start, "SHA256:"): // the apparent key comment may be the prefix of a second fingerprint
		return c.refusef("/key remove takes one key at a time.")
	case len(keys) == 1:
		c.View(func(st *fsm.State) { start = string(keys[0].In(st)) })
	case err != nil && strings.Contains(start, " ") && pubkey.Resembles(start): // the input is a malformed key, not a fingerprint prefix
		return c.refusef("The key cannot be read: %s. /key lists your keys.", c.Lang.Lookup(err.Error()))
	}
	all := userKeys(c)
	var found []userKey
	for _, k := range all {
		if strings.HasPrefix(strings.TrimPrefix(string(k.Print), "SHA256:"), strings.TrimPrefix(start, "SHA256:")) {
			found = append(found, k)
		}
	}
	switch {
	case len(found) == 0:
		return c.refusef("None of your keys begins with %s. /key lists them.", texts.Shorten(start))
	case len(found) > 1:
		return c.refusef("%s of yours begin with %s. Type more of the fingerprint.", lang.Count(len(found), "key"), texts.Shorten(start))
	case len(all) == 1:
		return c.refusef("This is your only key, so you cannot remove it. %s", adviseOnAddingKey(c))
	case !found[0].unlisted && !slices.ContainsFunc(all, func(k userKey) bool { return !k.unlisted && k.Print != found[0].Print }):
		return c.refusef("This is your only key on the allowlist. Without it you could not log in.")
	}
	key, closed := found[0].Print, ""
	c.View(func(st *fsm.State) {
		if st.Keys().HasCode(c.Who, st.Time()) {
			closed = "\n" + c.Lang.Text("Your open code of /key add is closed as well.")
		}
	})
	return Outcome{
		Command: fsm.RemoveKey{Key: key}.By,
		Note: func() string {
			return c.Lang.Text("This key can no longer log in, and its sessions are closed:\n  %s%s", key, closed)
		},
	}
}

// completeKey completes the arguments of /key. Matching is case-sensitive, because case matters in key fingerprints.
func completeKey(c Call, before, word string) (found []string) {
	options := []string{"add", "list", "remove"}
	switch strings.ToLower(before) {
	case "":
		if isOnTeamServer(c) {
			options = []string{"list", "remove"}
		}
	case "remove":
		options = nil
		for _, k := range userKeys(c) {
			options = append(options, string(k.Print))
		}
	default:
		return nil
	}
	for _, o := range options {
		if strings.HasPrefix(o, word) {
			found = append(found, o)
		}
	}
	return found
}
