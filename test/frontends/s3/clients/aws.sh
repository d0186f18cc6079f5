# aws-cli sends a body only after "100 Continue".
aws s3 sync --only-show-errors tree s3://aws/tree
aws s3 sync --only-show-errors s3://aws/tree copy
diff -r tree copy
[ -z "$(aws s3 sync tree s3://aws/tree)" ] # nothing is left to do

aws s3 mv --only-show-errors s3://aws/tree/large "s3://aws/moved +"
aws s3 cp --only-show-errors "s3://aws/moved +" - | cmp - tree/large
echo piped | aws s3 cp - s3://aws/piped
[ "$(curl -sf "$(aws s3 presign s3://aws/piped)")" = piped ]

cat > rules.json << END
{"QueueConfigurations": [{
  "QueueArn": "arn:minio:sqs::index:webhook",
  "Events": ["s3:ObjectCreated:*"],
  "Filter": {"Key": {"FilterRules": [{"Name": "suffix", "Value": ".told"}]}}
}]}
END
aws s3api put-bucket-notification-configuration --bucket aws --notification-configuration file://rules.json
aws s3api get-bucket-notification-configuration --bucket aws | grep -q s3:ObjectCreated
echo new | aws s3 cp - s3://aws/new.told
until curl -sf "$RECEIVER_URL" | grep -q "aws/new.told"; do sleep 1; done
aws s3 rb --force s3://aws > /dev/null
