// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseResume has the texts of sshfront/resume.
var chineseResume = []entry{
	{"%s does not answer", "%s 没有响应"},
	{"Ctrl-C leaves", "按 Ctrl-C 退出"},
	{"It is not known whether this was sent: %s", "不确定是否已发出：%s"},
	{"does not answer", "没有响应"},
	{"is no moniker node, or has a release without this command", "不是 moniker 节点，或者版本不支持这个命令"},
	{"reconnecting: %s", "正在重连：%s"},
	{"the terminal cannot move to another node: %s", "终端无法转到别的节点：%s"},
	{"unsent", "未发出"},
	{"your key cannot be used", "你的密钥无法使用"},
}
