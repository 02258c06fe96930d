package main

import (
	"io"
	"net"
	"testing"
)

func TestBridgeStaysConnectedUntilItIsKicked(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	l := &ircConn{address: listener.Addr().String(), nick: "gate", channel: "#tea", joined: make(chan struct{})}
	ended := make(chan error, 1)
	go func() { ended <- l.connect(t.Context()) }()
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	const welcome = ":irc 001 gat :Welcome\r\n:gat!u@h NICK guest\r\n"
	const endOfNames = ":irc 366 guest #tea :End of names\r\n"
	if _, err := io.WriteString(server, welcome+endOfNames+endOfNames+":op KICK #tea bob :bye\r\n:op KICK #tea Guest :bye\r\nERROR :closed\r\n"); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil || err.Error() != "KICK #tea Guest bye" {
		t.Errorf("the connection ended with %v, want the kick of the bot", err)
	}
}
