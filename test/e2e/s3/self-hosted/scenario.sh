# Stores files through the application $1, restarts it and qdfs, and reads them back. It runs in namespaces of its own, which have
# no route out, and whose servers end with this shell. The file `settings` holds the manual's block.
#
# The application's script configures it, and defines:
#   server             the command that runs it
#   health_url         a URL that answers once it is ready
#   store_files        stores the file `large`, and others
#   delete_local_data  deletes every directory in which the application could keep a copy
#   verify_files       reads the files, and compares them
set -Eeuo pipefail
trap 'echo "${BASH_SOURCE[0]##*/}:$LINENO failed: $BASH_COMMAND" >&2; tail -c 1200 ./*.log >&2' ERR
name=$1

request() { curl --silent --show-error --fail "$@"; }
sha256() { sha256sum "$@" | cut -c1-64; }
json_field() { sed -E "s/.*\"$1\": ?\"([^\"]*)\".*/\1/"; }

# Repeats a command until it succeeds. Fails if the server that was started last ends, or after five minutes.
wait_until() {
  local deadline=$((SECONDS + 300))
  until "$@" &> /dev/null; do
    kill -0 $!
    [ $SECONDS -lt $deadline ]
    sleep 1
  done
}

start_servers() {
  rm -f qdfs.log
  qdfs server store --secure --provision store.toml --bucket other &> qdfs.log &
  qdfs_pid=$!
  wait_until grep ^API: qdfs.log
  "${server[@]}" &> application.log &
  application_pid=$!
  wait_until request "$health_url"
}

stop_servers() {
  kill $application_pid
  wait $application_pid || [ $? = 143 ] # some applications do not handle the signal
  kill $qdfs_pid
  wait $qdfs_pid
}

ip link set lo up
ip address add 10.0.0.5/32 dev lo # the manual's address
# Every application uploads a file of this size in parts, and the registry also copies it in parts.
head -c 34000000 /dev/urandom > large
echo '{"small": true}' > small
source "$(dirname "$0")/$name.sh"

start_servers
store_files

# The bucket holds the large file, and the application's key opens no other bucket.
export MC_UPDATE=off MC_HOST_qdfs="http://$name:$(< "$name.secret")@10.0.0.5:9000"
mc cat "$(mc find "qdfs/$name" --larger 33MB)" | cmp - large
[[ $(mc ls qdfs/other 2>&1 || true) == *"Access Denied"* ]]

stop_servers
delete_local_data
start_servers
verify_files
