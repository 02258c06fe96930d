// Package webhook accepts Slack's incoming-webhook JSON at a secret path and sends it to a room as plain text. It
// only translates. The cluster enforces permissions and rate limits.
//
// # Guarantees
//
//   - The response is 200 only after the cluster has accepted the post.
//   - The posts for a room are sent in arrival order. Queued posts are combined into one message if they fit.
//   - A post stays queued until the cluster accepts it or refuses it permanently, even if its sender disconnects or
//     gets a 503. Only a shutdown of the webhook can drop it.
//   - Each 200 has its own copy of the text in the room, after the posts of all earlier requests.
//   - A post that the queue or the cluster refuses is logged, and the room is notified of the number of refused
//     posts.
//   - A post with an unknown channel goes to the first room only if the node confirms that all other rooms are open.
//     It takes its place in the queue after that answer. During an outage the last answer counts, which the webhook
//     renews every minute.
//   - Only <!here> alerts a room, and only <!channel>, <!everyone> and <!all> call it. With link_names or on Mattermost's
//     path, their @ forms do too, wherever they stand outside code.
//   - A message has a word that readers take for a call exactly if it asks for one. In any other message, a space follows
//     the word's @.
//
// # Input
//
// A body is JSON with at most 200,000 values, or a URL-encoded or multipart form that contains it. Line breaks and tabs
// in strings need no escapes. Text is UTF-8, or UTF-16 with a byte order mark. An invalid byte becomes U+FFFD, and a
// note then follows the main text.
//
// The main text is the blocks, or else the text field, and then the attachments. All else follows it, because users
// anchor filters on the main text. That includes pretext, color and fields outside an attachment. Icons, timestamps,
// author_link, the options of menus and buttons without a URL are ignored. An attachment's fallback is shown only if it
// has no other content.
//
// # Retries
//
// After a 503 or a sender's timeout, the next request with the same text reuses the post. A retry cannot be
// distinguished from an alert that fires again, and DOWN, UP, DOWN must end with DOWN. The post therefore moves to the
// end of the queue. A post that is in flight or delivered cannot move, so it is reused only if no other post has
// followed it. Otherwise the retry adds a copy.
//
// # Files
//
//	handler.go     HTTP handling: the secret path and shutdown
//	channel.go     chooses the room for a post
//	status.go      maps the result of a post to an HTTP status and a reason
//	queue.go       the per-room queue of posts
//	worker.go      sends messages from a queue to the cluster
//	body.go        reads request bodies within size and time limits
//	payload.go     extracts the JSON from a body: forms and missing escapes
//	colour.go      converts colours to names
//	slack.go       converts Slack's JSON to text
//	supplement.go  collects what follows the main text
//	alerts.go      decides whether a post alerts or calls the room, and shows its call
//	split.go       splits a long text into several messages
package webhook
