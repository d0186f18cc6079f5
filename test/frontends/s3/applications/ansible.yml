- hosts: localhost
  gather_facts: false
  module_defaults:
    group/aws:
      endpoint_url: "{{ lookup('env', 'AWS_ENDPOINT_URL') }}"
      access_key: "{{ lookup('env', 'AWS_ACCESS_KEY_ID') }}"
      secret_key: "{{ lookup('env', 'AWS_SECRET_ACCESS_KEY') }}"
      region: us-east-1
  tasks:
    - amazon.aws.s3_bucket:
        name: ansible
        versioning: true
        encryption: AES256
        tags: { team: web }
        object_ownership: BucketOwnerPreferred
        public_access: { block_public_acls: true }
        policy:
          Version: "2012-10-17"
          Statement:
            - { Effect: Allow, Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::ansible/open/*" }
    - amazon.aws.s3_object:
        bucket: ansible
        object: "{{ item }}"
        content: hello
        mode: put
      loop: [open/a, closed/a]
    - amazon.aws.s3_bucket:
        name: ansible
        state: absent
        force: true
      tags: [never, remove]
