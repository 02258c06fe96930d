package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/rig"
)

const (
	outageNtfy   = "http://ntfy:8080"
	hostsFileTTL = 6 * time.Second // Go reads /etc/hosts again after 5 s
)

var outageNodes = []string{"chat1", "chat2", "chat3"}

// outageDay plays docs/calls.md with 12 colleagues, who share one laptop. alice calls, bob runs moniker chat, dave has
// replaced his key, and lena has never logged in.
type outageDay struct {
	*testing.T
	hosts            map[string]*namedHost
	page             string
	card             card // printed before the outage
	plain, certified []string
	nodes            map[string]*rig.Process
	phones           map[string]*rig.Output // the subscriptions, by user
}

// prepareOutageDay starts ntfy and three nodes, and sets up the team. The named nodes get a token that ntfy refuses.
func prepareOutageDay(t *testing.T, withBadToken ...string) outageDay {
	requireNtfy(t, "curl")
	d := outageDay{
		T: t, hosts: map[string]*namedHost{}, page: readRepoFile(t, "docs/calls.md"), phones: map[string]*rig.Output{},
		plain: strings.Fields("alice bob carol dave erin kim"), certified: strings.Fields("frank gina hugo ines jon lena"),
	}
	for _, h := range newNamedHosts(t, "chat1", "chat2", "chat3", "laptop", "ntfy") {
		d.hosts[h.name] = h
	}
	d.startNtfy()
	for _, node := range withBadToken {
		d.hosts[node].writeFile("token", madeUpPushToken)
	}
	d.nodes = startNodesByManual(t, d.hosts)
	d.setUpTeam()
	printCard, _ := cutFirstExample(installSection(t, "Hand out cards"))
	d.card = d.hosts["chat2"].printCard("env MONIKER_DIR=data " + printCard)
	return d
}

func TestDayOfOutageWithNtfy(t *testing.T) {
	d := prepareOutageDay(t)
	d.mustRun("chat2", "moniker admin team list").Want(t, exitOK, "renew", "12 members. Without push: 4. Locked out if single sign-on fails: 6.")
	d.addJob()
	for _, user := range []string{"erin", "hugo"} {
		d.hosts["laptop"].run(loginLine("ssh -p 2222", user, "chat2"), "/ignore alice\n").Want(t, exitOK)
	}
	bob := d.openTerminal("moniker chat -p 2222", "bob", "chat1") // He has no card yet.

	d.issueCertificates(expired)
	d.stopDNS()
	d.mustRun("chat1", "moniker admin node lead chat1")
	d.powerOff("chat1")
	bob.waitFor("reconnected to", waitTimeout)

	d.installCard("laptop")
	alice := d.openTerminal("ssh", "alice", "moniker-chat2")
	d.passOnCommitMessage(alice)
	d.sendAlert()
	bob.waitFor(alertText, waitTimeout)
	carol := d.openTerminal("moniker chat", "carol", strings.TrimPrefix(d.card.chatCommand(t), "moniker chat "))
	carol.sendLine("on my way")
	alice.waitForMessage("carol", "on my way", waitTimeout)
	d.callMissingColleagues(alice)

	alice.sendLine("@all I need everybody")
	alice.waitFor("/rollcall #lobby shows who has answered.", waitTimeout)
	assertMatches(t, strings.Join(strings.Fields(alice.screenText()), " "), `Called 10 members, out of 11 who should answer\. These get no alert, so phone them: erin, jon, lena\.`)
	d.letEverybodyIn()
	alice.waitForMatch(0, `11 of 11 have answered alice's call`, waitTimeout)

	d.powerOn("chat1")
	d.leaveOnlyNamedNode(alice)
	d.checkTimeline()
}

// leaveOnlyNamedNode lets kim name only chat3, which then loses power. Her client finds the others' addresses in the card.
func (d outageDay) leaveOnlyNamedNode(reader *terminal) {
	kim := d.openTerminal("moniker chat", "kim", "moniker-chat3")
	d.powerOff("chat3")
	kim.sendLine("still here")
	kim.waitForMatch(0, `reconnected to chat[12]`, waitTimeout)
	reader.waitForMessage("kim", "still here", waitTimeout)
}

// powerOff drops all packets of a node's machine and kills the node, so that no peer sees a connection close.
func (h *namedHost) powerOff(node *rig.Process) {
	h.machine.addDropRules(h.t, h.machine.inboundRule(), h.machine.outboundRule())
	stopNode(h.t, node, syscall.SIGKILL)
}

