package sshfront_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/test/long"
)

// TestNoAlertIsLost posts to two rooms through the webhook, while nodes die, answers are lost and the cluster waits.
// It compares each room with the HTTP requests for it, of which a retry is a new one:
//
//   - The room has only whole posts, in the order of their requests, and each at most once.
//   - A post that gets 200 was said between its request and that answer.
//   - Any other post is said later, unless the queue is full. The room is told the number of those.
//   - Each answer is 200, or 503 with Retry-After.
func TestNoAlertIsLost(t *testing.T) {
	seeds, cases := 0, map[alertCase]int{}
	forSeeds(t, long.Size(1, usualSeeds, 150), func(t *testing.T, seed uint64) {
		seeds++
		synctest.Test(t, func(t *testing.T) {
			d := newAlertDay(newWorkday(t, seed), cases)
			d.play()
			for _, room := range alertRooms {
				refused := refusalsIn(d.world.Said(room))
				cases[alertRefused] += refused
				if refused > 0 && !d.hasFlood() {
					t.Errorf("%s: %d posts are refused, although the queue cannot be full", room, refused)
				}
				if err := judgeAlerts(d.posts[room], d.world.Said(room)); err != nil {
					t.Fatalf("%s: %v\nThe steps:\n%s\nAgain: go test ./sshfront -run NoAlertIsLost -seeds 1 -from %d",
						room, err, strings.Join(d.bot.trace, "\n"), seed)
				}
			}
		})
	})
	for _, c := range []alertCase{alertAccepted, alertDeferred, alertAbandoned, alertRetried, alertAnswerLost, alertRefused} {
		t.Logf("%d posts %s", cases[c], c)
		if seeds >= usualSeeds && cases[c] == 0 {
			t.Errorf("invalid run, because no posts %s", c)
		}
	}
}

// alertCase names something that must happen to posts in a valid run.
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
	number        int // in its room
	text          string
	status        int // zero if the sender hung up
	before, after int // messages in the room at the request, and at the answer
}

func (p *alertPost) String() string {
	return fmt.Sprintf("post %d (%.12q, %d bytes)", p.number, p.text, len(p.text))
}

// refusalNotice matches the line that tells a room the number of refused posts.
var refusalNotice = regexp.MustCompile(`\[The webhook has refused (\d+) .*\]`)

// judgeAlerts checks the messages of a room. Equal texts cannot be told apart, so it follows every way in which
// the posts can explain the room's words.
func judgeAlerts(posts []*alertPost, messages []string) error {
	var words []string
	offsets := []int{0} // the number of words before each message, and of all
	for _, m := range messages {
		words = append(words, strings.Fields(refusalNotice.ReplaceAllString(m, ""))...)
		offsets = append(offsets, len(words))
	}
	type reading struct{ words, unsaid int }
	readings := map[reading]bool{{}: true}
	for _, p := range posts {
		text := strings.Fields(p.text)
		next, limit := map[reading]bool{}, len(words)
		if p.status == http.StatusOK {
			limit = offsets[p.after]
		}
		for r := range readings {
			end := r.words + len(text)
			if r.words >= offsets[p.before] && end <= limit && slices.Equal(words[r.words:end], text) {
				next[reading{end, r.unsaid}] = true
			}
			if p.status != http.StatusOK {
				next[reading{r.words, r.unsaid + 1}] = true
			}
		}
		if len(next) == 0 {
			return fmt.Errorf("%s got 200, and is missing or out of order. Said meanwhile: %.60q", p, messages[p.before:p.after])
		}
		readings = next
	}
	for r := range readings {
		if r.words < len(words) {
			continue
		}
		if told := refusalsIn(messages); told != r.unsaid {
			return fmt.Errorf("%d posts are never said, and the room is told of %d", r.unsaid, told)
		}
		return nil
	}
	return fmt.Errorf("a post is doubled, incomplete or out of order: %.60q", messages)
}

// refusalsIn returns the sum of the numbers in all notices.
func refusalsIn(messages []string) (sum int) {
	for _, match := range refusalNotice.FindAllStringSubmatch(strings.Join(messages, "\n"), -1) {
		n, _ := strconv.Atoi(match[1])
		sum += n
	}
	return sum
}
