// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseSshfront has the texts of sshfront.
var chineseSshfront = []entry{
	{"%s is short of memory, and this connection holds the most", "%s 内存不足，而这个连接占用最多"},
	{"a connection may hold %d MiB of memory, and this one holds more", "一个连接最多占用 %d MiB 内存，这个连接超出了"},
	{"moniker: %s. Send less at a time, or try again later.", "moniker: %s。请每次少发一些，或稍后再试。"},
}
