package overssh

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/chat/host"
	"moniker/test/support/chinese"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestChineseLocaleSelectsChineseUntilOverridden(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.NewSession(h.Dial("小红", "xiaohong"))
	h.Must(p.Session.Setenv("LANG", "zh_CN.UTF-8"))
	h.Must(p.Session.RequestPty("xterm-256color", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.WaitForText("欢迎，小红！输入 /help 查看命令。")
	p.Type("/msg 小紅 你好\r") // This is the same nickname in traditional characters.
	p.WaitForText("小红 就是你。")
	p.Type("/加入\r")
	p.WaitForText("没有“/加入”这个命令")
	p.Type("/set lang en\r")
	p.WaitForText("English")
	p.Type("/加入\r")
	p.WaitForText("/加入 is not a command.")
}

func TestNicknameConflictIsExplainedInChinese(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	p := h.NewSession(h.Dial("alice", "another"))
	h.Must(p.Session.Setenv("LANG", "zh_CN.UTF-8"))
	h.Must(p.Session.RequestPty("xterm-256color", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.WaitForText("昵称“alice”已绑定另一把密钥，主人正在线。")
	p.WaitForText("如果你就是“alice”，请在原设备上输入 /key add")
	p.WaitForText("换个昵称 [alice2]：")
}

// newChineseSession opens a session whose client has a Chinese locale, and does not start it.
func newChineseSession(h *fronttest.Server, name string) *fronttest.User {
	p := h.NewSession(h.Dial(name, name))
	h.Must(p.Session.Setenv("LC_ALL", "zh_CN.UTF-8"))
	return p
}

var (
	notProse    = regexp.MustCompile(`\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\a\x1b]*)|/set zone \S+|[/#][a-z]+|ssh .*|Ctrl|Alt|Enter|Tab`)
	englishWord = regexp.MustCompile(`.*[a-z]{2,}.*`)
)

// checkNoEnglish checks that the output contains no English words other than commands, room names and key names.
func checkNoEnglish(t *testing.T, screen string) {
	t.Helper()
	for _, row := range englishWord.FindAllString(notProse.ReplaceAllString(screen, ""), -1) {
		t.Errorf("not Chinese: %q", row)
	}
}

func TestTypicalChineseSessionShowsNoEnglish(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	synctest.Test(t, func(t *testing.T) {
		m, h := fronttest.NewFakeHealthNode(t)
		login := func() *fronttest.User {
			p := newChineseSession(h, "小红")
			h.Must(p.Session.Setenv("NO_COLOR", "1"))
			h.Must(p.Session.RequestPty("xterm-256color", 24, 200, nil))
			h.Must(p.Session.Shell())
			p.WaitForText("#lobby 小红> ")
			return p
		}
		evening := login()
		ming := h.LogInToLobby("小明")
		evening.WaitForText("小明 来了")
		evening.Type("/join #运维\r")
		evening.WaitForText("#运维 小红> ")
		evening.Type("/join #lobby\r/quit\r")
		evening.WaitExit()
		checkNoEnglish(t, evening.WaitForText("再见。"))

		ming.Type("/join #运维\r小红，早\r/join #lobby\r开会了\r")
		ming.WaitForText("小明  开会了")
		p := login()
		p.WaitForText("欢迎回来")
		p.WaitForText("开会了")
		ming.Type("/edit 散会了\r/react 👍\r/delete\r/msg 小红 在吗\r/nick 大明\r")
		p.WaitForText("小明 改名为 大明")
		p.Type("/msg 大明 在\r")
		p.WaitForText("[发给 大明]")
		p.Type("/nick 大明\r/nick _\r\x12")
		p.WaitForText("不能放在昵称的开头")
		p.WaitForText("搜索 []：")
		p.Type("\x07")
		m.SetHealth(host.Waiting, 4*time.Second)
		p.WaitForText("n1：连不上多数节点已有 ")
		p.Type("还在吗\r")
		p.WaitForText("1 条未发出")
		m.SetHealth(host.Serving, 0)
		p.WaitForText("小红  还在吗")
		m.SetHealth(host.Lost, time.Hour)
		p.WaitExit()
		checkNoEnglish(t, p.WaitForText("n1 失联太久"))
	})
}

func TestMonikerChatUsesLocaleWhileDisconnected(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		c := fronttest.StartChatClientWithLocale(t, "zh_CN.UTF-8", "小红", n1, n2)
		c.WaitForText("#lobby 小红> ")
		c.MakeNodeUnreachable("n2")
		c.MakeNodeUnreachable("n1")
		c.Type("你好\r")
		c.WaitForText("未发出  你好")
		c.WaitForText("正在重连：")
		c.MakeNodeReachable("n2")
		c.WaitForText("已重连到 n2")
	})
}

func TestScriptsInChineseLocaleGetEnglishOutputAndChineseErrors(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("bob")
	run := func(command, input string) (stdout, stderr string) {
		p := newChineseSession(h, "ci")
		if command == "" {
			h.Must(p.Session.Shell())
		} else {
			h.Must(p.Session.Start(command))
		}
		if input != "" {
			p.Type(input)
		}
		p.In.Close()
		p.WaitExit()
		return p.Out.String(), p.Err.String()
	}
	han := regexp.MustCompile(`\p{Han}`)
	for command, input := range map[string]string{"": "/names\n/nothing\n", "who": "", "rooms": "", "whois bob": "", "admin status": ""} {
		if stdout, stderr := run(command, input); stdout+stderr == "" || han.MatchString(stdout+stderr) {
			t.Errorf("%q prints %q and %q", command, stdout, stderr)
		}
	}
	for command, want := range map[string]string{
		"nothing": "没有 \"nothing\" 这个命令", "tail ops": "房间里没有 #ops", "whois carol": "没有叫“carol”的人", "tail 'ops": "引号没有闭合",
		"tail --bad": "没有这个选项：--bad", "tail -n": "缺少参数", "tail -n x ops": "不是整数", "whois --json carol": "No user has the nickname carol.",
	} {
		if stdout, stderr := run(command, ""); stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("%q prints %q and %q, want %q", command, stdout, stderr, want)
		}
	}
	if help, _ := run("help send", ""); !strings.Contains(help, "发送 TEXT") || !strings.Contains(help, "每行单独") || !strings.Contains(help, "ROOM 可以不带") {
		t.Errorf("the help is %s", help)
	}
}

func TestScriptGetsEnglishErrorsInCLocale(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	user := h.LogInToLobby("ci")
	user.Type("/set lang zh\r")
	user.WaitForText("中文")
	for locale, want := range map[string]string{"C": "No user has", "C.UTF-8": "No user has", "en_US.UTF-8": "没有叫"} {
		p := h.NewSession(h.Dial("ci", "ci"))
		h.Must(p.Session.Setenv("LC_ALL", locale))
		h.Must(p.Session.Start("whois carol"))
		p.WaitExit()
		if !strings.Contains(p.Err.String(), want) {
			t.Errorf("%s: %q", locale, p.Err.String())
		}
	}
}

func TestLinuxConsoleGetsEnglish(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := newChineseSession(h, "root2")
	h.Must(p.Session.RequestPty("linux", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.WaitForText("Welcome, root2.")
}

func TestNonUTF8TerminalFallsBackToEnglish(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := newChineseSession(h, "gbk")
	h.Must(p.Session.RequestPty("xterm", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.WaitForText("#lobby gbk> ")
	p.Type("\x1b[1;5R")
	p.WaitForText("UTF-8")
	p.Type("/nothing\r")
	p.WaitForText("/nothing is not a command.")
}
