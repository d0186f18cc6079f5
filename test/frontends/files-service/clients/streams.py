"""Streams large files to one server and back, all at once over one connection. Arguments: ADDRESS FILES MIB_OF_EACH"""
import os
import sys
import time
import zlib
from concurrent.futures import ThreadPoolExecutor

import grpc

pb, services = grpc.protos_and_services("files.proto")
files = services.FilesStub(grpc.insecure_channel(sys.argv[1]))
count, mebibytes = map(int, sys.argv[2:])
block = os.urandom(1 << 20)


def round_trip(number):
    path, sent, received = f"/stream/{number}", 0, 0

    def pieces():
        nonlocal sent
        yield pb.PutFilePiece(file=pb.PutFileRequest(path=path))
        for _ in range(mebibytes):
            content = os.urandom(8) + block
            sent = zlib.crc32(content, sent)
            yield pb.PutFilePiece(content=content)
        yield pb.PutFilePiece(last=True)

    files.PutStream(pieces())
    files.Put(pb.PutFileRequest(path=f"{path}.unary", content=block * 3))
    replies = files.GetStream(pb.GetFileRequest(path=path))
    time.sleep(1)  # the server must not buffer what a slow client has not read
    for reply in replies:
        received = zlib.crc32(reply.content, received)
    assert received == sent


with ThreadPoolExecutor(count) as pool:
    list(pool.map(round_trip, range(count)))
