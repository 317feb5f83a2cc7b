#!/bin/sh
# Lets the jobs of one GitHub Actions run meet. Each address is stored as a status of the run's
# commit. The script needs curl, jq, and GITHUB_TOKEN with the permission `statuses: write`:
#   skein --discover /path/to/github-actions.sh
# Hosted runners accept no connections, so they still need a relay or a VPN.
set -eu
: "${GITHUB_TOKEN:?pass github.token to this step}"
repository="$GITHUB_API_URL/repos/$GITHUB_REPOSITORY"
context="skein/$SKEIN_DISCOVER_CLUSTER/$GITHUB_RUN_ID.$GITHUB_RUN_ATTEMPT"

# The token goes through a pipe, because all users of a host can read a command line.
api() {
  echo "Authorization: Bearer $GITHUB_TOKEN" |
    curl -fsS -H @- -H 'Accept: application/vnd.github+json' "$@"
}

# Prints this run's addresses among the commit's 300 newest statuses.
list() {
  for page in 1 2 3; do
    statuses=$(api "$repository/commits/$GITHUB_SHA/statuses?per_page=100&page=$page") || exit
    printf %s "$statuses" | jq -r --arg c "$context" '.[] | select(.context == $c).description'
    [ "$(printf %s "$statuses" | jq length)" = 100 ] || break
  done
}

listed=$(list)
added=false
for address in $SKEIN_DISCOVER_ADDRESSES; do
  # A description holds 140 characters, and an address also works without the node's ID.
  [ ${#address} -le 140 ] || address=${address%/p2p/*}
  if echo "$listed" | grep -qxF "$address"; then continue; fi
  body=$(jq -n --arg c "$context" --arg a "$address" '{state: "success", context: $c, description: $a}')
  api "$repository/statuses/$GITHUB_SHA" -d "$body" > /dev/null
  added=true
done

# Of two jobs that register at the same time, at least one must see the other.
if $added; then list; else echo "$listed"; fi
