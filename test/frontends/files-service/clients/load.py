"""Reads and writes a few files at random servers until its standard input ends, and prints the history.

Arguments: DIRECTORY SHARE_OF_READS ADDRESS...
"""
import itertools
import json
import os
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc

ID_BYTES = 16
pb, services = grpc.protos_and_services("files.proto")
directory, reads, *addresses = sys.argv[1:]
servers = [services.FilesStub(grpc.insecure_channel(address)) for address in addresses]
started = time.monotonic_ns()
over = threading.Event()


def content_of(value):
    """Every tenth value is large enough to be stored in a chunk."""
    return value.encode() * (20_000 if value.endswith("0") else 1)


def get(files, row):
    replies = list(files.GetStream(pb.GetFileRequest(path=row["path"]), timeout=60))
    content = b"".join(reply.content for reply in replies)
    row["valueId"] = content[:ID_BYTES].decode()
    assert content == content_of(row["valueId"])
    return replies[0].file.version


def put(files, row):
    file = pb.PutFileRequest(path=row["path"], if_version=row.get("precondition", {}).get("version"))
    content = content_of(row["valueId"])
    if len(content) > ID_BYTES:
        return files.PutStream(iter([pb.PutFilePiece(file=file), pb.PutFilePiece(content=content, last=True)]), timeout=60).version
    file.content = content
    return files.Put(file, timeout=60).version


def failure(error, is_read):
    if is_read:
        return {"outcome": "ok" if error.code() == grpc.StatusCode.NOT_FOUND else "fail"}
    if ("qdfs-outcome", "refused") not in (error.trailing_metadata() or ()):
        return {"outcome": "unknown", "returnNs": None}
    return {"outcome": "fail", **({"refusal": "version-differs"} if error.code() == grpc.StatusCode.FAILED_PRECONDITION else {})}


def run(client):
    seen = {}
    for count in itertools.takewhile(lambda _: not over.is_set(), itertools.count()):
        path, server, is_read = f"{directory}/{random.randrange(8)}", random.randrange(len(servers)), random.random() < float(reads)
        row = {"client": client, "server": server, "kind": "get", "path": path, "version": None, "valueId": None, "outcome": "ok"}
        if not is_read:
            row.update(kind="put", valueId=f"{client:02}{count:014}")
            if path in seen and random.random() < 0.25:
                row["precondition"] = {"version": seen[path]}
        row["callNs"] = time.monotonic_ns() - started
        try:
            row["version"] = seen[path] = (get if is_read else put)(servers[server], row)
        except grpc.RpcError as error:
            row.update(failure(error, is_read))
        row.setdefault("returnNs", time.monotonic_ns() - started)
        os.write(1, f"{json.dumps(row)}\n".encode())


with ThreadPoolExecutor(4) as pool:
    results = pool.map(run, range(4))
    sys.stdin.read()
    over.set()
    list(results)
