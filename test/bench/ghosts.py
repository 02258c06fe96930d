#!/usr/bin/env python3
"""Measure how Devzat and ssh-chat treat a client that stops answering, and print a Markdown table.

Needs Linux, Python 3.11, OpenSSH, unshare, ip and nft. All cases run side by side, each with its own server.
"""

import argparse
import asyncio
import itertools
import os
import re
import signal
import subprocess
import sys
import tempfile
import termios
from dataclasses import dataclass
from pathlib import Path
from time import monotonic

ESCAPE = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")
GHOST_LEFT = r"ghost (has )?left"
# Devzat refuses a name that is taken. Otherwise, the prompt shows the name: "name: " in Devzat, "[name] " in ssh-chat.
GREETING = r"Your username is already in use[^:]*:|\b{name}: |\[\w+\] "
LINE_BYTES = 200
LINE_PAUSE = 2  # seconds; ssh-chat allows a user 3 lines in 3 s, and Devzat warns at 30 in 15 s


@dataclass
class Client:
    process: asyncio.subprocess.Process
    keyboard: int
    deadline: float
    output: str = ""

    def send(self, line: str) -> None:
        os.write(self.keyboard, f"{line}\r".encode())

    async def expect(self, pattern: str) -> str:
        """Return the first match in the client's output. Raise TimeoutError at the deadline."""
        assert self.process.stdout
        while not (match := re.search(pattern, self.output)):
            data = await asyncio.wait_for(self.process.stdout.read(65536), self.deadline - monotonic())
            if not data:
                raise RuntimeError(f"ssh ended with {self.output[-200:]!r}")
            self.output = ESCAPE.sub("", self.output[-8192:] + data.decode(errors="replace"))
        return match[0].strip()


@dataclass
class Server:
    kind: str
    binary: str
    port: int
    folder: Path
    deadline: float

    async def start(self) -> None:
        self.folder.mkdir()
        for key in ("devzat-sshkey", "host", "ghost", "alice", "bob"):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.folder / key], check=True)
        options = ["--bind", f"127.0.0.1:{self.port}", "--identity", "host"] if self.kind == "ssh-chat" else []
        # Devzat downloads a list of Tor exits at its start. The proxy is a closed port, so that it looks up no host.
        env = {"PORT": str(self.port), "HTTPS_PROXY": "127.0.0.1:1"}
        subprocess.Popen([self.binary, *options], cwd=self.folder, env=env, stdout=subprocess.DEVNULL)
        await asyncio.sleep(5)

    async def login(self, name: str, address: str = "127.0.0.1") -> Client:
        keyboard, terminal = os.openpty()
        termios.tcsetwinsize(terminal, (24, 80))
        process = await asyncio.create_subprocess_exec(
            "ssh", "-F", "none", "-o", "UserKnownHostsFile=known_hosts", "-o", "StrictHostKeyChecking=accept-new",
            "-i", name, "-b", address, "-p", str(self.port), f"{name}@127.0.0.1",
            cwd=self.folder, env={"PATH": os.environ["PATH"], "TERM": "xterm"},
            stdin=terminal, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        )
        client = Client(process, keyboard, self.deadline)
        await client.expect(GREETING.format(name=name))
        return client

    async def add_ghost(self, fault: str) -> None:
        """Log in as "ghost", then suspend that client or drop its packets in both directions."""
        ghost = await self.login("ghost", "127.0.0.2")
        await asyncio.sleep(2)  # The client acknowledges its first screen.
        if fault == "suspended":
            ghost.process.send_signal(signal.SIGSTOP)
            return
        # The rules drop on input, because TCP treats a drop on output as a local error and not as a loss.
        rules = f"""table ip port{self.port} {{
            chain input {{
                type filter hook input priority 0
                ip saddr 127.0.0.2 tcp dport {self.port} drop
                ip daddr 127.0.0.2 tcp sport {self.port} drop
            }}
        }}"""
        subprocess.run(["nft", rules], check=True)


async def owner_greeting(server: Server) -> str:
    owner = await server.login("ghost")
    greeting = await owner.expect(GREETING.format(name="ghost"))
    return f"`{greeting}`"


async def name_taken(server: Server, alice: Client, bob: Client) -> str:
    """Wait until the room reports the departure. Polling with logins would send data to the ghost and risk a ban."""
    start = monotonic()
    try:
        await alice.expect(GHOST_LEFT)
    except TimeoutError:
        return f"over {monotonic() - start:,.0f} s"
    duration = monotonic() - start
    greeting = await owner_greeting(server)
    if "ghost" not in greeting:
        raise RuntimeError(f"the ghost left after {duration:,.0f} s, but the owner sees {greeting}")
    return f"{duration:,.0f} s"


