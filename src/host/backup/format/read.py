#!/usr/bin/env python3
"""Extracts the files of a qdfs backup without qdfs.

Copy a backup that is in a bucket to a directory first. The script needs Python 3.8 on Linux or macOS, and for an encrypted
backup the package cryptography. It extracts content, times and permissions; --list shows headers, tags and locks.
A name that a file system cannot hold is changed and reported. The exit code is 1 if something is missing or damaged.
"""
import argparse, base64, contextlib, gzip, hashlib, json, os, re, stat, sys, zlib

FORMAT = 1
SEALED_PIECE_BYTES_MAX = 4 * 2**20 + 32
FAILURES = (OSError, ValueError, LookupError, TypeError, AttributeError, OverflowError, EOFError, zlib.error)
failure_count = 0


def fail(message):
    global failure_count
    failure_count += 1
    print(message, file=sys.stderr)


@contextlib.contextmanager
def attempt(what, on_failure=fail):
    try:
        yield
    except BrokenPipeError:
        sys.exit(1)
    except FAILURES as error:
        on_failure(f"{what}: {'the field %s is missing' % error if isinstance(error, KeyError) else error}")


def unseal(secret, name, sealed, complaint):
    if secret is None:
        return sealed
    try:
        from cryptography.exceptions import InvalidTag
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM
        from cryptography.hazmat.primitives.hashes import SHA256
        from cryptography.hazmat.primitives.kdf.hkdf import HKDF
    except ImportError:
        sys.exit("the backup is encrypted, which needs a package: apt install python3-cryptography, or pip install cryptography")
    key = HKDF(SHA256(), 32, sealed[-16:], name.encode()).derive(secret)
    try:
        return AESGCM(key).decrypt(bytes(12), sealed[:-16], None)
    except InvalidTag:
        raise ValueError(complaint) from None


def read_secret(key_file):
    if not key_file:
        raise ValueError("it is encrypted, so name its key with --backup-key FILE")
    with open(key_file, "rb") as file:
        stored = file.read(4096)
    text = b"".join(stored.split())
    if len(stored) == 32:
        return stored
    if re.fullmatch(rb"[0-9a-fA-F]{64}", text):
        return bytes.fromhex(text.decode())
    if re.fullmatch(rb"[\w+/-]{43}=?", text):
        return base64.urlsafe_b64decode(text[:43] + b"=")
    raise ValueError(f"{key_file!r} does not hold a key of 32 bytes")


class Backup:
    def __init__(self, directory, key_file):
        self.directory = directory
        with attempt(f"{directory!r} has no readable qdfs-backup.json", sys.exit):
            header = json.loads(self.read("qdfs-backup.json"))
        if header["format"] != FORMAT:
            raise ValueError(f"it has format {header['format']!r}, but this script reads format {FORMAT}; use a newer read.py")
        self.key = None
        if header["key"] is not None:
            self.key = unseal(read_secret(key_file), "data key", base64.b64decode(header["key"]), "the key is wrong")
        elif key_file:
            raise ValueError("it is not encrypted, although a key was given; if that is expected, leave the key out")

    def read(self, name, offset=0, length=-1):
        if not re.fullmatch(r"qdfs-backup\.json|(generations|lists|packs)(/[0-9a-f-]+)+", name):
            raise ValueError(f"{name!r} is not the name of a file in a backup")
        with open(os.path.join(self.directory, name), "rb") as file:
            file.seek(offset)
            return file.read(length)

    def generations(self):
        folder = os.path.join(self.directory, "generations")
        names = os.listdir(folder) if os.path.exists(folder) else []
        return sorted(name for name in names if re.fullmatch(r"(?!0{8})\d{8}-[0-9a-f]{16}", name))

    def document(self, name, sha256=None):
        stored = self.read(name)
        if sha256 not in (None, hashlib.sha256(stored).hexdigest()):
            raise ValueError(f"{name} is damaged")
        return gzip.decompress(unseal(self.key, name, stored, f"{name} is damaged"))

    def content(self, version):
        size = 0
        for piece in version["pieces"]:
            name = "packs/" + piece["pack"]
            sealed = self.read(name, piece["offset"], max(0, min(piece["length"], SEALED_PIECE_BYTES_MAX)))
            if len(sealed) != piece["length"]:
                raise ValueError(f"{name} is cut short")
            plain = unseal(self.key, "piece", sealed, f"{name} is damaged")
            if hashlib.sha256(plain).hexdigest() != piece["sha256"]:
                raise ValueError(f"{name} is damaged")
            size += len(plain)
            yield plain
        if size != version["sizeBytes"]:
            raise ValueError("its pieces do not add up to its size")


def local_name(segment):
    """Returns a name that means an entry of its directory, and nothing else."""
    if len(segment.encode()) > 255:
        return segment.encode()[:200].decode(errors="ignore") + "%" + hashlib.sha256(segment.encode()).hexdigest()[:16]
    return {"": "%", ".": "%2E", "..": "%2E%2E"}.get(segment, segment)


def mode_of(parent, name):
    with contextlib.suppress(FileNotFoundError):
        return os.lstat(name, dir_fd=parent).st_mode


def free_name(parent, name):
    while mode_of(parent, name) is not None:
        name = local_name(name + "%file")
    return name


