package session_test

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/session"
)

func TestChineseNewcomer(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	p := h.Session(h.Dial("小红", "xiaohong"))
	h.Must(p.Session.Setenv("LANG", "zh_CN.UTF-8"))
	h.Must(p.Session.RequestPty("xterm-256color", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.Sees("欢迎，小红！这个昵称已绑定你的密钥")
	p.Types("/msg 小紅 你好\r") // written the traditional way
	p.Sees("小红 就是你。")
	p.Types("/加入\r")
	p.Sees("没有“/加入”这个命令")
	p.Types("/set lang en\r")
	p.Sees("English")
	p.Types("/加入\r")
	p.Sees("/加入 is not a command.")
}

func TestChineseNewcomerWhoseNameIsTaken(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	p := h.Session(h.Dial("alice", "another"))
	h.Must(p.Session.Setenv("LANG", "zh_CN.UTF-8"))
	h.Must(p.Session.RequestPty("xterm-256color", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.Sees("昵称“alice”已绑定另一把密钥，主人正在线。")
	p.Sees("主人离线 10 分钟后，除非主人回来")
	p.Sees("换个昵称 [alice2]：")
}

// inChinese opens a session whose client has a Chinese locale, and does not start it.
func inChinese(h *fronttest.Server, name string) *fronttest.User {
	p := h.Session(h.Dial(name, name))
	h.Must(p.Session.Setenv("LC_ALL", "zh_CN.UTF-8"))
	return p
}

var (
	notProse    = regexp.MustCompile(`\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\a\x1b]*)|/set tz \S+|[/#][a-z]+|ssh .*|Ctrl|Alt|Enter|Tab`)
	englishWord = regexp.MustCompile(`.*[a-z]{2,}.*`)
)

// noEnglish checks that a screen has no English word but commands, rooms and keys.
func noEnglish(t *testing.T, screen string) {
	t.Helper()
	for _, row := range englishWord.FindAllString(notProse.ReplaceAllString(screen, ""), -1) {
		t.Errorf("not Chinese: %q", row)
	}
}

func TestChineseUsersDayHasNoEnglish(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	login := func() *fronttest.User {
		p := inChinese(h, "小红")
		h.Must(p.Session.Setenv("NO_COLOR", "1"))
		h.Must(p.Session.RequestPty("xterm-256color", 24, 200, nil))
		h.Must(p.Session.Shell())
		p.Sees("#lobby 小红> ")
		return p
	}
	evening := login()
	ming := h.InLobby("小明")
	evening.Sees("小明 来了")
	evening.Types("/join #运维\r")
	evening.Sees("#运维 小红> ")
	evening.Types("/join #lobby\r/quit\r")
	evening.Ends()
	noEnglish(t, evening.Sees("再见。"))

	ming.Types("/join #运维\r小红，早\r/join #lobby\r开会了\r")
	ming.Sees("小明  开会了")
	p := login()
	p.Sees("欢迎回来")
	p.Sees("开会了")
	ming.Types("/edit 散会了\r/react 👍\r/delete\r/msg 小红 在吗\r/nick 大明\r")
	p.Sees("小明 改名为 大明")
	p.Types("/msg 大明 在\r")
	p.Sees("[发给 大明]")
	p.Types("/nick 大明\r/nick _\r\x12")
	p.Sees("不能放在昵称的开头")
	p.Sees("搜索 []：")
	p.Types("\x07")
	m.Is(session.Waiting, 4*time.Second)
	p.Sees("n1：连不上多数节点已有 ")
	p.Types("还在吗\r")
	p.Sees("1 条未发出")
	m.Is(session.Serving, 0)
	p.Sees("小红  还在吗")
	m.Is(session.Lost, time.Hour)
	p.Ends()
	noEnglish(t, p.Sees("n1 失联太久"))
}

func TestMonikerChatFollowsItsLocaleWithoutANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		c := fronttest.CarryIn(t, "zh_CN.UTF-8", "小红", n1, n2)
		c.Sees("#lobby 小红> ")
		c.Kill("n2")
		c.Kill("n1")
		c.Types("你好\r")
		c.Sees("未发出  你好")
		c.Sees("正在重连：")
		c.Revive("n2")
		c.Sees("已重连到 n2")
	})
}

func TestProgramsGetEnglishDataAndChineseErrors(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("bob")
	run := func(command, input string) (stdout, stderr string) {
		p := inChinese(h, "ci")
		if command == "" {
			h.Must(p.Session.Shell())
		} else {
			h.Must(p.Session.Start(command))
		}
		if input != "" {
			p.Types(input)
		}
		p.In.Close()
		p.Ends()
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
		"tail --bad": "没有这个选项：--bad", "tail -n": "缺少参数", "tail -n x ops": "不是整数", "whois --json carol": "Nobody has the name carol.",
	} {
		if stdout, stderr := run(command, ""); stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("%q prints %q and %q, want %q", command, stdout, stderr, want)
		}
	}
	if help, _ := run("help send", ""); !strings.Contains(help, "发送 TEXT") || !strings.Contains(help, "每行单独") || !strings.Contains(help, "ROOM 可以不带") {
		t.Errorf("the help is %s", help)
	}
}

func TestScriptGetsEnglishErrorsWithTheLocaleC(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	user := h.InLobby("ci")
	user.Types("/set lang zh\r")
	user.Sees("中文")
	for locale, want := range map[string]string{"C": "Nobody has", "C.UTF-8": "Nobody has", "en_US.UTF-8": "没有叫"} {
		p := h.Session(h.Dial("ci", "ci"))
		h.Must(p.Session.Setenv("LC_ALL", locale))
		h.Must(p.Session.Start("whois carol"))
		p.Ends()
		if !strings.Contains(p.Err.String(), want) {
			t.Errorf("%s: %q", locale, p.Err.String())
		}
	}
}

func TestLinuxConsoleGetsEnglish(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := inChinese(h, "root2")
	h.Must(p.Session.RequestPty("linux", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.Sees("Welcome, root2.")
}

func TestTerminalThatIsMeasuredAsNotUTF8GetsEnglish(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	p := inChinese(h, "gbk")
	h.Must(p.Session.RequestPty("xterm", 24, 80, nil))
	h.Must(p.Session.Shell())
	p.Sees("#lobby gbk> ")
	p.Types("\x1b[1;5R")
	p.Sees("UTF-8")
	p.Types("/nothing\r")
	p.Sees("/nothing is not a command.")
}
