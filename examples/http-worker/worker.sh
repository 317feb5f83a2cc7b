#!/bin/bash
# An HTTP worker for `worker: shout`. Usage: SKEIN_HTTP_TOKEN=… worker.sh URL...
nodes=("$@") id=${WORKER_ID:-shout-$HOSTNAME}
post() { # Sends JSON to each node in turn until one responds, and sets $status and $reply.
  while :; do for node in "${nodes[@]:?give the URL of a node}"; do
    reply=$(curl -s -m 40 -w '%{http_code}' -H "Authorization: Bearer $SKEIN_HTTP_TOKEN" -H "Idempotency-Key: $key" -d "$2" "$node/api/v1/$1") || continue
    status=${reply: -3} reply=${reply%???}
    [[ $status = 429 || $status = 5* ]] || return 0
  done; sleep 1; done
}
post workers "{\"workerId\": \"$id\", \"types\": [\"shout\"], \"silenceMs\": ${SILENCE_MS:-90000}}"
while [[ $status = 2* || $status = 409 ]]; do
  key=$$-$RANDOM-$((++polls)); post claims "{\"workerId\": \"$id\", \"holding\": []}"
  [[ $status = 200 ]] || continue
  claim=$reply
  sleep "$(jq '.with.seconds // 0' <<<"$claim")" # The work goes here.
  post "claims/$(jq -r .claimId <<<"$claim"):complete" "$(jq '{values: {text: (.with.text | tostring | ascii_upcase)}}' <<<"$claim")"
  echo "$(jq -r .module <<<"$claim"): $status $reply"
done
echo "$status $reply" >&2; exit 1
