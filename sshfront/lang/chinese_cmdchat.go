// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseCmdchat has the texts of cmd/moniker/chat.
var chineseCmdchat = []entry{
	{"No node answers.", "没有节点响应。"},
	{"No node lets you in.", "所有节点都拒绝你登录。"},
	{"To say each line of a file: ssh -T %s < FILE", "要逐行发送文件：ssh -T %s < FILE"},
	{"Warning: %s", "警告：%s"},
	{"interrupted.", "已中断。"},
	{"it has a passphrase, and there is no terminal to ask at. Add it to the agent", "它有密码短语，但没有终端可以询问。请把它加入 agent"},
	{"its host key is not known, and there is no terminal to ask at. Log in once with ssh", "它的主机密钥未知，也没有终端可以询问。请先用 ssh 登录一次"},
	{"moniker chat needs a terminal.", "moniker chat 需要在终端里运行。"},
}
