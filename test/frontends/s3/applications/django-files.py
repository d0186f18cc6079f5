# /// script
# dependencies = ["django==6.1.4", "django-storages[s3]==1.14.6"]
# ///
"""django-storages with its defaults signs the URLs of files with version 2. Public files have an ACL instead."""

import os
from urllib.error import HTTPError
from urllib.request import urlopen

import django
from django.conf import settings
from django.core.files.base import ContentFile
from django.core.files.storage import storages


def storage(**options):
    common = {"bucket_name": "django-files", "endpoint_url": os.environ["AWS_ENDPOINT_URL"]}
    return {"BACKEND": "storages.backends.s3.S3Storage", "OPTIONS": common | options}


def fetch(url):
    try:
        return urlopen(url).read()
    except HTTPError as error:
        return error.code


public = storage(location="static", default_acl="public-read", querystring_auth=False)
settings.configure(STORAGES={"default": storage(file_overwrite=False), "staticfiles": public})
django.setup()
media, static = storages["default"], storages["staticfiles"]
media.bucket.create(ObjectOwnership="ObjectWriter")
media.bucket.meta.client.delete_public_access_block(Bucket=media.bucket.name)

name = media.save("uploads/naïve café+1.txt", ContentFile(b"private"))
assert "AWSAccessKeyId=" in media.url(name), media.url(name)
assert fetch(media.url(name)) == b"private"
assert fetch(media.url(name, parameters={"ResponseContentDisposition": 'attachment; filename="a b.txt"'})) == b"private"
assert fetch(media.url(name).split("?")[0]) == 403
assert media.save(name, ContentFile(b"another")) != name
assert len(media.listdir("uploads")[1]) == 2

with open("tree/large", "rb") as file:
    content = file.read()
for sent in [b"body {}", content]:  # the second is uploaded in parts
    static.save("site.css", ContentFile(sent))
    assert fetch(static.url("site.css")) == sent
assert static.size("site.css") == len(content)

media.delete(name)
assert not media.exists(name)
