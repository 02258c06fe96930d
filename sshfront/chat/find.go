package chat

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/render"
)

const (
	historyDefault = 50
	maxHistory     = 1000
	historyBytes   = 256 << 10 // of text in one answer

	searchFound = 50  // messages in one answer
	searchWords = 8   // in a search
	searchRunes = 100 // in all words of a search
)

// findCommands are the commands for old messages, the cluster and help.
func findCommands() []Command {
	return []Command{
		{
			Name: "history", Usage: "[N]",
			Reads: always,
			Help: "show the last N messages of this room and of your private conversations; in a conversation, only its own. N is 50 if you " +
				"leave it out. At most 1,000 messages and 256 KiB are shown. The server keeps at most {limit.history.messages} messages of a " +
				"place",
			Run:      showHistory,
			Also:     []string{"log", "backlog"},
			Synonyms: []string{"lastlog", "scrollback"},
		},
		{
			Name: "search", Usage: "[all] WORDS", FreeText: true,
			Reads: always,
			Help: "show the last 50 messages here that have all WORDS, in any order, in upper or lower case, and also inside longer words. " +
				"/search all WORDS searches all your rooms and conversations",
			Run:      search,
			Complete: completeSearch,
		},
		{
			Name:  "motd",
			Reads: always,
			Help:  "show the message of the day, which the operators write for everybody",
			Run:   showMotd,
		},
		{
			Name:     "cluster",
			Reads:    always,
			Help:     "list the nodes, which of them leads, and how many users are on each, as far as your node knows",
			Run:      cluster,
			Synonyms: []string{"nodes", "servers", "status"},
		},
		{
			Name: "help", Usage: "[COMMAND|keys]", MaxWords: anyWords,
			Reads: always,
			Help:  "list the commands, explain COMMAND, or list the keys",
			Run:   help,
			Complete: func(c Call, before, word string) []string {
				found := commandNames(before, word)
				switch {
				case before != "" || word == "":
				case word[0] == '/':
					found = append(found, offeredNames(c, word)...)
				case strings.HasPrefix("keys", strings.ToLower(word)):
					found = append(found, "keys")
				}
				return found
			},
			Also:     []string{"h", "?", "commands"},
			Synonyms: []string{"man", "usage"},
		},
	}
}

func showHistory(c Call) Outcome {
	asked, err := amount.Number(cmp.Or(c.Args, strconv.Itoa(historyDefault)))
	switch {
	case err != nil:
		return refusef("%v.\n%s", err, explain(c, c.command))
	case asked < 1:
		return usage(c)
	}
	n := int(min(asked, maxHistory))
	var last []history.Message
	c.View(func(st *fsm.State) {
		if c.With != "" {
			last = LastHeard(st, c.Who, c.Place, n)
		} else {
			last = lastSeen(st, c.Place, c.Who, n)
		}
	})
	if len(last) == 0 {
		return answerf("There are no messages in %s yet.", c.title())
	}
	out := Outcome{Shown: newest(withPlaces(c.Place, last))}
	if len(out.Shown) < len(last) || asked > maxHistory && len(last) == maxHistory {
		out.Answer = fmt.Sprintf("These are the last %s. /history shows no more at once.", count(len(out.Shown)))
	}
	return out
}

// withPlaces adds to messages of place, and to private ones, where they were said.
func withPlaces(place string, list []history.Message) []Said {
	all := make([]Said, 0, len(list))
	for _, m := range list {
		in := place
		if m.To != "" {
			in = room.Conversation(m.From, m.To)
		}
		all = append(all, Said{in, m})
	}
	return all
}

// newest returns the end of a list that fits in one answer.
func newest(list []Said) []Said {
	bytes := 0
	for i := len(list) - 1; i >= 0; i-- {
		if bytes += len(list[i].Text); bytes > historyBytes {
			return list[i+1:]
		}
	}
	return list
}

// lastSeen returns the last n messages that a user who looks at a room can see, in their
// order: those of the room and those of the user's conversations.
func lastSeen(st *fsm.State, place string, who id.Identity, n int) []history.Message {
	last := slices.Clone(LastHeard(st, who, place, n))
	trim := func(to int) {
		if len(last) > to {
			slices.SortFunc(last, func(a, b history.Message) int { return a.ID.Compare(b.ID) })
			last = slices.Delete(last, 0, max(0, len(last)-n))
		}
	}
	for _, other := range conversations(st, who) {
		last = append(last, LastHeard(st, who, other, n)...)
		trim(4 * n) // bounds the memory: there may be very many conversations
	}
	trim(0)
	return last
}

