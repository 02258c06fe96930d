// Package webhook takes Slack's incoming-webhook JSON at a secret path, and says it in a room as plain text. It only
// translates. The cluster decides who may write, and how fast.
//
// # What it guarantees
//
//   - The answer is 200 only after the cluster has accepted all messages of a post.
//   - Posts are said one after the other, so the messages of two long posts do not mix.
//   - A post stays in the queue under its request id when its sender hangs up or gets 503. A retry with the same room
//     and text gets the result of that post, and causes no second message. That ends with the next new post after it
//     was said. The id alone would not be enough, because
//     the cluster remembers only a user's last few ids.
//   - Only <!here>, <!channel> and <!everyone> alert a whole room.
//
// # Files
//
//	handler.go  HTTP: the path, the body and the statuses
//	queue.go    the posts that wait, and those whose sender may retry
//	slack.go    Slack's JSON as text
//	split.go    a long text as a few messages
package webhook
