#!/bin/sh
# Holds a drill: tries the push of each node, calls #lobby, and waits 15 minutes for the team's answers. It exits with 1
# if a node cannot push, the call was refused, or a colleague has not answered.
#
#   sh drill.sh NODE...
#
# It needs jq, and logs in as the user drill. "Hold a drill" in install.md sets that user up.
: "${1:?name the nodes, such as chat1 chat2 chat3}"
status=0

# Only the leader pushes, and any node may lead on the day of an outage.
for node; do
  if ! echo /notify test | ssh -T "drill@$node" >/dev/null; then
    echo "$node: the push test failed"
    status=1
  fi
done

id=$(ssh -n "drill@$1" send --json lobby '@all this is a drill, please answer here' | jq -r .id)
ssh -n "drill@$1" rollcall --wait 15m lobby "$id" || status=1
exit $status