func (d outageDay) powerOff(name string) { d.hosts[name].powerOff(d.nodes[name]) }

func (d outageDay) powerOn(name string) {
	m := d.hosts[name].machine
	m.removeDropRules(d.T, m.inboundRule(), m.outboundRule())
	d.restartNode(name)
}

// killLeader makes chat1 the leader, and kills it.
func (d outageDay) killLeader() {
	d.mustRun("chat1", "moniker admin node lead chat1")
	stopNode(d.T, d.nodes["chat1"], syscall.SIGKILL)
}

// restartNode starts a stopped node with its command from the manual.
func (d outageDay) restartNode(name string) {
	grow := readGrowSteps(d.T)
	line := grow.startOther
	if name == "chat1" {
		line = grow.restartFirst
	}
	d.nodes[name] = d.hosts[name].start(line, name+" is ready")
}

func (d outageDay) colleagues() []string { return slices.Concat(d.plain, d.certified) }

// typeLines sends lines as a user, in a session without a terminal. It needs the card.
func (d outageDay) typeLines(user, node string, lines ...string) rig.Result {
	d.Helper()
	return d.hosts["laptop"].run(loginLine("ssh", user, onCard(node)), strings.Join(lines, "\n")+"\n").Want(d.T, exitOK)
}

// runCommand runs `ssh HOST command` as a user. It needs the card.
func (d outageDay) runCommand(user, node, command string) rig.Result {
	d.Helper()
	return d.hosts["laptop"].run(loginLine("ssh", user, onCard(node))+" "+command, "")
}

// example returns the first example under a heading of the page, and the text after that example.
func (d outageDay) example(heading string) (script, rest string) {
	d.Helper()
	_, section, found := strings.Cut(d.page, heading)
	if !found {
		d.Fatalf("the page has no heading %q", heading)
	}
	return cutFirstExample(section)
}

func (d outageDay) mustRun(host, script string) rig.Result {
	d.Helper()
	d.hosts[host].writeFile("script", "test ! -d data || export MONIKER_DIR=data\n"+script)
	return d.hosts[host].run("sh -e script", "").Want(d.T, exitOK)
}

func loginLine(client, user, node string) string {
	return fmt.Sprintf("%s -o IdentitiesOnly=yes -i %s %[2]s@%s", client, user, node)
}

func (d outageDay) openTerminal(client, user, node string) *terminal {
	laptop := d.hosts["laptop"]
	term := newTerminal(d.T, user, laptop.demo.env, laptop.shellCommandLine(loginLine(client, user, node))...)
	term.waitForPrompt("#lobby " + user + ">")
	return term
}

func (d outageDay) startNtfy() {
	h := d.hosts["ntfy"]
	config, setup := readNtfySteps(d.T, h.home)
	h.writeFile("server.yml", "listen-http: :8080\n"+config)
	h.serveNtfy("--config server.yml")
	d.mustRun("ntfy", "export NTFY_CONFIG_FILE=server.yml NTFY_PASSWORD=unused\n"+setup)
	token := d.mustRun("ntfy", "cat token").Out
	for _, node := range outageNodes {
		d.hosts[node].writeFile("token", token)
	}
	h.demo.env = append(h.demo.env, "MONIKER_PUSH="+outageNtfy, "MONIKER_PUSH_TOKEN=@token")
}

// serveNtfy starts ntfy with the given options, and waits until it answers at outageNtfy.
func (h *namedHost) serveNtfy(options string) {
	h.t.Helper()
	h.demo.launch(h.t, h.shellCommandLine("ntfy serve "+options)...)
	rig.Eventually(h.t, waitTimeout, "ntfy is ready", func() bool { return h.run("curl -s "+outageNtfy+"/v1/health", "").Exit == exitOK })
}

