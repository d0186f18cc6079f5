# Terraform's provider for AWS reads every setting of a bucket back, and compares it with what it has sent.
export CHECKPOINT_DISABLE=1 TF_CLI_CONFIG_FILE=/dev/null TF_INPUT=0 TF_CLI_ARGS=-no-color TF_VAR_endpoint=$AWS_ENDPOINT_URL
# Whatever it wants from another host comes to the gateways instead.
export HTTP_PROXY=$AWS_ENDPOINT_URL HTTPS_PROXY=$AWS_ENDPOINT_URL NO_PROXY=127.0.0.1
status() { curl -s -o answer -w '%{http_code} ' "$AWS_ENDPOINT_URL/opentofu$1"; }
unsigned() { for path in "?list-type=2" /open/a /closed/shared /closed/a; do status "$path"; done; }
cp "$(dirname "$0")/opentofu.tf" .
cat > providers.tf << END
terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}
END
tofu init -plugin-dir "$INSTALLED/opentofu/plugins"

tofu apply -auto-approve -var is_public=true
[ "$(unsigned)" = "200 200 200 403 " ]
[ "$(cat answer)" = hello ] # the error page of the website
tofu plan -detailed-exitcode -var is_public=true

tofu apply -auto-approve -var is_public=false
[ "$(unsigned)" = "403 403 403 403 " ]
[[ $(aws s3api get-bucket-tagging --bucket opentofu --output text) == *public?false* ]]

tofu destroy -auto-approve -var is_public=false
[[ $(aws s3 ls s3://opentofu 2>&1) == *NoSuchBucket* ]]
