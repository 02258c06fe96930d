#!/bin/sh
# Holds a drill: tries the push of each node, calls #lobby, and waits 15 minutes for the team's answers. It exits with 1
# if a node cannot push, the call was refused, or a colleague has not answered.
#
#   sh drill.sh NODE...
#
# It needs jq, and logs in as the user drill with the key ~/.ssh/drill. "Hold a drill" in install.md sets that user up.
: "${1:?name the nodes, such as moniker-chat1 moniker-chat2 moniker-chat3}"
status=0
caller=

# An agent would offer its own keys first, and may ask for a touch.
as_drill() { ssh -T -o ConnectTimeout=10 -o IdentityAgent=none -i "$HOME/.ssh/drill" -l drill "$@"; }

# Any node may be the one that pushes on the day of an outage.
for node; do
  if echo /notify test | as_drill "$node" >/dev/null; then
    caller=${caller:-$node}
  else
    echo "$node: the push test failed"
    status=1
  fi
done

# The call goes through the first node that works, so that the team is called while a node is down.
caller=${caller:-$1}
id=$(as_drill -n "$caller" send --json lobby '@all this is a drill, please answer with the button or here' | jq -r .id)
as_drill -n "$caller" rollcall --wait 15m lobby "$id" || status=1
exit $status
