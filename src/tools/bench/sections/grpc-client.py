"""The streaming client of docs/guides/grpc.md as a command. It takes `put LOCAL PATH` or `get PATH LOCAL`."""
import os
import sys

import grpc

pb, services = grpc.protos_and_services("files.proto")
files = services.FilesStub(grpc.insecure_channel(os.environ["QDFS_SUPERNODE"]))


def pieces(local, path):
    yield pb.PutFilePiece(file=pb.PutFileRequest(path=path))
    with open(local, "rb") as source:
        while content := source.read(256 * 1024):
            yield pb.PutFilePiece(content=content)
    yield pb.PutFilePiece(last=True)


verb, origin, destination = sys.argv[1:]
if verb == "put":
    files.PutStream(pieces(origin, destination))
else:
    with open(destination, "wb") as target:
        target.writelines(reply.content for reply in files.GetStream(pb.GetFileRequest(path=origin)))