func search(c Call) Outcome {
	terms := strings.FieldsFunc(render.Fold(c.Args), words.IsBlank)
	everywhere := len(terms) > 1 && terms[0] == "all"
	if everywhere {
		terms = terms[1:]
	}
	switch n := utf8.RuneCountInString(strings.Join(terms, "")); {
	case len(terms) == 0:
		return usage(c)
	case len(terms) > searchWords:
		return refusef("A search can have at most %d words. Yours has %d.", searchWords, len(terms))
	case n > searchRunes:
		return refuse(tooLong("A search", n, searchRunes))
	}
	found := searchPlaces(c, terms, everywhere)
	shown := newest(found[max(0, len(found)-searchFound):])
	these := "all those words"
	if len(terms) == 1 {
		these = "that word"
	}
	if strings.ContainsAny(c.Args, `"“`) {
		these += ", with the quotes"
	}
	switch {
	case len(found) == 0 && everywhere:
		return answerf("No message in your rooms and conversations has %s.", these)
	case len(found) == 0:
		return answerf("No message in %s has %s. To search all your rooms and conversations: /search all WORDS", c.title(), these)
	case len(shown) < len(found):
		return Outcome{Shown: shown, Bold: terms, Answer: fmt.Sprintf("These are the last %d, and there are more. Add a word to narrow the search.", len(shown))}
	}
	return Outcome{Shown: shown, Bold: terms}
}

// searchPlaces returns the messages that have all words and are not of ignored users, in
// their order: of each place the newest, and at most one more than an answer shows. It searches
// without the lock, because stored messages never change.
func searchPlaces(c Call, words []string, everywhere bool) []Said {
	type stored struct {
		place    string
		messages []history.Message
	}
	var all []stored
	var own profile.Row
	c.View(func(st *fsm.State) {
		own = st.Profiles().Of(c.Who)
		places := []string{c.Place}
		if everywhere {
			places = slices.Concat(st.Rooms().Of(c.Who), conversations(st, c.Who))
		}
		for _, place := range places {
			all = append(all, stored{place, st.History().Last(place, math.MaxInt)})
		}
	})
	var found []Said
	for _, s := range all {
		for i, n := len(s.messages)-1, 0; i >= 0 && n <= searchFound; i-- {
			if m := s.messages[i]; !own.Ignoring(m.From) && hasAll(m.Text, words) {
				found = append(found, Said{s.place, m})
				n++
			}
		}
	}
	slices.SortFunc(found, func(a, b Said) int { return a.ID.Compare(b.ID) })
	return found
}

// hasAll reports whether a text contains all words, which are folded. Its cost grows with the
// length of the text only.
func hasAll(text string, words []string) bool {
	text = render.Fold(text)
	for _, w := range words {
		if !strings.Contains(text, w) {
			return false
		}
	}
	return true
}

func completeSearch(c Call, before, word string) []string {
	found := completeText(c, before, word)
	if before == "" && word != "" && strings.HasPrefix("all", strings.ToLower(word)) {
		return append([]string{"all"}, found...)
	}
	return found
}

func showMotd(c Call) Outcome {
	var m setting.Motd
	c.View(func(st *fsm.State) { m = st.Settings().Motd() })
	if m.Text == "" {
		return answer(c.staleNote() + "There is no message of the day.")
	}
	return answer(c.staleNote() + Motd(m.Nick, m.Text))
}

// Motd returns the message of the day as users see it. by is empty if it was set through a
// node's own socket. A text of several lines begins in a new row, so that a drawing stays whole. Its
// lines are indented, because only the server's own lines begin in the first column.
func Motd(by, text string) string {
	gap := " "
	if strings.Contains(text, "\n") {
		gap = "\n"
	}
	return fmt.Sprintf("From %s:%s", cmp.Or(by, "the operators"), strings.ReplaceAll(gap+render.ExpandTabs(text), "\n", "\n  "))
}
