#!/usr/bin/env python3
"""A bot that repeats the direct messages that it receives. It needs OpenSSH and nothing else.

    ./echo.py NAME@HOST[,HOST ...] [OPTION OF SSH ...]
    ./echo.py echo@chat1,chat2 -F none -p 2222 -o IdentityFile=bot.key -o IdentitiesOnly=yes

It reconnects when the connection or the node is lost, so ssh must know the host key of each HOST.
While it runs, it misses nothing: it resumes after its last event, and resends unanswered requests.
"""
from __future__ import annotations

import itertools
import json
import secrets
import subprocess
import sys
import time
from typing import Any

run = secrets.token_hex(8)  # ids of requests are never used again
numbers = itertools.count(1)
unanswered: dict[str, dict[str, Any]] = {}  # requests by their id, oldest first
WINDOW = 4  # requests that are in flight at a time: a node remembers the ids of at least so many
after: str | None = None  # the last event that was seen
session = ""  # the session of the last login


def send(ssh: subprocess.Popen[str], request: dict[str, Any]) -> None:
    assert ssh.stdin
    ssh.stdin.write(json.dumps(request) + "\n")
    ssh.stdin.flush()


def connection(target: str, options: list[str]) -> None:
    """Serves one connection until it ends."""
    global after, session
    always = ["-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=5", "-o", "ServerAliveInterval=5"]
    command = ["ssh", *always, *options, "-s", target, "moniker-json"]
    ssh = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, encoding="utf-8")
    assert ssh.stdout
    try:
        replaces = session if unanswered else ""  # keeps the last node from running a request late
        send(ssh, {"do": "hello", "version": 1, "replaces": replaces, **({"after": after} if after else {})})
        for line in ssh.stdout:
            event = json.loads(line)
            kind = event["event"]
            if kind in ("refused", "bye"):
                print(event["text"], file=sys.stderr, flush=True)
            if kind == "hello":
                me = event["owner"]
                session = event.get("session", "")
                after = after or event["id"]
                send(ssh, {"do": "offer", "id": f"{run}-offer"})
                for request in list(unanswered.values())[:WINDOW]:
                    send(ssh, request)
                print("connected to", event["node"], "as", event["nick"], flush=True)
            elif kind == "refused" and "wait_ms" in event and event.get("request") in unanswered:
                time.sleep(event["wait_ms"] / 1000)
                send(ssh, unanswered[event["request"]])
            elif kind in ("done", "refused"):
                if unanswered.pop(event.get("request"), None) and len(unanswered) >= WINDOW:
                    send(ssh, list(unanswered.values())[WINDOW - 1])
            elif kind == "bye":
                if event["error"] == "erased":
                    sys.exit(1)
            elif event.get("incomplete"):
                print("this node lacks older messages for now", file=sys.stderr, flush=True)
                return  # the next one is asked for the same events
            elif "id" in event:
                from_person = event.get("owner") != me and not event.get("bot")  # two bots would never stop
                wants_answer = from_person and not event.get("text", "").endswith("(notice)")  # a NOTICE of IRC
                if kind == "message" and event.get("private") and wants_answer and not event.get("deleted"):
                    number = f"{run}-{next(numbers)}"
                    unanswered[number] = {
                        "do": "say", "id": number, "to": event["nick"], "to_owner": event["owner"], "text": event["text"],
                    }
                    if len(unanswered) <= WINDOW:
                        send(ssh, unanswered[number])
                after = event["id"]  # only now, so that no message is lost
    except (BrokenPipeError, json.JSONDecodeError):
        pass
    finally:
        ssh.kill()
        ssh.wait()


if len(sys.argv) < 2:
    sys.exit(__doc__)
name, hosts = sys.argv[1].split("@")
for host in itertools.cycle(hosts.split(",")):
    connection(f"{name}@{host}", sys.argv[2:])
    time.sleep(1)
