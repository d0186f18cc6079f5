"""Prints what botocore, which the AWS CLI uses, finds with each of the environments on standard input. It sends no request."""
import json, os, sys
import awscli  # It contains botocore, and makes it importable.
import botocore.loaders, botocore.session

loader = botocore.loaders.create_loader()

def find(environment):
    os.environ.clear()
    os.environ.update(environment, AWS_EC2_METADATA_DISABLED="true")
    try:
        session = botocore.session.Session()
        session.register_component("data_loader", loader)
        keys = session.get_credentials()
        meta = session.create_client("s3").meta
        endpoint = None if meta.endpoint_url.endswith(".amazonaws.com") else meta.endpoint_url
        style = (meta.config.s3 or {}).get("addressing_style")
        return [keys.access_key, keys.secret_key, keys.token, session.get_config_variable("region"), endpoint, style]
    except Exception:
        return "refused"

print(json.dumps([find(environment) for environment in json.load(sys.stdin)]))
