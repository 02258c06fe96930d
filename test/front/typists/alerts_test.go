package typists

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/test/support/long"
)

const alertSeeds = 12 // enough seeds for every alertCase to occur

// TestNoAlertIsLost posts to two rooms through the webhook while nodes die, replies are lost and commits stall. It
// compares each room's messages with the HTTP requests for that room:
//
//   - The room contains only complete posts, in request order, and each at most once.
//   - A post that gets 200 was committed between its request and the response. If it directly follows equal posts
//     that did not get 200, it may be their retry, and the first of these requests counts.
//   - A post that does not get 200 is committed later, unless a later equal post replaces it or the room's queue is
//     full. A notice in the room reports the number of refused posts.
//   - Each response is 200, or 503 with Retry-After.
func TestNoAlertIsLost(t *testing.T) {
	seeds, cases := 0, map[alertCase]int{}
	forEachSeed(t, long.Size(1, alertSeeds, 48), func(t *testing.T, seed uint64) {
		seeds++
		synctest.Test(t, func(t *testing.T) {
			d := newAlertSim(newSimulation(t, seed), cases)
			d.runScenario()
			for _, room := range alertRooms {
				refused := countRefusedPosts(d.cluster.PostedTexts(room))
				cases[alertRefused] += refused
				if refused > 0 && !d.hasFlood() {
					t.Errorf("%s: %d posts are refused, although the queue cannot be full", room, refused)
				}
				if err := checkAlerts(d.posts[room], d.cluster.PostedTexts(room)); err != nil {
					t.Fatalf("%s: %v\nThe steps:\n%s\nAgain: go test ./test/front/typists -run NoAlertIsLost -seeds 1 -from %d",
						room, err, strings.Join(d.bot.trace, "\n"), seed)
				}
			}
		})
	})
	for _, c := range []alertCase{alertAccepted, alertDeferred, alertAbandoned, alertRetried, alertAnswerLost, alertRefused} {
		t.Logf("%d posts %s", cases[c], c)
		if seeds >= alertSeeds && cases[c] == 0 {
			t.Errorf("invalid run, because no posts %s", c)
		}
	}
}

// alertCase is an outcome that the test must cover. A run is valid only if each case occurs for at least one post.
type alertCase string

const (
	alertAccepted   alertCase = "got 200"
	alertDeferred   alertCase = "got 503"
	alertAbandoned  alertCase = "had a sender that hung up"
	alertRefused    alertCase = "met a full queue"
	alertRetried    alertCase = "were sent again"
	alertAnswerLost alertCase = "were said while the bot could not get the answer"
)

// alertPost records one HTTP request.
type alertPost struct {
	number        int // index among the room's posts
	text          string
	status        int  // zero if the sender hung up
	before, after int  // the room's message count at the time of the request and of the response
	refused       bool // the queue was full
}

func (p *alertPost) String() string {
	return fmt.Sprintf("post %d (%.12q, %d bytes)", p.number, p.text, len(p.text))
}

// refusalNotice matches the notice that reports the number of refused posts to a room.
var refusalNotice = regexp.MustCompile(`\[The webhook has refused (\d+) .*\]`)

// checkAlerts checks a room's messages against the posts sent to it. Identical texts are indistinguishable, so it
// tries every possible matching of posts to the words in the room.
func checkAlerts(posts []*alertPost, messages []string) error {
	var words []string
	offsets := []int{0} // the number of words before each message, followed by the total
	for _, m := range messages {
		words = append(words, strings.Fields(refusalNotice.ReplaceAllString(m, ""))...)
		offsets = append(offsets, len(words))
	}
	queued := slices.DeleteFunc(slices.Clone(posts), func(p *alertPost) bool { return p.refused })
	if refused, reported := len(posts)-len(queued), countRefusedPosts(messages); refused != reported {
		return fmt.Errorf("%d posts are refused, and the notices in the room report %d", refused, reported)
	}
	readings := map[int]bool{0: true} // how many words the posts so far can account for
	for i, p := range queued {
		text, first := strings.Fields(p.text), i
		for first > 0 && queued[first-1].text == p.text && queued[first-1].status != http.StatusOK {
			first--
		}
		isRepeated := slices.ContainsFunc(queued[i+1:], func(later *alertPost) bool { return later.text == p.text })
		next, limit := map[int]bool{}, len(words)
		if p.status == http.StatusOK {
			limit = offsets[p.after]
		}
		for start := range readings {
			end := start + len(text)
			if start >= offsets[queued[first].before] && end <= limit && slices.Equal(words[start:end], text) {
				next[end] = true
			}
			if p.status != http.StatusOK && isRepeated {
				next[start] = true
			}
		}
		if len(next) == 0 {
			return fmt.Errorf("%s was queued, and is missing or out of order. Said meanwhile: %.60q", p, messages[p.before:p.after])
		}
		readings = next
	}
	if !readings[len(words)] {
		return fmt.Errorf("a post is doubled, incomplete or out of order: %.60q", messages)
	}
	return nil
}

// countRefusedPosts returns the total number of posts reported by the refusal notices in messages.
func countRefusedPosts(messages []string) (sum int) {
	for _, match := range refusalNotice.FindAllStringSubmatch(strings.Join(messages, "\n"), -1) {
		n, _ := strconv.Atoi(match[1])
		sum += n
	}
	return sum
}
