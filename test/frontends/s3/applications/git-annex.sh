# git-annex signs with version 2, unless it is told otherwise.
export GIT_CONFIG_GLOBAL=$PWD/gitconfig
git config --global user.name test
git config --global user.email test@example.com
s3=(type=S3 encryption=none protocol=http requeststyle=path host=127.0.0.1 port="${AWS_ENDPOINT_URL##*:}")
mkdir files
cp -r tree/large tree/d0/e0 tree/naïve* files
cp -r files repository
cd repository
git init -b main
git config annex.security.allowed-ip-addresses 127.0.0.1 # where the gateways of this test are
git annex init
git annex add --quiet .
git commit -qm files

git annex initremote store "${s3[@]}" bucket=git-annex partsize=6MiB # its parts are a little smaller than this
git annex move --quiet --to store
[ ! -e large ]
git annex get --quiet
diff -r --exclude=.git . ../files
git annex drop --quiet --from store
[ "$(aws s3 ls s3://git-annex | wc -l)" = 1 ] # annex-uuid

# A published tree: each object has an ACL, which the bucket must allow.
aws s3api create-bucket --bucket git-annex-site --object-ownership ObjectWriter
aws s3api delete-public-access-block --bucket git-annex-site
git annex initremote site "${s3[@]}" bucket=git-annex-site exporttree=yes public=yes publicurl="$AWS_ENDPOINT_URL/git-annex-site"
git annex export main --to site
curl -sf "$AWS_ENDPOINT_URL/git-annex-site/large" | cmp - large
chmod -R u+w .git # so that the directory can be removed