@contextlib.contextmanager
def opened_directory(root, names):
    """Creates and opens one directory after the other, and never follows a link. A file that is in the way is renamed."""
    parent = os.dup(root)
    try:
        for depth, name in enumerate(names):
            mode = mode_of(parent, name)
            if mode is not None and not stat.S_ISDIR(mode):
                aside = free_name(parent, name)
                os.rename(name, aside, src_dir_fd=parent, dst_dir_fd=parent)
                print(f"{'/' + '/'.join(names[:depth + 1])!r} is extracted as {'/'.join(names[:depth] + [aside])!r}")
            with contextlib.suppress(FileExistsError):
                os.mkdir(name, dir_fd=parent)
            above, parent = parent, os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=parent)
            os.close(above)
        yield parent
    finally:
        os.close(parent)


def set_attributes(descriptor, version):
    os.utime(descriptor, ns=(version["modifiedAtMs"] * 10**6 + version["modifiedNs"],) * 2)
    if version["mode"]:
        os.chmod(descriptor, version["mode"] & 0o777)  # Setuid would give away the rights of whoever extracts.


def extract(backup, root, path, version):
    if "x-qdfs-sealed" in version.get("headers", {}):
        raise ValueError("it is encrypted with a client's key (SSE-C); restore it into a store, and read it there with that key")
    *above, name = map(local_name, path[1:].split("/"))
    with opened_directory(root, above) as parent:
        name = free_name(parent, name)
        if version["kind"] == "link":
            if len(version["pieces"]) != 1:
                raise ValueError("the target of the link is empty or too long")
            os.symlink(b"".join(backup.content(version)), name, dir_fd=parent)
        else:
            with open(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o666, dir_fd=parent), "wb") as file:
                try:
                    file.writelines(backup.content(version))
                    file.flush()
                except BaseException:
                    os.unlink(name, dir_fd=parent)
                    raise
                set_attributes(file.fileno(), version)
    if "/".join(["", *above, name]) != path:
        print(f"{path!r} is extracted as {'/'.join([*above, name])!r}")


def extract_all(backup, lines, target, all_versions):
    os.makedirs(target, 0o700, exist_ok=True)
    if os.listdir(target):
        raise ValueError("it is not empty")
    root, directories, count = os.open(target, os.O_RDONLY | os.O_DIRECTORY), [], 0
    for line in lines:
        path, versions = line["path"], line["versions"]
        for version in versions if all_versions else versions[-1:]:
            name = path if version is versions[-1] else f"{path}@{version['version']}"
            with attempt(repr(name)):
                if version["kind"] != "deleted" and name.endswith("/"):
                    directories.append((path, version))
                if version["kind"] != "deleted" and (version["pieces"] or not path.endswith("/")):
                    extract(backup, root, name, version)
                    count += 1
    # Directories come last and from the bottom up, because their permissions may forbid writing.
    for path, version in reversed(directories):
        with attempt(repr(path)), opened_directory(root, [local_name(name) for name in path.split("/")[1:-1]]) as directory:
            set_attributes(directory, version)
    print(f"files extracted: {count}")


def lines_of(backup, generation, top):
    is_found = top == ""
    for part in generation["lists"]:
        if part["last"] < top or part["first"][: len(top)] > top:
            continue
        with attempt(f"the files from {part['first']!r} to {part['last']!r} are missing"):
            for line in map(json.loads, backup.document(part["name"], part["sha256"]).split(b"\n")[:-1]):
                if top == "" or (line["path"] + "/").startswith(top + "/"):
                    is_found = True
                    yield line
    if not is_found:
        fail(f"nothing was found at {top!r}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("backup", help="the directory that has qdfs-backup.json")
    parser.add_argument("target", nargs="?", help="a new or empty directory for the files")
    parser.add_argument("--backup-key", metavar="FILE", help="the key file of an encrypted backup")
    parser.add_argument("--generation", metavar="NAME", help="a name in the folder generations (default: the newest)")
    parser.add_argument("--path", default="", help="only this file or directory, such as /photos/2025")
    parser.add_argument("--all-versions", action="store_true", help="also extract earlier versions, as NAME@NUMBER")
    parser.add_argument("--list", action="store_true", help="print a line of JSON for each file instead")
    options = parser.parse_intermixed_args()
    if options.list == (options.target is not None):
        parser.error("give either a target or --list")
    with attempt(f"cannot open the backup {options.backup!r}", sys.exit):
        backup = Backup(options.backup, options.backup_key)
        names = backup.generations()
        if not names:
            raise ValueError("it has no generation, so no run has finished")
    name = options.generation or names[-1]
    with attempt(f"cannot read the generation {name!r} (the newest for --generation are {', '.join(names[-3:])})", sys.exit):
        generation = json.loads(backup.document("generations/" + name))
        for bucket in ((generation.get("settings") or {}).get("users") or {}).get("backupNotes", {}).get("excluded", []):
            print(f"this generation leaves out the files of {bucket!r}", file=sys.stderr)
        for problem in generation["problems"]:
            fail(f"{problem['path']!r} is missing or outdated, because it could not be saved: {problem['why']!r}")
        if generation["problemCount"]:
            fail(f"the generation is incomplete; things that could not be saved: {generation['problemCount']}")
    lines = lines_of(backup, generation, ("/" + options.path.lstrip("/")).rstrip("/"))
    with attempt("cannot list the files" if options.list else f"cannot extract into {options.target!r}"):
        if options.list:
            sys.stdout.writelines(json.dumps(line) + "\n" for line in lines)
        else:
            extract_all(backup, lines, options.target, options.all_versions)
    sys.exit(1 if failure_count else 0)


if __name__ == "__main__":
    main()
