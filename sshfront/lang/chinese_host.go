// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseHost has the texts of sshfront/internal/host.
var chineseHost = []entry{
	{"  your key   %s", "  你的密钥   %s"},
	{" Through another node:", "可以换个节点登录："},
	{"%s The last request was sent, and %s", "%s最后一个请求已发出，但%s"},
	{"%s cannot reach the others: %s", "%s 连不上其他节点：%s"},
	{"%s has no answer from the other nodes.", "%s 收不到其他节点的响应。"},
	{"%s has no majority for %s", "%s 连不上多数节点已有 %s"},
	{"%s is starting and cannot reach a majority, so it shows nothing yet.", "%s 正在启动，还连不上多数节点，所以暂时不显示任何内容。"},
	{"%s was removed from the cluster. Connect to another node.", "%s 已被移出集群。请连接别的节点。"},
	{"%s, which is your network, is banned from this cluster%s.", "你所在的网络 %s 已被本集群封禁%s。"},
	{"The message that you reply to is not here any more.", "你要回复的消息已经不在这里了。"},
	{"The session has ended. Connect again.", "会话已结束，请重新连接。"},
	{"This id was used for another long text with the same beginning. Nothing was sent. Use another id.", "这个 ID 已用于另一段开头相同的长文本。什么都没有发出，请换一个 ID。"},
	{"You are banned from this cluster%s.", "你已被本集群封禁%s。"},
	{"it is not known whether it was done", "不确定是否已执行"},
	{"it was not sent", "没有发出"},
	{"this key was removed, and cannot log in any more.", "这把密钥已被移除，不能再登录。"},
}
