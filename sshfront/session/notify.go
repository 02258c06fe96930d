package session

import (
	"context"

	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/texts"
)

// testNotifications implements /notify test. A person can go on typing while the ntfy server is asked. The next line
// of a program waits, so that the result is printed before the session ends.
func (b *base) testNotifications(l chat.Line) {
	testPush := host.PushTest(b.client, b.screen.Prefs.Lang)
	if testPush == nil || b.screen.CanNotify() {
		b.screen.SendTestNotifications()
	}
	if testPush == nil {
		if b.host.PushURL != "" {
			b.screen.ShowHint(texts.PushOff(b.screen.Prefs.Lang))
		}
		return
	}
	waits := !b.screen.HasViewer() && !b.queue.Busy()
	if waits {
		b.queue.StartRequest(l, false)
	}
	b.callAsync(func(ctx context.Context) func() {
		text, ok := testPush(ctx)
		return func() {
			if waits {
				b.finishRequest()
			}
			if ok {
				b.screen.ShowResponse(text)
			} else {
				b.screen.ShowRefusal(text)
			}
		}
	})
}
