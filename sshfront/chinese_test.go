package sshfront

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/session"
)

func TestChineseNewcomer(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	p := h.session(h.dial("小红", "xiaohong"))
	h.must(p.session.Setenv("LANG", "zh_CN.UTF-8"))
	h.must(p.session.RequestPty("xterm-256color", 24, 80, nil))
	h.must(p.session.Shell())
	p.sees("欢迎，小红！这个昵称已绑定你的密钥")
	p.types("/msg 小紅 你好\r") // written the traditional way
	p.sees("小红 就是你。")
	p.types("/加入\r")
	p.sees("没有“/加入”这个命令")
	p.types("/set lang en\r")
	p.sees("English")
	p.types("/加入\r")
	p.sees("/加入 is not a command.")
}

func TestChineseNewcomerWhoseNameIsTaken(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("alice")
	p := h.session(h.dial("alice", "another"))
	h.must(p.session.Setenv("LANG", "zh_CN.UTF-8"))
	h.must(p.session.RequestPty("xterm-256color", 24, 80, nil))
	h.must(p.session.Shell())
	p.sees("昵称“alice”已绑定另一把密钥，主人正在线。")
	p.sees("主人离线 10 分钟后，除非主人回来")
	p.sees("换个昵称 [alice2]：")
}

// inChinese opens a session whose client has a Chinese locale, and does not start it.
func (h *testServer) inChinese(name string) *testUser {
	p := h.session(h.dial(name, name))
	h.must(p.session.Setenv("LC_ALL", "zh_CN.UTF-8"))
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
	m, h := newMoody(t)
	login := func() *testUser {
		p := h.inChinese("小红")
		h.must(p.session.Setenv("NO_COLOR", "1"))
		h.must(p.session.RequestPty("xterm-256color", 24, 200, nil))
		h.must(p.session.Shell())
		p.sees("#lobby 小红> ")
		return p
	}
	evening := login()
	ming := h.inLobby("小明")
	evening.sees("小明 来了")
	evening.types("/join #运维\r")
	evening.sees("#运维 小红> ")
	evening.types("/join #lobby\r/quit\r")
	evening.ends()
	noEnglish(t, evening.sees("再见。"))

	ming.types("/join #运维\r小红，早\r/join #lobby\r开会了\r")
	ming.sees("小明  开会了")
	p := login()
	p.sees("欢迎回来")
	p.sees("开会了")
	ming.types("/edit 散会了\r/react 👍\r/delete\r/msg 小红 在吗\r/nick 大明\r")
	p.sees("小明 改名为 大明")
	p.types("/msg 大明 在\r/nick 大明\r/nick _\r\x12")
	p.sees("[发给 大明]")
	p.sees("不能放在昵称的开头")
	p.sees("搜索 []：")
	p.types("\x07")
	m.is(session.Waiting, 4*time.Second)
	p.sees("n1：连不上多数节点已有 ")
	p.types("还在吗\r")
	p.sees("1 条未发出")
	m.is(session.Serving, 0)
	p.sees("小红  还在吗")
	m.is(session.Lost, time.Hour)
	p.ends()
	noEnglish(t, p.sees("n1 失联太久"))
}

func TestMonikerChatFollowsItsLocaleWithoutANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
		c := carryIn(t, "zh_CN.UTF-8", "小红", n1, n2)
		c.sees("#lobby 小红> ")
		c.kill("n2")
		c.kill("n1")
		c.types("你好\r")
		c.sees("未发出  你好")
		c.sees("正在重连：")
		c.revive("n2")
		c.sees("已重连到 n2")
	})
}

func TestProgramsGetEnglishDataAndChineseErrors(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("bob")
	run := func(command, input string) (stdout, stderr string) {
		p := h.inChinese("ci")
		if command == "" {
			h.must(p.session.Shell())
		} else {
			h.must(p.session.Start(command))
		}
		if input != "" {
			p.types(input)
		}
		p.in.Close()
		p.ends()
		return p.out.String(), p.err.String()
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
	h := startServer(t, newWorld(t).n1, nil)
	user := h.inLobby("ci")
	user.types("/set lang zh\r")
	user.sees("中文")
	for locale, want := range map[string]string{"C": "Nobody has", "C.UTF-8": "Nobody has", "en_US.UTF-8": "没有叫"} {
		p := h.session(h.dial("ci", "ci"))
		h.must(p.session.Setenv("LC_ALL", locale))
		h.must(p.session.Start("whois carol"))
		if p.ends(); !strings.Contains(p.err.String(), want) {
			t.Errorf("%s: %q", locale, p.err.String())
		}
	}
}

func TestLinuxConsoleGetsEnglish(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	p := h.inChinese("root2")
	h.must(p.session.RequestPty("linux", 24, 80, nil))
	h.must(p.session.Shell())
	p.sees("Welcome, root2.")
}

func TestTerminalThatIsMeasuredAsNotUTF8GetsEnglish(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	p := h.inChinese("gbk")
	h.must(p.session.RequestPty("xterm", 24, 80, nil))
	h.must(p.session.Shell())
	p.sees("#lobby gbk> ")
	p.types("\x1b[1;5R")
	p.sees("UTF-8")
	p.types("/nothing\r")
	p.sees("/nothing is not a command.")
}
