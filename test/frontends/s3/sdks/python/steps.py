"""What the Python programs share. ../client.ts describes the steps."""
import io
import os
import traceback
import urllib.parse
import urllib.request
from contextlib import contextmanager
from pathlib import Path

ENDPOINT, ACCESS_KEY, SECRET_KEY, BUCKET, LARGE_FILE = (
    os.environ[f"S3_{name}"] for name in ("ENDPOINT", "ACCESS_KEY", "SECRET_KEY", "BUCKET", "LARGE_FILE")
)
URL = urllib.parse.urlsplit(ENDPOINT)
KEY = "small/a b+ü.txt"
SMALL = b"0123456789"
LARGE = Path(LARGE_FILE).read_bytes()
STREAMED = LARGE[:300_000]
PAGED = [f"pages/{index} +ü" for index in range(5)]


@contextmanager
def step(name):
    try:
        yield
        print(f"ok {name}")
    except Exception as error:
        traceback.print_exc(limit=2)
        print(f"fail {name}: {error!r}")


def same(found, expected):
    assert found == expected, f"{found!r:.200} is not {expected!r:.200}"


def fetch(url, body=None):
    """Downloads from the URL, or uploads the body to it as text/csv."""
    if body is not None:
        url = urllib.request.Request(url, body, {"Content-Type": "text/csv"}, method="PUT")
    return urllib.request.urlopen(url)


class Stream:
    """A stream whose length a client cannot find out."""

    def __init__(self):
        self.read = io.BytesIO(STREAMED).read
