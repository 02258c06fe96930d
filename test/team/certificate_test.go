package team

import (
	"strings"
	"testing"
)

func TestMoveToCertificatesKeepsUsualKeyUntilItIsLost(t *testing.T) {
	key, certified := plainKey("ann", "laptop"), pair("ann", "ca")
	for name, past := range map[string]func(*node){
		"plain key": func(n *node) { n.sync(fileOf(key)) },
		"open chat": func(n *node) {
			n.visit(key, "ann")
			n.sync(fileOf(certified))
		},
		"rescue": func(n *node) {
			n.sync(fileOf(certified))
			n.mustAdmin("key add ann " + string(key.print))
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t)
			past(n)
			ann := n.state().Lease().Row("ann").Owner
			exit, advice := n.sync(fileOf(certified), "ann")
			if exit != 0 || n.certifiedAccount(certified, key) != ann || n.accountOf(key) != "" {
				t.Fatal("the certificate does not log in, or the bare key does")
			}
			if _, list := n.admin("key list ann", ""); !strings.Contains(list, string(key.print)) {
				t.Error("an operator cannot find the key")
			}
			for _, command := range findAll(printedCommand, advice) { // the key is lost
				n.mustAdmin(command)
			}
			if n.certifiedAccount(certified, key) != "" || n.certifiedAccount(certified, plainKey("ann", "new")) != ann {
				t.Fatal("the lost key logs in, or the new key does not")
			}
		})
	}
}

func TestWrongAuthorityIsUndoneWithoutAdviceAboutKeys(t *testing.T) {
	n, right := startNode(t), fileOf(pair("ann", "ca"))
	n.sync(right)
	_, wrong := n.sync(fileOf(pair("ann", "hosts")))
	_, question := n.sync(right)
	exit, repaired := n.sync(right, findAll(printedConsent, question)...)
	if exit != 0 || printedCommand.MatchString(wrong+question+repaired) {
		t.Error("consent was not all that the syncs asked for")
	}
}