async def name_taken_after_line(server: Server, alice: Client, bob: Client) -> str:
    """Write one line first, because TCP sends no keepalive probes while data is unacknowledged."""
    bob.send("Lorem ipsum")
    return await name_taken(server, alice, bob)


async def owner_returns(server: Server, alice: Client, bob: Client) -> str:
    await asyncio.sleep(10)
    return await owner_greeting(server)


async def standstill(server: Server, alice: Client, bob: Client) -> str:
    """Let two users write until the ghost leaves, and return the longest delay of a line."""
    start = monotonic()
    delays: list[tuple[float, str]] = []
    while not re.search(GHOST_LEFT, alice.output) and monotonic() + LINE_PAUSE < server.deadline:
        number = len(delays)
        sent = monotonic()
        onset = f"from {sent - start:,.0f} s and {2 * number * LINE_BYTES / 1000:.0f} KB of text after the fault"
        alice.send(f"A{number:04}{' lorem' * LINE_BYTES}"[:LINE_BYTES])
        bob.send(f"B{number:04}{' lorem' * LINE_BYTES}"[:LINE_BYTES])
        # The users wait for both lines, because a backlog would trip the rate limits when the server continues.
        try:
            await asyncio.gather(bob.expect(f"A{number:04}"), alice.expect(f"B{number:04}"))
        except TimeoutError:
            return f"over {monotonic() - sent:,.0f} s, {onset}"
        delays.append((monotonic() - sent, onset))
        await asyncio.sleep(LINE_PAUSE)
    longest, onset = max(delays)
    return f"{longest:,.0f} s, {onset}" if longest >= 1 else "under 1 s"


CASES = {
    "packets are dropped, the room is silent: the name stays taken for": ("dark", name_taken),
    "packets are dropped, then a user writes a line: it stays taken for": ("dark", name_taken_after_line),
    "ssh is suspended, then a user writes a line: it stays taken for": ("suspended", name_taken_after_line),
    "the owner logs in 10 s after packets are dropped, and sees": ("dark", owner_returns),
    "the owner logs in 10 s after ssh is suspended, and sees": ("suspended", owner_returns),
    f"one dark client, two users each write {LINE_BYTES} bytes every {LINE_PAUSE} s: longest delay of a line": ("dark", standstill),
}


async def run_case(title: str, server: Server) -> str:
    fault, measure = CASES[title]
    await server.start()
    alice = await server.login("alice")
    bob = await server.login("bob")
    await server.add_ghost(fault)
    return await measure(server, alice, bob)


async def print_table(binaries: dict[str, str], folder: Path, deadline: float) -> bool:
    """Run all cases, and report whether each has a result."""
    tasks = {}
    for port, (title, kind) in enumerate(itertools.product(CASES, binaries), start=2200):
        server = Server(kind, os.path.abspath(binaries[kind]), port, folder / str(port), deadline)
        tasks[title, kind] = asyncio.create_task(run_case(title, server))
    await asyncio.wait(tasks.values())
    print("| what happens |", " | ".join(binaries), "|\n|---|---|---|")
    for title in CASES:
        row = [tasks[title, kind] for kind in binaries]
        cells = [f"failed: {task.exception()!r}" if task.exception() else task.result() for task in row]
        print(f"| {title} |", " | ".join(cells), "|")
    return not any(task.exception() for task in tasks.values())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--devzat", required=True, metavar="BINARY")
    parser.add_argument("--ssh-chat", required=True, metavar="BINARY")
    parser.add_argument("--limit", type=int, default=1200, metavar="SECONDS", help="the longest run (default: %(default)s)")
    args = parser.parse_args()
    if args.limit < 30:
        parser.error("--limit must be at least 30")
    if "GHOSTS_UNSHARED" not in os.environ:
        # The script becomes process 1 of a PID namespace, so that the kernel ends all its children when it exits.
        os.environ["GHOSTS_UNSHARED"] = "1"
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", "--pid", "--kill-child", sys.executable, *sys.argv])
    # Linux sizes send buffers by the MTU. Loopback's default of 65,536 would make them far larger than on Ethernet.
    subprocess.run(["ip", "link", "set", "lo", "up", "mtu", "1500"], check=True)
    deadline = monotonic() + args.limit - 1  # The last second is for the cleanup.
    with tempfile.TemporaryDirectory(prefix="ghosts-") as folder:
        complete = asyncio.run(print_table({"Devzat": args.devzat, "ssh-chat": args.ssh_chat}, Path(folder), deadline))
    return 0 if complete else 1


if __name__ == "__main__":
    sys.exit(main())
