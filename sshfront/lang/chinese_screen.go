// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseScreen has the texts of sshfront/internal/screen.
var chineseScreen = []entry{
	{"%s and %d more", "%s 和另外 %d 人"},
	{"%s at %s, as typed, up to the mark %s", "%s 在 %s 发的原文，到标记 %s 为止"},
	{"%s joined", "%s 来了"},
	{"%s joined and left", "%s 来了又走了"},
	{"%s left", "%s 走了"},
	{"%s left and came back", "%s 走了又回来了"},
	{"%s to %s: %s", "%s → %s：%s"},
	{"Also for you: %s", "另有找你的：%s"},
	{"This terminal cannot show notifications on the desktop.", "这个终端无法显示桌面通知。"},
	{"This works. To get notifications like it: /set desktop %s", "这种格式可用。想收到这样的通知：/set desktop %s"},
	{"Your terminal was sent a notification in three forms. Each says how to choose it. Some terminals show none while their window has the focus. tmux needs: set -g allow-passthrough on", "已用三种格式向你的终端发送通知，每条都写着如何选用它。有些终端在窗口处于前台时不显示通知。tmux 需要：set -g allow-passthrough on"},
}
