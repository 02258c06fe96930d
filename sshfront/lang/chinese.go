// go test -update writes this file.

package lang

// chinese is simplified Chinese, and machine-translated. Latin words have blanks around them, except
// beside punctuation.
var chinese = index(
	chineseAmount,
	chineseSshfront,
	chineseChat,
	chineseExec,
	chineseHost,
	chinesePacker,
	chinesePast,
	chineseQueue,
	chineseScreen,
	chineseSearch,
	chineseTexts,
	chineseTimeline,
	chineseWords,
	chineseLine,
	chineseNick,
	chinesePlain,
	chinesePubkey,
	chineseRecord,
	chineseResume,
	chineseSession,
	chineseCmdchat,
	chineseCmdinternalsshclient,
)
