// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseQueue has the texts of sshfront/internal/queue.
var chineseQueue = []entry{
	{"Not done: %s", "未执行：%s"},
	{"Not sent while %s was cut off. Enter sends it, Ctrl-C drops it.", "%s 失联期间没有发出。按 Enter 发送，按 Ctrl-C 丢弃。"},
	{"Not sent while %s was cut off. It comes next in the prompt.", "%s 失联期间没有发出，接下来会回到输入行。"},
	{"Not sent: %s", "未发出：%s"},
	{"What you typed before the question was not taken as a name. It will be in your prompt.", "提问之前输入的内容没有当作昵称，稍后会回到输入行。"},
	{"What you typed for %s was not sent. To get it back, press Up.", "你为 %s 输入的内容没有发出。按上方向键可以找回。"},
}
