// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chinesePubkey has the texts of sshfront/pubkey.
var chinesePubkey = []entry{
	{"the arguments have a comment, and its end is not known", "参数里有注释，无法判断它在哪里结束"},
	{"the text before the key is not options of authorized_keys", "密钥前面的文字不是 authorized_keys 的选项"},
	{"there is text before the fingerprint", "指纹前面有多余的文字"},
	{"this fingerprint is not complete", "指纹不完整"},
	{"this is a key in the form PEM", "这是 PEM 格式的密钥"},
	{"this is a private key, which must stay secret", "这是私钥，必须保密"},
	{"this is an MD5 fingerprint, and moniker needs SHA256", "这是 MD5 指纹，而 moniker 需要 SHA256"},
	{"this is not a key", "这不是密钥"},
	{"this is the key of a certificate authority, and moniker does not check who issued a certificate", "这是证书颁发机构的密钥，而 moniker 不检查证书由谁签发"},
	{"this key in PuTTY's form (RFC 4716) is damaged or not complete", "这把 PuTTY 格式（RFC 4716）的密钥已损坏或不完整"},
	{"this key is damaged or not complete", "密钥已损坏或不完整"},
}