// setUpTeam plays the months before the outage. No push is sent, so no node has a connection to ntfy.
func (d outageDay) setUpTeam() {
	laptop := d.hosts["laptop"]
	for _, name := range slices.Concat(d.plain, d.certified, []string{"ca"}) {
		keygen(d.T, filepath.Join(laptop.home, name))
	}
	d.issueCertificates(validToday)
	d.syncTeam()
	for _, user := range []string{"alice", "erin", "jon"} {
		laptop.run(loginLine("ssh -p 2222", user, "chat2"), "hello\n").Want(d.T, exitOK)
	}
	for user := range strings.FieldsSeq("bob carol dave kim frank gina hugo ines") {
		answer := laptop.run(loginLine("ssh -p 2222", user, "chat2"), "/set push text\n").Want(d.T, exitOK)
		d.phones[user] = &laptop.start("curl -sSN "+outageNtfy+"/"+findTopic(d.T, outageNtfy, answer.Out)+"/json", `"open"`).Out
	}
	d.mustRun("laptop", "rm dave dave.pub")
	keygen(d.T, filepath.Join(laptop.home, "dave"))
	d.syncTeam("--confirm dave")
}

func (d outageDay) issueCertificates(validity string) {
	for _, user := range d.certified {
		d.mustRun("laptop", fmt.Sprintf("ssh-keygen -s ca -I %s -n %[1]s@example.org -V %s %[1]s.pub", user, validity))
	}
}

func (d outageDay) syncTeam(options ...string) {
	var file strings.Builder
	for _, user := range d.plain {
		fmt.Fprint(&file, user, " ", d.mustRun("laptop", "cat "+user+".pub").Out)
	}
	for _, user := range d.certified {
		fmt.Fprintf(&file, `%s cert-authority,principals="%[1]s@example.org" %s`, user, d.mustRun("laptop", "cat ca.pub").Out)
	}
	d.hosts["chat2"].writeFile("team", file.String())
	d.mustRun("chat2", "moniker admin team sync team "+strings.Join(options, " "))
}

func (d outageDay) stopDNS() {
	for _, h := range d.hosts {
		h.writeFile("hosts", "127.0.0.1 localhost\n")
	}
	d.hosts["laptop"].run(loginLine("ssh -p 2222", "alice", "chat2"), "").Want(d.T, 255, "Could not resolve")
	assertNever(d.T, hostsFileTTL, "a push arrives before the call", func() bool { return d.phones["dave"].Has(`"message"`) })
}

// installCard leaves a host with nothing but the card to find and trust the nodes.
func (d outageDay) installCard(host string) {
	d.hosts[host].forgetServers()
	d.hosts[host].paste(d.card)
}

func (d outageDay) letEverybodyIn() {
	laptop := d.hosts["laptop"]
	for _, user := range d.certified {
		laptop.run(loginLine("ssh", user, "moniker-chat2"), "").Want(d.T, exitRefused, "expired")
		createKey := mustFindInOutput(d.T, d.page, `ssh-keygen .*-f night`) + " -N ''"
		d.mustRun("laptop", fmt.Sprintf("%s; rm %s-cert.pub %[2]s.pub; mv night %[2]s", createKey, user)) // loginLine then uses the new key
		refusal := laptop.run(loginLine("ssh", user, "moniker-chat2"), "").Want(d.T, exitRefused, notAllowlistedText)
		line := user + " " + mustFindInOutput(d.T, refusal.Out+refusal.Err, `SHA256:\S{43}`)
		d.mustRun("chat2", "echo "+line+" >> team")
		addKey, _ := d.example("## Let in a colleague")
		d.mustRun("chat2", strings.ReplaceAll(addKey, "frank FINGERPRINT", line))
		laptop.run(loginLine("ssh", user, "moniker-chat2")+" who", "").Want(d.T, exitOK)
	}
	d.mustRun("chat2", "moniker admin team sync team") // as a cron job would
	for _, user := range d.colleagues() {
		d.typeLines(user, "chat2", "I am here").Want(d.T, exitOK, user+"  I am here")
	}
}

// checkTimeline lets each colleague post in #inc-db. A member then saves that room as the page says.
func (d outageDay) checkTimeline() {
	for _, user := range d.colleagues() {
		d.typeLines(user, "chat1", "/join #inc-db", "my part is done")
	}
	script, _ := d.example("## The timeline")
	d.mustRun("laptop", `printf 'Host *\n  User carol\n  IdentityFile ~/carol\n' >> .ssh/config`)
	d.mustRun("laptop", script)
	timeline := d.mustRun("laptop", "cat timeline.txt")
	for _, user := range d.colleagues() {
		timeline.Want(d.T, exitOK, user+": my part is done")
	}
	lobby := d.mustRun("laptop", "ssh moniker-chat1 history --json lobby").Out
	if strings.Count(lobby, "I am here") != 12 || !strings.Contains(lobby, `"call":true`) {
		d.Errorf("the history of #lobby is:\n%s", lobby)
	}
}
