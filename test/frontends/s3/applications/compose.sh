# The steps with which compose files and Helm jobs prepare MinIO. They run at every start, so they must work twice.
export MC_CONFIG_DIR=$PWD/config MC_QUIET=1 MC_NO_COLOR=1 MC_UPDATE=off
url=$AWS_ENDPOINT_URL/compose
status() { curl -s -o answer -w '%{http_code}' "$@"; }
# What somebody without a key gets when reading, listing and writing below a prefix.
unsigned() { echo "$(status "$url/$1a.txt") $(status "$url?prefix=$1") $(status -T a.txt "$url/$1new.txt")"; }
shown() { mc anonymous get --json "q/compose$1" | sed -E 's/.*"permission":"([a-z]*)".*/\1/'; }

echo hello > a.txt
for _ in first second; do
  mc alias set q "$AWS_ENDPOINT_URL" "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"
  mc ready q
  mc mb --ignore-existing q/compose
  for prefix in "" open/ closed/; do mc cp a.txt "q/compose/${prefix}a.txt"; done
done
[ "$(shown "") $(unsigned "")" = "private 403 403 403" ]

while read -r permission expected; do
  for _ in first second; do mc anonymous set "$permission" q/compose; done
  [ "$(shown "") $(unsigned "")" = "$expected" ]
done << END
download download 200 200 403
upload upload 403 403 200
public public 200 200 200
none private 403 403 403
END
[ "$(mc cat q/compose/new.txt)" = hello ]

while read -r permission expected; do
  mc anonymous set "$permission" q/compose/open/
  [ "$(shown /open/) $(unsigned open/)" = "$expected" ]
  [ "$(unsigned closed/)" = "403 403 403" ]
done << END
download download 200 200 403
upload upload 403 403 200
public public 200 200 200
none private 403 403 403
END

cat > policy.json << END
{"Version": "2012-10-17", "Statement": [
  {"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::compose/*"]},
  {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::compose/closed/*"}
]}
END
mc anonymous set-json policy.json q/compose
[ "$(shown "") $(unsigned open/) $(unsigned closed/)" = "custom 200 403 403 403 403 403" ]
mc anonymous get-json q/compose | grep -F 'compose/closed/*'

mc tag set q/compose "team=web&stage=test"
[[ $(mc tag list --json q/compose) == *'{"stage":"test","team":"web"}'* ]]
mc tag remove q/compose
[[ $(mc tag list q/compose 2>&1) == *"No tags found"* ]]

mc encrypt set sse-s3 q/compose
[[ $(mc encrypt info q/compose) == *sse-s3* ]]

mc version enable q/compose
[[ $(mc version info q/compose) == *enabled* ]]
echo again | mc pipe q/compose/a.txt
[ "$(curl -sf "$url/a.txt") $(mc ls --versions q/compose/a.txt | wc -l)" = "again 2" ]

mc ilm rule add --prefix open/ --expire-days 7 q/compose
mc ilm rule add --noncurrent-expire-days 30 --expire-delete-marker q/compose
mc ilm rule export q/compose > rules.json
mc ilm rule rm --all --force q/compose
mc ilm rule import q/compose < rules.json
[[ $(mc ilm rule export q/compose) == *'"Days":7'*'"NoncurrentDays":30'* ]]

mc mb --ignore-existing --with-lock q/compose-locked
mc retention set --default governance 1d q/compose-locked
mc rb --force q/compose q/compose-locked

# A new bucket with the name does not inherit the policy.
mc mb q/compose
mc cp a.txt q/compose/a.txt
[ "$(shown "") $(unsigned "")" = "private 403 403 403" ]
