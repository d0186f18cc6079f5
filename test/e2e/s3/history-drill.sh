# A client with the root key ruins a restic repository, and its owner gets it back.
export RESTIC_PASSWORD=secret MC_CONFIG_DIR=$PWD/mc MC_QUIET=1 MC_NO_COLOR=1
export MC_HOST_q=${AWS_ENDPOINT_URL/:\/\//://$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY@}
in_bucket() { restic --no-cache --repo "s3:$AWS_ENDPOINT_URL/$1" "${@:2}"; }
fails() { ! "$@"; }

qdfs bucket create backups
fails qdfs bucket at backups now
qdfs bucket set backups --keep 30d
in_bucket backups init
in_bucket backups backup tree
qdfs bucket at backups now --json >moment
view=$(grep -o 'backups--at-[0-9tz]*' moment)
time=$(sed 's/.*"at":"\([^"]*\)".*/\1/' moment)
test "$(qdfs bucket at backups "$time")" = "$view"
fails qdfs bucket at backups 2h
mc find q/backups >objects

# Each object is overwritten more often than an ordinary bucket keeps versions.
while read -r object; do
  mkdir -p "$(dirname "ruined/$object")"
  echo ruined >"ruined/$object"
done <objects
for _ in $(seq 12); do mc cp --recursive ruined/q/backups/ q/backups/; done
mc version enable q/backups
mc rm --recursive --force --versions q/backups || true
mc rm --recursive --force q/backups
fails mc rb --force q/backups
echo "pay up" | mc pipe q/backups/ransom-note
fails in_bucket backups check

in_bucket "$view" --no-lock check --read-data
mc find "q/$view" | sed "s/$view/backups/" | diff - objects
mc mirror "q/$view" downloaded
restic --no-cache --repo downloaded --no-lock check --read-data

qdfs restore -r --at "$time" --delete /backups
mc find q/backups | diff - objects
in_bucket backups check --read-data
in_bucket backups restore latest --target copy
diff -r tree copy/tree
