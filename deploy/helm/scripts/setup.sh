#!/bin/bash
# Runs beside the first SuperNode, and does what an administrator would: fills the release's Secrets, and applies the quorum, the
# erasure code, the S3 key, the buckets and the users. Every step can be interrupted and repeated. No secret is in a command line
# or in the log. Beside the other SuperNodes it only logs in.
#
# It uses no here-strings: bash writes a long one to a temporary file, and the root file system is read-only.
set -uo pipefail
shopt -s inherit_errexit
umask 077

ACCOUNT=/var/run/secrets/kubernetes.io/serviceaccount
JOIN_SECONDS=3600
PATIENCE=(--wait 30s --timeout 1m)
EXIT_NOT_FOUND=3

fail() {
  echo "$1" >&2
  exit 1
}

# request SECRET [FLAG…]
request() {
  local host=$KUBERNETES_SERVICE_HOST
  [[ $host != *:* ]] || host="[$host]"
  curl -sSf --noproxy '*' --max-time 30 --cacert $ACCOUNT/ca.crt -H @<(echo "Authorization: Bearer $(<$ACCOUNT/token)") "${@:2}" \
    "https://$host:$KUBERNETES_SERVICE_PORT/api/v1/namespaces/$(<$ACCOUNT/namespace)/secrets/$NAME-$1" ||
    fail "the Secret $NAME-$1 cannot be read or changed"
}

