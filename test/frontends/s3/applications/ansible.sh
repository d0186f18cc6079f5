# Ansible reads each setting of a bucket, and changes those that differ. A second run must find none.
export ANSIBLE_HOME=$PWD/home
playbook=$(dirname "$0")/ansible.yml
python=$(dirname "$(realpath "$(command -v ansible-playbook)")")/python
play() { ansible-playbook -i localhost, -c local -e "ansible_python_interpreter=$python" "$playbook" "$@"; }
status() { curl -s -o answer -w '%{http_code}' "$AWS_ENDPOINT_URL/ansible/$1"; }

play
[ "$(status open/a) $(status closed/a)" = "200 403" ]
play | tee second
grep changed=0 second
play --tags remove
[[ $(aws s3 ls s3://ansible 2>&1) == *NoSuchBucket* ]]
