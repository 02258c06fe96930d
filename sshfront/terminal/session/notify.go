package session

import (
	"context"

	"moniker/sshfront/chat/calls/push"
	"moniker/sshfront/chat/calls/pushtopic"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/slash"
)

// showPushQRCode shows the QR code that subscribes a phone to the user's pushes. It shows none for an address that the
// user should replace.
func (b *base) showPushQRCode() {
	prefs := b.client.Actor().Profile()
	if b.host.Push.URL == "" || pushtopic.StateOf(prefs, b.host.Push.URL) != pushtopic.Valid {
		return
	}
	// The app asks for the permission only on its main screen, which the link skips.
	label := b.screen.Text("On Android, install ntfy, open it and allow notifications, and scan this:")
	b.screen.ShowQRCode(label, push.AndroidLink(b.host.Push.URL, prefs.PushTopic))
}

// testNotifications implements /notify test. For a person who has turned on push but not desktop notifications, it
// tests only push. A person can go on typing while the ntfy server is asked. The next line of a program waits, so that
// the result is printed before the session ends.
func (b *base) testNotifications(l slash.Line) {
	testPush := b.host.PushNode.PrepareTest(b.client.Identity(), b.screen.Prefs.Lang)
	wantsDesktop := b.screen.NotificationsEnabled() || !b.kind.IsTerminal()
	if testPush == nil || (wantsDesktop && b.screen.CanNotify()) {
		b.screen.SendTestNotifications()
	}
	if testPush == nil {
		if b.host.Push.URL != "" {
			b.screen.ShowHint(texts.PushOff(b.screen.Prefs.Lang))
		}
		return
	}
	waits := !b.kind.IsTerminal() && !b.queue.Busy()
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