# field NAME JSON: prints a string that has no escapes, or nothing.
field() {
  if [[ $2 =~ \"$1\":\ ?\"([^\"]*)\" ]]; then printf %s "${BASH_REMATCH[1]}"; fi
}

# load SECRET ENTRY: prints nothing if the entry is missing, and fails if that is not known.
load() {
  local json
  json=$(request "$1")
  field "$2" "$json" | base64 -d
}

# store SECRET ENTRY VALUE [ENTRY VALUE…]
store() {
  local secret=$1 entries=
  shift
  while (($# > 0)); do
    [ -n "$2" ] || fail "there is no $1 for the Secret $NAME-$secret"
    entries+=",\"$1\":\"$(printf %s "$2" | base64 -w0)\""
    shift 2
  done
  printf '{"data":{%s}}' "${entries#,}" | request "$secret" -X PATCH -H 'Content-Type: application/merge-patch+json' -d @- >/dev/null
  echo "filled the Secret $NAME-$secret"
}

# This only saves calls. The store remembers what the chart has declared, so a new pod undoes no later change.
is_applied() { [ -e "/state/$1" ] && [ "$(<"/state/$1")" = "$2" ]; }
note_applied() { echo "$2" >"/state/$1"; }

digest() { printf '%s\n' "$(</state/first-token)" "$@" | sha256sum | cut -c -64; }

random_hex() { head -c 32 /dev/urandom | sha256sum | cut -c "-$1"; }

# apply STEP VALUE ARGUMENT…: the step is repeated until the store has recorded the value, so that it can recognize the next edit.
apply() {
  local json
  json=$(qdfs "${@:3}" --json "${PATIENCE[@]}")
  echo "$1: $json"
  [[ $json == *'"recorded":false'* ]] || note_applied "$1" "$2"
}

new_token() {
  local json
  json=$(qdfs token create --json --timeout 1m "$@")
  field token "$json"
}

revoke() {
  local said
  said=$(qdfs token revoke --timeout 1m "$1" 2>&1) || (($? == EXIT_NOT_FOUND)) || fail "$said"
}

# The SuperNode writes /data/secrets when it founds the cluster. The Secret is then the only place that has the recovery key.
log_in() {
  if [ -e /data/secrets ]; then
    source /data/secrets
    store recovery key "$QDFS_RECOVERY_KEY"
    store admin token "$QDFS_ADMIN_TOKEN"
    store join storage undecided
    : >/state/is-new
    rm /data/secrets
  fi
  local token
  token=$(load admin token)
  if [ -z "$token" ]; then
    [ -e /data/qdfs/admin-token ] || fail "the Secret $NAME-admin has no token yet"
    token=$(</data/qdfs/admin-token)
    store admin token "$token"
  fi
  if ! is_applied first-token "$token"; then note_applied first-token "$token"; fi
  # The token names only the SuperNode that has made it.
  token=${token%@*}@$(</config/supernodes)
  if ! is_applied admin-token "$token"; then note_applied admin-token "$token"; fi
}

# Two names take turns, so the previous token stays valid for those who have just read it, and expired ones do not pile up.
renew_join_token() {
  local expires name token
  expires=$(load join expires)
  ((${expires:-0} - EPOCHSECONDS < JOIN_SECONDS / 2)) || return 0
  name=$(load join account)
  if [ "$name" = chart-join-a ]; then name=chart-join-b; else name=chart-join-a; fi
  revoke $name
  expires=$((EPOCHSECONDS + JOIN_SECONDS))
  token=$(new_token --node --name $name --ttl ${JOIN_SECONDS}s)
  store join token "$token" expires $expires account $name
}

apply_quorum() {
  local quorum
  quorum=$(</config/quorum)
  is_applied quorum "$quorum" && return
  apply quorum "$quorum" quorum set "$quorum" --no-wait --source=chart
}

# A new cluster chooses its layout once, when all its DataNodes have joined, and have named their hosts. It serves meanwhile,
# because a pod may never start. A quorum from the values stays, and so does a code that the owner has set first.
choose_storage() {
  local state wanted json
  state=$(load join storage)
  [[ $state == undecided || $state == choosing ]] || return 0
  wanted=$(tr , '\n' </config/datanodes | grep -c .)
  if [[ $state == undecided && $(</config/choose-erasure-code) == true ]] && ((wanted >= 4)); then
    json=$(qdfs nodes --json --timeout 1m)
    (($(printf '%s\n' "$json" | grep -c .) >= wanted)) || return 0
    json=$(qdfs storage --json --timeout 1m)
    # The choice sets the code and then the quorum, so an interrupted one must not be taken for the owner's code.
    if [ "$(field code "$json")" = copies ]; then
      store join storage choosing
      state=choosing
    fi
  fi
  if [ "$state" = choosing ]; then qdfs storage set auto "${PATIENCE[@]}"; fi
  store join storage decided
}

# check_revoked ACCESS_KEY DIGEST: prints "yes" if this root key was in force before, and no longer is.
check_revoked() {
  local applied keys
  applied=$(load gateway s3-key-digest)
  [ "$applied" = "$2" ] || return 0
  keys=$(qdfs key ls --json --timeout 1m)
  [[ $keys == *"\"$1\""* ]] || echo yes
}

# The key and the buckets are separate steps, so that a mistake in one does not hold up the other.
provision_key() {
  local access secret wanted revoked=
  if [ -v ACCESS_KEY_FILE ]; then
    [[ -s $ACCESS_KEY_FILE && -s $SECRET_KEY_FILE ]] ||
      fail "s3.existingSecret must be a Secret with the entries ${ACCESS_KEY_FILE##*/} and ${SECRET_KEY_FILE##*/}"
    access=$(tr -d '\r' <"$ACCESS_KEY_FILE")
    secret=$(tr -d '\r' <"$SECRET_KEY_FILE")
  else
    access=$(load s3 AWS_ACCESS_KEY_ID)
    secret=$(load s3 AWS_SECRET_ACCESS_KEY)
    if [ -z "$access" ]; then
      # The key is saved first, so that an interrupted step continues with the same one.
      access=QDFS$(random_hex 16 | tr a-f A-F)
      secret=$(random_hex 40)
      store s3 AWS_ACCESS_KEY_ID "$access" AWS_SECRET_ACCESS_KEY "$secret"
    fi
  fi
  wanted=$(digest "$access" "$secret")
  is_applied s3-key "$wanted" && return
  if [ ! -v ACCESS_KEY_FILE ]; then revoked=$(check_revoked "$access" "$wanted"); fi
  if [ -n "$revoked" ]; then
    echo "the root key in the Secret $NAME-s3 was revoked. Empty that Secret to get a new one"
  else
    QDFS_S3_ACCESS_KEY=$access QDFS_S3_SECRET_KEY=$secret qdfs provision --root-key --timeout 1m
    store gateway s3-key-digest "$wanted"
    if [ -v ACCESS_KEY_FILE ]; then store s3 AWS_ACCESS_KEY_ID "$access" AWS_SECRET_ACCESS_KEY "$secret"; fi
  fi
  note_applied s3-key "$wanted"
}

# A restart of the pod must not undo an administrator's later changes, so only changed declarations are applied.
provision_tables() {
  [ -e /config/provision.json ] || return 0
  local wanted
  wanted=$(shopt -s nullglob && sha256sum /config/provision.json /provision/*)
  is_applied tables "$wanted" && return
  if qdfs provision /config/provision.json --if-changed --source=chart "${PATIENCE[@]}"; then
    note_applied tables "$wanted"
  else
    # A mistake holds up a new installation. It must not deny a token to the gateways of a store that has served before.
    [[ $(qdfs token ls --json --timeout 1m) == *'"role":"gateway"'* ]]
  fi
}

provision_buckets() {
  local wanted buckets
  wanted=$(</config/buckets)
  if [ -e /given/buckets ]; then wanted+=,$(</given/buckets); fi
  is_applied buckets "$wanted" && return
  read -ra buckets < <(printf '%s\n' "${wanted//[,$'\r\n']/ }")
  # In a new cluster, an existing bucket comes from the tables, and nobody has closed it. Without --source, qdfs opens it.
  if [[ -e /state/is-new && -n ${buckets[*]} ]]; then qdfs provision "${buckets[@]/#/--bucket=}" "${PATIENCE[@]}"; fi
  rm -f /state/is-new
  apply buckets "$wanted" provision "${buckets[@]/#/--bucket=}" --source=chart
}

# The name is a random one, because gateways may still be running with a token that the Secret has lost.
admit_gateways() {
  local token
  token=$(load gateway token)
  [ -z "$token" ] || return 0
  token=$(new_token --role gateway)
  store gateway token "$token"
}

# Tells the template "qdfs.checkRemoval" which DataNodes hold data, and the numbers of their pods, as in {"dn-1":0,"dn-2":1}.
publish_holders() {
  local nodes node published holders=
  nodes=$(qdfs nodes --json --timeout 1m)
  while read -r node; do
    [[ $node =~ \"(partitions|shards)\":[1-9] && $node != *'"standing":"dead"'* ]] || continue
    [[ $(field grpc "$node") =~ ^$NAME-datanode-([0-9]+)\. ]] || continue
    holders+=",\"$(field id "$node")\":${BASH_REMATCH[1]}"
  done < <(printf '%s\n' "$nodes")
  holders="{${holders#,}}"
  published=$(load join holders)
  [ "$published" = "$holders" ] || store join holders "$holders"
}

# Tells the template "qdfs.quorum" how many DataNodes may be away. During a change, the stricter of the quorums counts.
publish_spare() {
  local json published spare= n w r
  json=$(qdfs quorum --json --timeout 1m)
  while [[ $json =~ \"n\":([0-9]+),\"w\":([0-9]+),\"r\":([0-9]+)(.*) ]]; do
    n=${BASH_REMATCH[1]} w=${BASH_REMATCH[2]} r=${BASH_REMATCH[3]} json=${BASH_REMATCH[4]}
    n=$((n - (w > r ? w : r)))
    spare=$((n < ${spare:-$n} ? n : ${spare:-$n}))
  done
  published=$(load join spare)
  [ "$published" = "$spare" ] || store join spare "$spare"
}

# `kubectl logs` shows this container by default, so it says where to look.
await_supernode() {
  local tries=0
  until curl -skf --noproxy '*' --max-time 10 -o /dev/null https://127.0.0.1:7080/readyz; do
    if ((tries++ == 0)); then
      echo "waiting for the SuperNode. To read its log: kubectl -n $(<$ACCOUNT/namespace) logs $POD -c supernode"
      bash /config/check-volume.sh
    fi
    sleep 3
  done
}

# A step ends at its first failure. bash ignores -e wherever a status is tested, so this counts instead of returning one.
attempt() {
  (
    set -e
    "$1"
  )
  failures=$((failures + ($? != 0)))
}

while true; do
  failures=0
  await_supernode
  attempt log_in
  if [[ $POD != *-0 ]]; then
    sleep $((failures == 0 ? 30 : 3))
    continue
  fi
  if ((failures == 0)); then
    for step in renew_join_token provision_key provision_tables provision_buckets apply_quorum; do attempt $step; done
    if ((failures == 0)); then attempt admit_gateways; fi
    attempt choose_storage
    attempt publish_holders
    attempt publish_spare
  fi
  sleep $((failures == 0 ? 10 : 3))
done
