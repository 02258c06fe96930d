// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chinesePast has the texts of sshfront/internal/past.
var chinesePast = []entry{
	{"Older messages may be missing for now, because this node cannot read its archive.", "较早的消息可能暂时缺失，因为本节点无法读取它的存档。"},
	{"Older messages may be missing for now, because this node is still copying them from the others.", "较早的消息可能暂时缺失，因为本节点还在从其他节点复制它们。"},
}
