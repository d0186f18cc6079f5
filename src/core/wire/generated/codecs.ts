// Made by `npm run codecs` from proto/qdfs/v1. Do not edit.
import { asReceived } from "../as-received.ts";
import { type DirectWriter } from "../direct-writer.ts";
import { interned, type MessageType } from "../interned.ts";
import { type MessageName, type Messages } from "./messages.ts";
import { MayBeInPieces, NO_BYTES, type StrictReader } from "../strict-reader.ts";

// The types of messages.ts come from the same definitions as these functions.
type Message = any;

function readOperationId(r: StrictReader, outer: number): Message {
  const m: Message = { stamp: 0, random: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.stamp = r.uint64(); break;
      case 18: m.random = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeOperationId(w: DirectWriter, m: Message): void {
  if (m.stamp != null) w.uint32(8).uint64(m.stamp);
  if (m.random != null) w.uint32(18).string(m.random);
}
function readExtent(r: StrictReader, outer: number): Message {
  const m: Message = { upload: "", chunkSizeBytes: 0, checksums: NO_BYTES, first: 0, sizeBytes: 0, compressedSizes: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.upload = r.string(); break;
      case 16: m.chunkSizeBytes = r.uint32(); break;
      case 26: m.checksums = r.bytes(); break;
      case 32: m.first = r.uint32(); break;
      case 40: m.sizeBytes = r.uint64(); break;
      case 50: m.compressedSizes = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeExtent(w: DirectWriter, m: Message): void {
  if (m.upload != null) w.uint32(10).string(m.upload);
  if (m.chunkSizeBytes != null) w.uint32(16).uint32(m.chunkSizeBytes);
  if (m.checksums != null) w.uint32(26).bytes(m.checksums);
  if (m.first != null) w.uint32(32).uint32(m.first);
  if (m.sizeBytes != null) w.uint32(40).uint64(m.sizeBytes);
  if (m.compressedSizes != null) w.uint32(50).bytes(m.compressedSizes);
}
function readVersion(r: StrictReader, outer: number): Message {
  const m: Message = { version: 0, tombstone: false, operation: null, sizeBytes: 0, modifiedAtMs: 0, writtenAtMs: 0, checksum: "", contentType: "", metadata: {}, mode: 0, by: "", extents: [], kind: 0, modifiedNs: 0, headers: {}, fileId: "", owner: null, claim: null, replaced: 0, unclosed: false, receivedAtMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.version = r.uint64(); break;
      case 16: m.tombstone = r.bool(); break;
      case 26: m.operation = m.operation == null && !r.merges ? readOperationId(r, r.enter()) : r.merged(tag, m.operation, readOperationId); break;
      case 32: m.sizeBytes = r.uint64(); break;
      case 40: m.modifiedAtMs = r.int64(); break;
      case 48: m.writtenAtMs = r.int64(); break;
      case 58: m.checksum = r.string(); break;
      case 66: m.contentType = r.string(); break;
      case 74: r.entry(m.metadata); break;
      case 80: m.mode = r.uint32(); break;
      case 90: m.by = r.string(); break;
      case 98: m.extents.push(readExtent(r, r.enter())); break;
      case 112: m.kind = r.int32(); break;
      case 120: m.modifiedNs = r.uint32(); break;
      case 130: r.entry(m.headers); break;
      case 138: m.fileId = r.string(); break;
      case 146: m.owner = m.owner == null && !r.merges ? readOwner(r, r.enter()) : r.merged(tag, m.owner, readOwner); break;
      case 154: m.claim = m.claim == null && !r.merges ? readClaim(r, r.enter()) : r.merged(tag, m.claim, readClaim); break;
      case 192: m.replaced = r.uint64(); break;
      case 200: m.unclosed = r.bool(); break;
      case 208: m.receivedAtMs = r.int64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeVersion(w: DirectWriter, m: Message): void {
  if (m.version != null) w.uint32(8).uint64(m.version);
  if (m.tombstone != null) w.uint32(16).bool(m.tombstone);
  if (m.operation != null) { w.uint32(26).fork(); writeOperationId(w, m.operation); w.ldelim(); }
  if (m.sizeBytes != null) w.uint32(32).uint64(m.sizeBytes);
  if (m.modifiedAtMs != null) w.uint32(40).int64(m.modifiedAtMs);
  if (m.writtenAtMs != null) w.uint32(48).int64(m.writtenAtMs);
  if (m.checksum != null) w.uint32(58).string(m.checksum);
  if (m.contentType != null) w.uint32(66).string(m.contentType);
  if (m.metadata != null) for (const key in m.metadata) w.uint32(74).fork().uint32(10).string(key).uint32(18).string(m.metadata[key]).ldelim();
  if (m.mode != null) w.uint32(80).uint32(m.mode);
  if (m.by != null) w.uint32(90).string(m.by);
  if (m.extents != null) for (const value of m.extents) { w.uint32(98).fork(); writeExtent(w, value); w.ldelim(); }
  if (m.kind != null) w.uint32(112).int32(m.kind);
  if (m.modifiedNs != null) w.uint32(120).uint32(m.modifiedNs);
  if (m.headers != null) for (const key in m.headers) w.uint32(130).fork().uint32(10).string(key).uint32(18).string(m.headers[key]).ldelim();
  if (m.fileId != null) w.uint32(138).string(m.fileId);
  if (m.owner != null) { w.uint32(146).fork(); writeOwner(w, m.owner); w.ldelim(); }
  if (m.claim != null) { w.uint32(154).fork(); writeClaim(w, m.claim); w.ldelim(); }
  if (m.replaced != null) w.uint32(192).uint64(m.replaced);
  if (m.unclosed != null) w.uint32(200).bool(m.unclosed);
  if (m.receivedAtMs != null) w.uint32(208).int64(m.receivedAtMs);
}
function readOwner(r: StrictReader, outer: number): Message {
  const m: Message = { uid: 0, gid: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.uid = r.uint32(); break;
      case 16: m.gid = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeOwner(w: DirectWriter, m: Message): void {
  if (m.uid != null) w.uint32(8).uint32(m.uid);
  if (m.gid != null) w.uint32(16).uint32(m.gid);
}
function readClaim(r: StrictReader, outer: number): Message {
  const m: Message = { id: "", to: "", from: "", atMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.id = r.string(); break;
      case 18: m.to = r.string(); break;
      case 26: m.from = r.string(); break;
      case 32: m.atMs = r.int64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeClaim(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(10).string(m.id);
  if (m.to != null) w.uint32(18).string(m.to);
  if (m.from != null) w.uint32(26).string(m.from);
  if (m.atMs != null) w.uint32(32).int64(m.atMs);
}
function readLease(r: StrictReader, outer: number): Message {
  const m: Message = { id: "", fileId: "", serial: 0, atMs: 0, sole: false, mapped: false, waiting: false, locks: [], movedTo: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.id = r.string(); break;
      case 18: m.fileId = r.string(); break;
      case 24: m.serial = r.uint64(); break;
      case 32: m.atMs = r.int64(); break;
      case 40: m.sole = r.bool(); break;
      case 48: m.mapped = r.bool(); break;
      case 56: m.waiting = r.bool(); break;
      case 66: m.locks.push(readLeasedLock(r, r.enter())); break;
      case 74: m.movedTo = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeLease(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(10).string(m.id);
  if (m.fileId != null) w.uint32(18).string(m.fileId);
  if (m.serial != null) w.uint32(24).uint64(m.serial);
  if (m.atMs != null) w.uint32(32).int64(m.atMs);
  if (m.sole != null) w.uint32(40).bool(m.sole);
  if (m.mapped != null) w.uint32(48).bool(m.mapped);
  if (m.waiting != null) w.uint32(56).bool(m.waiting);
  if (m.locks != null) for (const value of m.locks) { w.uint32(66).fork(); writeLeasedLock(w, value); w.ldelim(); }
  if (m.movedTo != null) w.uint32(74).string(m.movedTo);
}
function readLeasedLock(r: StrictReader, outer: number): Message {
  const m: Message = { flock: false, exclusive: false, first: 0, last: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.flock = r.bool(); break;
      case 16: m.exclusive = r.bool(); break;
      case 24: m.first = r.uint64(); break;
      case 32: m.last = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeLeasedLock(w: DirectWriter, m: Message): void {
  if (m.flock != null) w.uint32(8).bool(m.flock);
  if (m.exclusive != null) w.uint32(16).bool(m.exclusive);
  if (m.first != null) w.uint32(24).uint64(m.first);
  if (m.last != null) w.uint32(32).uint64(m.last);
}
function readOutcome(r: StrictReader, outer: number): Message {
  const m: Message = { operation: null, refusal: "", version: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.operation = m.operation == null && !r.merges ? readOperationId(r, r.enter()) : r.merged(tag, m.operation, readOperationId); break;
      case 18: m.refusal = r.string(); break;
      case 24: m.version = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.operation === null) throw new MayBeInPieces("missing required 'operation'");
  return m;
}
function writeOutcome(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeOperationId(w, m.operation); w.ldelim(); }
  if (m.refusal != null) w.uint32(18).string(m.refusal);
  if (m.version != null) w.uint32(24).uint64(m.version);
}
function readOlder(r: StrictReader, outer: number): Message {
  const m: Message = { last: 0, archived: [], storedBytes: 0, savedBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.last = r.uint64(); break;
      case 18: case 16: r.uint64s(tag, m.archived); break;
      case 24: m.storedBytes = r.uint64(); break;
      case 32: m.savedBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeOlder(w: DirectWriter, m: Message): void {
  if (m.last != null) w.uint32(8).uint64(m.last);
  if (m.archived?.length > 0) { w.uint32(18).fork(); for (const value of m.archived) w.uint64(value); w.ldelim(); }
  if (m.storedBytes != null) w.uint32(24).uint64(m.storedBytes);
  if (m.savedBytes != null) w.uint32(32).uint64(m.savedBytes);
}
function readHead(r: StrictReader, outer: number): Message {
  const m: Message = { current: null, history: [], window: [], forgotten: 0, older: null, combined: 0, leases: [], leftOut: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.current = m.current == null && !r.merges ? readVersion(r, r.enter()) : r.merged(tag, m.current, readVersion); break;
      case 18: m.history.push(readVersion(r, r.enter())); break;
      case 26: m.window.push(readOutcome(r, r.enter())); break;
      case 32: m.forgotten = r.uint64(); break;
      case 42: m.older = m.older == null && !r.merges ? readOlder(r, r.enter()) : r.merged(tag, m.older, readOlder); break;
      case 48: m.combined = r.uint32(); break;
      case 58: m.leases.push(readLease(r, r.enter())); break;
      case 66: m.leftOut = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.current === null) throw new MayBeInPieces("missing required 'current'");
  return m;
}
function writeHead(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeVersion(w, m.current); w.ldelim(); }
  if (m.history != null) for (const value of m.history) { w.uint32(18).fork(); writeVersion(w, value); w.ldelim(); }
  if (m.window != null) for (const value of m.window) { w.uint32(26).fork(); writeOutcome(w, value); w.ldelim(); }
  if (m.forgotten != null) w.uint32(32).uint64(m.forgotten);
  if (m.older != null) { w.uint32(42).fork(); writeOlder(w, m.older); w.ldelim(); }
  if (m.combined != null) w.uint32(48).uint32(m.combined);
  if (m.leases != null) for (const value of m.leases) { w.uint32(58).fork(); writeLease(w, value); w.ldelim(); }
  if (m.leftOut != null) w.uint32(66).string(m.leftOut);
}
function readBallot(r: StrictReader, outer: number): Message {
  const m: Message = { configuration: 0, counter: 0, node: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.configuration = r.uint32(); break;
      case 16: m.counter = r.uint64(); break;
      case 24: m.node = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeBallot(w: DirectWriter, m: Message): void {
  if (m.configuration != null) w.uint32(8).uint32(m.configuration);
  if (m.counter != null) w.uint32(16).uint64(m.counter);
  if (m.node != null) w.uint32(24).uint32(m.node);
}
function readBatch(r: StrictReader, outer: number): Message {
  const m: Message = { counter: 0, hello: null, requests: [], answers: [], chosen: [], commits: 0, refusal: "", refusalProof: "", signedCommits: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.counter = r.uint64(); break;
      case 18: m.hello = m.hello == null && !r.merges ? readHello(r, r.enter()) : r.merged(tag, m.hello, readHello); break;
      case 26: m.requests.push(readRequest(r, r.enter())); break;
      case 34: m.answers.push(readAnswer(r, r.enter())); break;
      case 42: m.chosen.push(readChosen(r, r.enter())); break;
      case 48: m.commits = r.uint64(); break;
      case 58: m.refusal = r.string(); break;
      case 66: m.refusalProof = r.string(); break;
      case 74: m.signedCommits = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeBatch(w: DirectWriter, m: Message): void {
  if (m.counter != null) w.uint32(8).uint64(m.counter);
  if (m.hello != null) { w.uint32(18).fork(); writeHello(w, m.hello); w.ldelim(); }
  if (m.requests != null) for (const value of m.requests) { w.uint32(26).fork(); writeRequest(w, value); w.ldelim(); }
  if (m.answers != null) for (const value of m.answers) { w.uint32(34).fork(); writeAnswer(w, value); w.ldelim(); }
  if (m.chosen != null) for (const value of m.chosen) { w.uint32(42).fork(); writeChosen(w, value); w.ldelim(); }
  if (m.commits != null) w.uint32(48).uint64(m.commits);
  if (m.refusal != null) w.uint32(58).string(m.refusal);
  if (m.refusalProof != null) w.uint32(66).string(m.refusalProof);
  if (m.signedCommits != null) w.uint32(74).string(m.signedCommits);
}
function readHello(r: StrictReader, outer: number): Message {
  const m: Message = { clusterId: "", node: 0, version: "", runs: [], diskId: "", storeLevel: 0, heard: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.clusterId = r.string(); break;
      case 16: m.node = r.uint32(); break;
      case 26: m.version = r.string(); break;
      case 34: m.runs.push(readRun(r, r.enter())); break;
      case 42: m.diskId = r.string(); break;
      case 48: m.storeLevel = r.uint32(); break;
      case 58: m.heard.push(readHeardDisk(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeHello(w: DirectWriter, m: Message): void {
  if (m.clusterId != null) w.uint32(10).string(m.clusterId);
  if (m.node != null) w.uint32(16).uint32(m.node);
  if (m.version != null) w.uint32(26).string(m.version);
  if (m.runs != null) for (const value of m.runs) { w.uint32(34).fork(); writeRun(w, value); w.ldelim(); }
  if (m.diskId != null) w.uint32(42).string(m.diskId);
  if (m.storeLevel != null) w.uint32(48).uint32(m.storeLevel);
  if (m.heard != null) for (const value of m.heard) { w.uint32(58).fork(); writeHeardDisk(w, value); w.ldelim(); }
}
function readRun(r: StrictReader, outer: number): Message {
  const m: Message = { id: "", from: 0, moved: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.id = r.string(); break;
      case 16: m.from = r.uint64(); break;
      case 24: m.moved = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRun(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(10).string(m.id);
  if (m.from != null) w.uint32(16).uint64(m.from);
  if (m.moved != null) w.uint32(24).bool(m.moved);
}
function readChosen(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", ballot: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writeChosen(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  { w.uint32(18).fork(); writeBallot(w, m.ballot); w.ldelim(); }
}
function readRequest(r: StrictReader, outer: number): Message {
  const m: Message = { id: 0, configuration: 0, trace: "" };
  let body = 0;
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.id = r.uint32(); break;
      case 16: m.configuration = r.uint32(); break;
      case 26: if (m.prepare === undefined) body += 1; m.prepare = m.prepare == null && !r.merges ? readPrepare(r, r.enter()) : r.merged(tag, m.prepare, readPrepare); break;
      case 34: if (m.accept === undefined) body += 1; m.accept = m.accept == null && !r.merges ? readAccept(r, r.enter()) : r.merged(tag, m.accept, readAccept); break;
      case 42: if (m.read === undefined) body += 1; m.read = m.read == null && !r.merges ? readRead(r, r.enter()) : r.merged(tag, m.read, readRead); break;
      case 50: if (m.fetch === undefined) body += 1; m.fetch = m.fetch == null && !r.merges ? readFetch(r, r.enter()) : r.merged(tag, m.fetch, readFetch); break;
      case 58: if (m.mutate === undefined) body += 1; m.mutate = m.mutate == null && !r.merges ? readMutate(r, r.enter()) : r.merged(tag, m.mutate, readMutate); break;
      case 66: if (m.settle === undefined) body += 1; m.settle = m.settle == null && !r.merges ? readSettle(r, r.enter()) : r.merged(tag, m.settle, readSettle); break;
      case 74: if (m.confirm === undefined) body += 1; m.confirm = m.confirm == null && !r.merges ? readConfirm(r, r.enter()) : r.merged(tag, m.confirm, readConfirm); break;
      case 82: if (m.changes === undefined) body += 1; m.changes = m.changes == null && !r.merges ? readChanges(r, r.enter()) : r.merged(tag, m.changes, readChanges); break;
      case 90: if (m.sequence === undefined) body += 1; m.sequence = m.sequence == null && !r.merges ? readSequence(r, r.enter()) : r.merged(tag, m.sequence, readSequence); break;
      case 98: if (m.scan === undefined) body += 1; m.scan = m.scan == null && !r.merges ? readScan(r, r.enter()) : r.merged(tag, m.scan, readScan); break;
      case 106: if (m.complete === undefined) body += 1; m.complete = m.complete == null && !r.merges ? readComplete(r, r.enter()) : r.merged(tag, m.complete, readComplete); break;
      case 114: if (m.take === undefined) body += 1; m.take = m.take == null && !r.merges ? readTake(r, r.enter()) : r.merged(tag, m.take, readTake); break;
      case 122: if (m.map === undefined) body += 1; m.map = m.map == null && !r.merges ? readMapAsk(r, r.enter()) : r.merged(tag, m.map, readMapAsk); break;
      case 130: if (m.rescan === undefined) body += 1; m.rescan = m.rescan == null && !r.merges ? readRescan(r, r.enter()) : r.merged(tag, m.rescan, readRescan); break;
      case 138: if (m.suspect === undefined) body += 1; m.suspect = m.suspect == null && !r.merges ? readSuspect(r, r.enter()) : r.merged(tag, m.suspect, readSuspect); break;
      case 242: if (m.compare === undefined) body += 1; m.compare = m.compare == null && !r.merges ? readCompare(r, r.enter()) : r.merged(tag, m.compare, readCompare); break;
      case 250: if (m.erase === undefined) body += 1; m.erase = m.erase == null && !r.merges ? readErase(r, r.enter()) : r.merged(tag, m.erase, readErase); break;
      case 258: if (m.remember === undefined) body += 1; m.remember = m.remember == null && !r.merges ? readRemember(r, r.enter()) : r.merged(tag, m.remember, readRemember); break;
      case 322: if (m.release === undefined) body += 1; m.release = m.release == null && !r.merges ? readRelease(r, r.enter()) : r.merged(tag, m.release, readRelease); break;
      case 330: if (m.vouch === undefined) body += 1; m.vouch = m.vouch == null && !r.merges ? readVouch(r, r.enter()) : r.merged(tag, m.vouch, readVouch); break;
      case 338: if (m.needs === undefined) body += 1; m.needs = m.needs == null && !r.merges ? readNeeds(r, r.enter()) : r.merged(tag, m.needs, readNeeds); break;
      case 346: if (m.recheck === undefined) body += 1; m.recheck = m.recheck == null && !r.merges ? readRecheck(r, r.enter()) : r.merged(tag, m.recheck, readRecheck); break;
      case 402: if (m.blocks === undefined) body += 1; m.blocks = m.blocks == null && !r.merges ? readReadBlocks(r, r.enter()) : r.merged(tag, m.blocks, readReadBlocks); break;
      case 354: if (m.record === undefined) body += 1; m.record = m.record == null && !r.merges ? readRecordStripe(r, r.enter()) : r.merged(tag, m.record, readRecordStripe); break;
      case 362: if (m.inspect === undefined) body += 1; m.inspect = m.inspect == null && !r.merges ? readInspect(r, r.enter()) : r.merged(tag, m.inspect, readInspect); break;
      case 370: if (m.parityKey === undefined) body += 1; m.parityKey = m.parityKey == null && !r.merges ? readAskParityKey(r, r.enter()) : r.merged(tag, m.parityKey, readAskParityKey); break;
      case 378: if (m.vouchParity === undefined) body += 1; m.vouchParity = m.vouchParity == null && !r.merges ? readVouchParity(r, r.enter()) : r.merged(tag, m.vouchParity, readVouchParity); break;
      case 482: if (m.reclaim === undefined) body += 1; m.reclaim = m.reclaim == null && !r.merges ? readReclaim(r, r.enter()) : r.merged(tag, m.reclaim, readReclaim); break;
      case 490: if (m.uncache === undefined) body += 1; m.uncache = m.uncache == null && !r.merges ? readUncache(r, r.enter()) : r.merged(tag, m.uncache, readUncache); break;
      case 498: if (m.rules === undefined) body += 1; m.rules = m.rules == null && !r.merges ? readReadRules(r, r.enter()) : r.merged(tag, m.rules, readReadRules); break;
      case 562: if (m.share === undefined) body += 1; m.share = m.share == null && !r.merges ? readShare(r, r.enter()) : r.merged(tag, m.share, readShare); break;
      case 602: if (m.checkPieces === undefined) body += 1; m.checkPieces = m.checkPieces == null && !r.merges ? readCheckPieces(r, r.enter()) : r.merged(tag, m.checkPieces, readCheckPieces); break;
      case 266: m.trace = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (body > 1) throw new RangeError("more than one 'body'");
  return m;
}
function writeRequest(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(8).uint32(m.id);
  if (m.configuration != null) w.uint32(16).uint32(m.configuration);
  if (m.prepare != null) { w.uint32(26).fork(); writePrepare(w, m.prepare); w.ldelim(); }
  if (m.accept != null) { w.uint32(34).fork(); writeAccept(w, m.accept); w.ldelim(); }
  if (m.read != null) { w.uint32(42).fork(); writeRead(w, m.read); w.ldelim(); }
  if (m.fetch != null) { w.uint32(50).fork(); writeFetch(w, m.fetch); w.ldelim(); }
  if (m.mutate != null) { w.uint32(58).fork(); writeMutate(w, m.mutate); w.ldelim(); }
  if (m.settle != null) { w.uint32(66).fork(); writeSettle(w, m.settle); w.ldelim(); }
  if (m.confirm != null) { w.uint32(74).fork(); writeConfirm(w, m.confirm); w.ldelim(); }
  if (m.changes != null) { w.uint32(82).fork(); writeChanges(w, m.changes); w.ldelim(); }
  if (m.sequence != null) { w.uint32(90).fork(); writeSequence(w, m.sequence); w.ldelim(); }
  if (m.scan != null) { w.uint32(98).fork(); writeScan(w, m.scan); w.ldelim(); }
  if (m.complete != null) { w.uint32(106).fork(); writeComplete(w, m.complete); w.ldelim(); }
  if (m.take != null) { w.uint32(114).fork(); writeTake(w, m.take); w.ldelim(); }
  if (m.map != null) { w.uint32(122).fork(); writeMapAsk(w, m.map); w.ldelim(); }
  if (m.rescan != null) { w.uint32(130).fork(); writeRescan(w, m.rescan); w.ldelim(); }
  if (m.suspect != null) { w.uint32(138).fork(); writeSuspect(w, m.suspect); w.ldelim(); }
  if (m.compare != null) { w.uint32(242).fork(); writeCompare(w, m.compare); w.ldelim(); }
  if (m.erase != null) { w.uint32(250).fork(); writeErase(w, m.erase); w.ldelim(); }
  if (m.remember != null) { w.uint32(258).fork(); writeRemember(w, m.remember); w.ldelim(); }
  if (m.trace != null) w.uint32(266).string(m.trace);
  if (m.release != null) { w.uint32(322).fork(); writeRelease(w, m.release); w.ldelim(); }
  if (m.vouch != null) { w.uint32(330).fork(); writeVouch(w, m.vouch); w.ldelim(); }
  if (m.needs != null) { w.uint32(338).fork(); writeNeeds(w, m.needs); w.ldelim(); }
  if (m.recheck != null) { w.uint32(346).fork(); writeRecheck(w, m.recheck); w.ldelim(); }
  if (m.record != null) { w.uint32(354).fork(); writeRecordStripe(w, m.record); w.ldelim(); }
  if (m.inspect != null) { w.uint32(362).fork(); writeInspect(w, m.inspect); w.ldelim(); }
  if (m.parityKey != null) { w.uint32(370).fork(); writeAskParityKey(w, m.parityKey); w.ldelim(); }
  if (m.vouchParity != null) { w.uint32(378).fork(); writeVouchParity(w, m.vouchParity); w.ldelim(); }
  if (m.blocks != null) { w.uint32(402).fork(); writeReadBlocks(w, m.blocks); w.ldelim(); }
  if (m.reclaim != null) { w.uint32(482).fork(); writeReclaim(w, m.reclaim); w.ldelim(); }
  if (m.uncache != null) { w.uint32(490).fork(); writeUncache(w, m.uncache); w.ldelim(); }
  if (m.rules != null) { w.uint32(498).fork(); writeReadRules(w, m.rules); w.ldelim(); }
  if (m.share != null) { w.uint32(562).fork(); writeShare(w, m.share); w.ldelim(); }
  if (m.checkPieces != null) { w.uint32(602).fork(); writeCheckPieces(w, m.checkPieces); w.ldelim(); }
}
function readPrepare(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", ballot: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writePrepare(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  { w.uint32(18).fork(); writeBallot(w, m.ballot); w.ldelim(); }
}
function readAccept(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", ballot: null, head: NO_BYTES, content: NO_BYTES, random: "", inline: false, base: null, forgotten: 0, next: 0, combined: [], useReserve: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      case 26: m.head = r.bytes(); break;
      case 34: m.content = r.bytes(); break;
      case 42: m.random = r.string(); break;
      case 48: m.inline = r.bool(); break;
      case 58: m.base = m.base == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.base, readBallot); break;
      case 64: m.forgotten = r.uint64(); break;
      case 72: m.next = r.uint64(); break;
      case 82: m.combined.push(r.bytes()); break;
      case 88: m.useReserve = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writeAccept(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  { w.uint32(18).fork(); writeBallot(w, m.ballot); w.ldelim(); }
  if (m.head != null) w.uint32(26).bytes(m.head);
  if (m.content != null) w.uint32(34).bytes(m.content);
  if (m.random != null) w.uint32(42).string(m.random);
  if (m.inline != null) w.uint32(48).bool(m.inline);
  if (m.base != null) { w.uint32(58).fork(); writeBallot(w, m.base); w.ldelim(); }
  if (m.forgotten != null) w.uint32(64).uint64(m.forgotten);
  if (m.next != null) w.uint32(72).uint64(m.next);
  if (m.combined != null) for (const value of m.combined) w.uint32(82).bytes(value);
  if (m.useReserve != null) w.uint32(88).bool(m.useReserve);
}
function readRead(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", want: 0, version: 0, age: false, cacheGroup: "", archived: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.want = r.enum("Want", [0,1,2,3]); break;
      case 24: m.version = r.uint64(); break;
      case 32: m.age = r.bool(); break;
      case 42: m.cacheGroup = r.string(); break;
      case 50: case 48: r.uint64s(tag, m.archived); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRead(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.want != null) w.uint32(16).int32(m.want);
  if (m.version != null) w.uint32(24).uint64(m.version);
  if (m.age != null) w.uint32(32).bool(m.age);
  if (m.cacheGroup != null) w.uint32(42).string(m.cacheGroup);
  if (m.archived?.length > 0) { w.uint32(50).fork(); for (const value of m.archived) w.uint64(value); w.ldelim(); }
}
function readUncache(r: StrictReader, outer: number): Message {
  const m: Message = { cacheGroup: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.cacheGroup = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeUncache(w: DirectWriter, m: Message): void {
  if (m.cacheGroup != null) w.uint32(10).string(m.cacheGroup);
}
function readUncached(r: StrictReader, outer: number): Message {
  const m: Message = { exclusive: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.exclusive = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeUncached(w: DirectWriter, m: Message): void {
  if (m.exclusive != null) w.uint32(8).bool(m.exclusive);
}
function readReadRules(r: StrictReader, outer: number): Message {
  const m: Message = { directory: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.directory = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReadRules(w: DirectWriter, m: Message): void {
  if (m.directory != null) w.uint32(10).string(m.directory);
}
function readBucketRules(r: StrictReader, outer: number): Message {
  const m: Message = { settings: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.settings = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeBucketRules(w: DirectWriter, m: Message): void {
  if (m.settings != null) w.uint32(10).bytes(m.settings);
}
function readFetch(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", random: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.random = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFetch(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.random != null) w.uint32(18).string(m.random);
}
function readCheckPieces(r: StrictReader, outer: number): Message {
  const m: Message = { pieces: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.pieces.push(readWantedPiece(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeCheckPieces(w: DirectWriter, m: Message): void {
  if (m.pieces != null) for (const value of m.pieces) { w.uint32(10).fork(); writeWantedPiece(w, value); w.ldelim(); }
}
function readWantedPiece(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", configuration: 0, ballot: null, random: "", sizeBytes: 0, checksum: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.configuration = r.uint32(); break;
      case 26: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      case 34: m.random = r.string(); break;
      case 40: m.sizeBytes = r.uint64(); break;
      case 50: m.checksum = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writeWantedPiece(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.configuration != null) w.uint32(16).uint32(m.configuration);
  { w.uint32(26).fork(); writeBallot(w, m.ballot); w.ldelim(); }
  if (m.random != null) w.uint32(34).string(m.random);
  if (m.sizeBytes != null) w.uint32(40).uint64(m.sizeBytes);
  if (m.checksum != null) w.uint32(50).string(m.checksum);
}
function readCheckedPieces(r: StrictReader, outer: number): Message {
  const m: Message = { missing: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint32s(tag, m.missing); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeCheckedPieces(w: DirectWriter, m: Message): void {
  if (m.missing?.length > 0) { w.uint32(10).fork(); for (const value of m.missing) w.uint32(value); w.ldelim(); }
}
function readPrecondition(r: StrictReader, outer: number): Message {
  const m: Message = { absent: false, version: 0, random: "", attributes: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.absent = r.bool(); break;
      case 16: m.version = r.uint64(); break;
      case 26: m.random = r.string(); break;
      case 34: m.attributes = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writePrecondition(w: DirectWriter, m: Message): void {
  if (m.absent != null) w.uint32(8).bool(m.absent);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.random != null) w.uint32(26).string(m.random);
  if (m.attributes != null) w.uint32(34).string(m.attributes);
}
function readMutate(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", operation: null, attempt: 0, budgetMs: 0, ack: 0, precondition: null, fence: [], originalAtMs: 0, leftOut: null, nameNodes: false };
  let change = 0;
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.operation = m.operation == null && !r.merges ? readOperationId(r, r.enter()) : r.merged(tag, m.operation, readOperationId); break;
      case 24: m.attempt = r.uint32(); break;
      case 32: m.budgetMs = r.uint32(); break;
      case 40: m.ack = r.uint32(); break;
      case 50: m.precondition = m.precondition == null && !r.merges ? readPrecondition(r, r.enter()) : r.merged(tag, m.precondition, readPrecondition); break;
      case 58: if (m.put === undefined) change += 1; m.put = m.put == null && !r.merges ? readPut(r, r.enter()) : r.merged(tag, m.put, readPut); break;
      case 66: if (m.remove === undefined) change += 1; m.remove = m.remove == null && !r.merges ? readRemove(r, r.enter()) : r.merged(tag, m.remove, readRemove); break;
      case 74: if (m.restore === undefined) change += 1; m.restore = m.restore == null && !r.merges ? readRestore(r, r.enter()) : r.merged(tag, m.restore, readRestore); break;
      case 82: if (m.copy === undefined) change += 1; m.copy = m.copy == null && !r.merges ? readCopy(r, r.enter()) : r.merged(tag, m.copy, readCopy); break;
      case 90: if (m.amend === undefined) change += 1; m.amend = m.amend == null && !r.merges ? readAmend(r, r.enter()) : r.merged(tag, m.amend, readAmend); break;
      case 98: if (m.discard === undefined) change += 1; m.discard = m.discard == null && !r.merges ? readDiscard(r, r.enter()) : r.merged(tag, m.discard, readDiscard); break;
      case 106: if (m.attributes === undefined) change += 1; m.attributes = m.attributes == null && !r.merges ? readSetAttributes(r, r.enter()) : r.merged(tag, m.attributes, readSetAttributes); break;
      case 114: if (m.claim === undefined) change += 1; m.claim = m.claim == null && !r.merges ? readSetClaim(r, r.enter()) : r.merged(tag, m.claim, readSetClaim); break;
      case 122: if (m.lease === undefined) change += 1; m.lease = m.lease == null && !r.merges ? readSetLease(r, r.enter()) : r.merged(tag, m.lease, readSetLease); break;
      case 130: m.fence.push(r.string()); break;
      case 136: m.originalAtMs = r.int64(); break;
      case 146: m.leftOut = m.leftOut == null && !r.merges ? readSetLeftOut(r, r.enter()) : r.merged(tag, m.leftOut, readSetLeftOut); break;
      case 192: m.nameNodes = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (change > 1) throw new RangeError("more than one 'change'");
  if (m.operation === null) throw new MayBeInPieces("missing required 'operation'");
  return m;
}
function writeMutate(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  { w.uint32(18).fork(); writeOperationId(w, m.operation); w.ldelim(); }
  if (m.attempt != null) w.uint32(24).uint32(m.attempt);
  if (m.budgetMs != null) w.uint32(32).uint32(m.budgetMs);
  if (m.ack != null) w.uint32(40).uint32(m.ack);
  if (m.precondition != null) { w.uint32(50).fork(); writePrecondition(w, m.precondition); w.ldelim(); }
  if (m.put != null) { w.uint32(58).fork(); writePut(w, m.put); w.ldelim(); }
  if (m.remove != null) { w.uint32(66).fork(); writeRemove(w, m.remove); w.ldelim(); }
  if (m.restore != null) { w.uint32(74).fork(); writeRestore(w, m.restore); w.ldelim(); }
  if (m.copy != null) { w.uint32(82).fork(); writeCopy(w, m.copy); w.ldelim(); }
  if (m.amend != null) { w.uint32(90).fork(); writeAmend(w, m.amend); w.ldelim(); }
  if (m.discard != null) { w.uint32(98).fork(); writeDiscard(w, m.discard); w.ldelim(); }
  if (m.attributes != null) { w.uint32(106).fork(); writeSetAttributes(w, m.attributes); w.ldelim(); }
  if (m.claim != null) { w.uint32(114).fork(); writeSetClaim(w, m.claim); w.ldelim(); }
  if (m.lease != null) { w.uint32(122).fork(); writeSetLease(w, m.lease); w.ldelim(); }
  if (m.fence != null) for (const value of m.fence) w.uint32(130).string(value);
  if (m.originalAtMs != null) w.uint32(136).int64(m.originalAtMs);
  if (m.leftOut != null) { w.uint32(146).fork(); writeSetLeftOut(w, m.leftOut); w.ldelim(); }
  if (m.nameNodes != null) w.uint32(192).bool(m.nameNodes);
}
function readSetLeftOut(r: StrictReader, outer: number): Message {
  const m: Message = { expected: "", next: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.expected = r.string(); break;
      case 18: m.next = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetLeftOut(w: DirectWriter, m: Message): void {
  if (m.expected != null) w.uint32(10).string(m.expected);
  if (m.next != null) w.uint32(18).string(m.next);
}
function readPut(r: StrictReader, outer: number): Message {
  const m: Message = { version: null, content: NO_BYTES, upload: "", replaces: false, unclosed: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.version = m.version == null && !r.merges ? readVersion(r, r.enter()) : r.merged(tag, m.version, readVersion); break;
      case 18: m.content = r.bytes(); break;
      case 26: m.upload = r.string(); break;
      case 32: m.replaces = r.bool(); break;
      case 40: m.unclosed = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.version === null) throw new MayBeInPieces("missing required 'version'");
  return m;
}
function writePut(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeVersion(w, m.version); w.ldelim(); }
  if (m.content != null) w.uint32(18).bytes(m.content);
  if (m.upload != null) w.uint32(26).string(m.upload);
  if (m.replaces != null) w.uint32(32).bool(m.replaces);
  if (m.unclosed != null) w.uint32(40).bool(m.unclosed);
}
function readRemove(r: StrictReader, outer: number): Message {
  const m: Message = { writtenAtMs: 0, by: "", always: false, noTrash: false, moved: null, imported: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.writtenAtMs = r.int64(); break;
      case 18: m.by = r.string(); break;
      case 24: m.always = r.bool(); break;
      case 32: m.noTrash = r.bool(); break;
      case 42: m.moved = m.moved == null && !r.merges ? readMoved(r, r.enter()) : r.merged(tag, m.moved, readMoved); break;
      case 48: m.imported = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRemove(w: DirectWriter, m: Message): void {
  if (m.writtenAtMs != null) w.uint32(8).int64(m.writtenAtMs);
  if (m.by != null) w.uint32(18).string(m.by);
  if (m.always != null) w.uint32(24).bool(m.always);
  if (m.noTrash != null) w.uint32(32).bool(m.noTrash);
  if (m.moved != null) { w.uint32(42).fork(); writeMoved(w, m.moved); w.ldelim(); }
  if (m.imported != null) w.uint32(48).bool(m.imported);
}
function readMoved(r: StrictReader, outer: number): Message {
  const m: Message = { copy: null, claim: "", to: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.copy = m.copy == null && !r.merges ? readVersion(r, r.enter()) : r.merged(tag, m.copy, readVersion); break;
      case 18: m.claim = r.string(); break;
      case 26: m.to = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.copy === null) throw new MayBeInPieces("missing required 'copy'");
  return m;
}
function writeMoved(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeVersion(w, m.copy); w.ldelim(); }
  if (m.claim != null) w.uint32(18).string(m.claim);
  if (m.to != null) w.uint32(26).string(m.to);
}
function readRestore(r: StrictReader, outer: number): Message {
  const m: Message = { version: 0, writtenAtMs: 0, by: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.version = r.uint64(); break;
      case 16: m.writtenAtMs = r.int64(); break;
      case 26: m.by = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRestore(w: DirectWriter, m: Message): void {
  if (m.version != null) w.uint32(8).uint64(m.version);
  if (m.writtenAtMs != null) w.uint32(16).int64(m.writtenAtMs);
  if (m.by != null) w.uint32(26).string(m.by);
}
function readCopy(r: StrictReader, outer: number): Message {
  const m: Message = { from: "", version: 0, random: "", writtenAtMs: 0, by: "", facts: null, move: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.from = r.string(); break;
      case 16: m.version = r.uint64(); break;
      case 26: m.random = r.string(); break;
      case 32: m.writtenAtMs = r.int64(); break;
      case 42: m.by = r.string(); break;
      case 50: m.facts = m.facts == null && !r.merges ? readVersion(r, r.enter()) : r.merged(tag, m.facts, readVersion); break;
      case 58: m.move = m.move == null && !r.merges ? readMoveStep(r, r.enter()) : r.merged(tag, m.move, readMoveStep); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeCopy(w: DirectWriter, m: Message): void {
  if (m.from != null) w.uint32(10).string(m.from);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.random != null) w.uint32(26).string(m.random);
  if (m.writtenAtMs != null) w.uint32(32).int64(m.writtenAtMs);
  if (m.by != null) w.uint32(42).string(m.by);
  if (m.facts != null) { w.uint32(50).fork(); writeVersion(w, m.facts); w.ldelim(); }
  if (m.move != null) { w.uint32(58).fork(); writeMoveStep(w, m.move); w.ldelim(); }
}
function readMoveStep(r: StrictReader, outer: number): Message {
  const m: Message = { claim: "", arriving: null, leases: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.claim = r.string(); break;
      case 18: m.arriving = m.arriving == null && !r.merges ? readClaim(r, r.enter()) : r.merged(tag, m.arriving, readClaim); break;
      case 26: m.leases.push(readLease(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeMoveStep(w: DirectWriter, m: Message): void {
  if (m.claim != null) w.uint32(10).string(m.claim);
  if (m.arriving != null) { w.uint32(18).fork(); writeClaim(w, m.arriving); w.ldelim(); }
  if (m.leases != null) for (const value of m.leases) { w.uint32(26).fork(); writeLease(w, value); w.ldelim(); }
}
function readAmend(r: StrictReader, outer: number): Message {
  const m: Message = { version: 0, random: "", headers: {}, bypass: false, attributes: null, closed: false, by: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.version = r.uint64(); break;
      case 18: m.random = r.string(); break;
      case 26: r.entry(m.headers); break;
      case 32: m.bypass = r.bool(); break;
      case 42: m.attributes = m.attributes == null && !r.merges ? readAttributes(r, r.enter()) : r.merged(tag, m.attributes, readAttributes); break;
      case 48: m.closed = r.bool(); break;
      case 58: m.by = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAmend(w: DirectWriter, m: Message): void {
  if (m.version != null) w.uint32(8).uint64(m.version);
  if (m.random != null) w.uint32(18).string(m.random);
  if (m.headers != null) for (const key in m.headers) w.uint32(26).fork().uint32(10).string(key).uint32(18).string(m.headers[key]).ldelim();
  if (m.bypass != null) w.uint32(32).bool(m.bypass);
  if (m.attributes != null) { w.uint32(42).fork(); writeAttributes(w, m.attributes); w.ldelim(); }
  if (m.closed != null) w.uint32(48).bool(m.closed);
  if (m.by != null) w.uint32(58).string(m.by);
}
function readAttributes(r: StrictReader, outer: number): Message {
  const m: Message = { modifiedAtMs: 0, modifiedNs: 0, mode: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.modifiedAtMs = r.int64(); break;
      case 16: m.modifiedNs = r.uint32(); break;
      case 24: m.mode = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAttributes(w: DirectWriter, m: Message): void {
  if (m.modifiedAtMs != null) w.uint32(8).int64(m.modifiedAtMs);
  if (m.modifiedNs != null) w.uint32(16).uint32(m.modifiedNs);
  if (m.mode != null) w.uint32(24).uint32(m.mode);
}
function readSetAttributes(r: StrictReader, outer: number): Message {
  const m: Message = { mode: null, modified: null, owner: null, metadata: {}, removed: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.mode = m.mode == null && !r.merges ? readMode(r, r.enter()) : r.merged(tag, m.mode, readMode); break;
      case 18: m.modified = m.modified == null && !r.merges ? readModified(r, r.enter()) : r.merged(tag, m.modified, readModified); break;
      case 26: m.owner = m.owner == null && !r.merges ? readOwner(r, r.enter()) : r.merged(tag, m.owner, readOwner); break;
      case 34: r.entry(m.metadata); break;
      case 42: m.removed.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetAttributes(w: DirectWriter, m: Message): void {
  if (m.mode != null) { w.uint32(10).fork(); writeMode(w, m.mode); w.ldelim(); }
  if (m.modified != null) { w.uint32(18).fork(); writeModified(w, m.modified); w.ldelim(); }
  if (m.owner != null) { w.uint32(26).fork(); writeOwner(w, m.owner); w.ldelim(); }
  if (m.metadata != null) for (const key in m.metadata) w.uint32(34).fork().uint32(10).string(key).uint32(18).string(m.metadata[key]).ldelim();
  if (m.removed != null) for (const value of m.removed) w.uint32(42).string(value);
}
function readMode(r: StrictReader, outer: number): Message {
  const m: Message = { bits: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.bits = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeMode(w: DirectWriter, m: Message): void {
  if (m.bits != null) w.uint32(8).uint32(m.bits);
}
function readModified(r: StrictReader, outer: number): Message {
  const m: Message = { ms: 0, ns: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.ms = r.int64(); break;
      case 16: m.ns = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeModified(w: DirectWriter, m: Message): void {
  if (m.ms != null) w.uint32(8).int64(m.ms);
  if (m.ns != null) w.uint32(16).uint32(m.ns);
}
function readSetClaim(r: StrictReader, outer: number): Message {
  const m: Message = { expected: "", claim: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.expected = r.string(); break;
      case 18: m.claim = m.claim == null && !r.merges ? readClaim(r, r.enter()) : r.merged(tag, m.claim, readClaim); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetClaim(w: DirectWriter, m: Message): void {
  if (m.expected != null) w.uint32(10).string(m.expected);
  if (m.claim != null) { w.uint32(18).fork(); writeClaim(w, m.claim); w.ldelim(); }
}
function readSetLease(r: StrictReader, outer: number): Message {
  const m: Message = { lease: null, release: false, evicted: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.lease = m.lease == null && !r.merges ? readLease(r, r.enter()) : r.merged(tag, m.lease, readLease); break;
      case 16: m.release = r.bool(); break;
      case 26: m.evicted.push(readEvicted(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.lease === null) throw new MayBeInPieces("missing required 'lease'");
  return m;
}
function writeSetLease(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeLease(w, m.lease); w.ldelim(); }
  if (m.release != null) w.uint32(16).bool(m.release);
  if (m.evicted != null) for (const value of m.evicted) { w.uint32(26).fork(); writeEvicted(w, value); w.ldelim(); }
}
function readEvicted(r: StrictReader, outer: number): Message {
  const m: Message = { id: "", serial: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.id = r.string(); break;
      case 16: m.serial = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeEvicted(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(10).string(m.id);
  if (m.serial != null) w.uint32(16).uint64(m.serial);
}
function readDiscard(r: StrictReader, outer: number): Message {
  const m: Message = { version: 0, random: "", bypass: false, by: "", sparesWindow: false, takesBack: false, editor: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.version = r.uint64(); break;
      case 18: m.random = r.string(); break;
      case 24: m.bypass = r.bool(); break;
      case 34: m.by = r.string(); break;
      case 40: m.sparesWindow = r.bool(); break;
      case 48: m.takesBack = r.bool(); break;
      case 58: m.editor = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeDiscard(w: DirectWriter, m: Message): void {
  if (m.version != null) w.uint32(8).uint64(m.version);
  if (m.random != null) w.uint32(18).string(m.random);
  if (m.bypass != null) w.uint32(24).bool(m.bypass);
  if (m.by != null) w.uint32(34).string(m.by);
  if (m.sparesWindow != null) w.uint32(40).bool(m.sparesWindow);
  if (m.takesBack != null) w.uint32(48).bool(m.takesBack);
  if (m.editor != null) w.uint32(58).string(m.editor);
}
function readSettle(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", budgetMs: 0, anew: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.budgetMs = r.uint32(); break;
      case 24: m.anew = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSettle(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.budgetMs != null) w.uint32(16).uint32(m.budgetMs);
  if (m.anew != null) w.uint32(24).bool(m.anew);
}
function readConfirm(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", upload: "", indexes: [], configurations: [], from: "", stripes: false, files: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.upload = r.string(); break;
      case 26: case 24: r.uint32s(tag, m.indexes); break;
      case 34: case 32: r.uint32s(tag, m.configurations); break;
      case 42: m.from = r.string(); break;
      case 48: m.stripes = r.bool(); break;
      case 56: m.files = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfirm(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.upload != null) w.uint32(18).string(m.upload);
  if (m.indexes?.length > 0) { w.uint32(26).fork(); for (const value of m.indexes) w.uint32(value); w.ldelim(); }
  if (m.configurations?.length > 0) { w.uint32(34).fork(); for (const value of m.configurations) w.uint32(value); w.ldelim(); }
  if (m.from != null) w.uint32(42).string(m.from);
  if (m.stripes != null) w.uint32(48).bool(m.stripes);
  if (m.files != null) w.uint32(56).bool(m.files);
}
function readShare(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", from: "", extents: [], sizeBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.from = r.string(); break;
      case 26: m.extents.push(readExtent(r, r.enter())); break;
      case 32: m.sizeBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeShare(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.from != null) w.uint32(18).string(m.from);
  if (m.extents != null) for (const value of m.extents) { w.uint32(26).fork(); writeExtent(w, value); w.ldelim(); }
  if (m.sizeBytes != null) w.uint32(32).uint64(m.sizeBytes);
}
function readChanges(r: StrictReader, outer: number): Message {
  const m: Message = { after: 0, limit: 0, waitMs: 0, heads: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.after = r.uint64(); break;
      case 16: m.limit = r.uint32(); break;
      case 24: m.waitMs = r.uint32(); break;
      case 32: m.heads = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeChanges(w: DirectWriter, m: Message): void {
  if (m.after != null) w.uint32(8).uint64(m.after);
  if (m.limit != null) w.uint32(16).uint32(m.limit);
  if (m.waitMs != null) w.uint32(24).uint32(m.waitMs);
  if (m.heads != null) w.uint32(32).bool(m.heads);
}
function readSequence(r: StrictReader, outer: number): Message {
  const m: Message = { about: 0, clock: false, wakes: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.about = r.uint32(); break;
      case 16: m.clock = r.bool(); break;
      case 24: m.wakes = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSequence(w: DirectWriter, m: Message): void {
  if (m.about != null) w.uint32(8).uint32(m.about);
  if (m.clock != null) w.uint32(16).bool(m.clock);
  if (m.wakes != null) w.uint32(24).bool(m.wakes);
}
function readSuspect(r: StrictReader, outer: number): Message {
  const m: Message = { path: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSuspect(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
}
function readScan(r: StrictReader, outer: number): Message {
  const m: Message = { of: [], chunks: false, after: "", limit: 0, naming: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.of.push(readMoving(r, r.enter())); break;
      case 16: m.chunks = r.bool(); break;
      case 26: m.after = r.string(); break;
      case 32: m.limit = r.uint32(); break;
      case 42: m.naming.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeScan(w: DirectWriter, m: Message): void {
  if (m.of != null) for (const value of m.of) { w.uint32(10).fork(); writeMoving(w, value); w.ldelim(); }
  if (m.chunks != null) w.uint32(16).bool(m.chunks);
  if (m.after != null) w.uint32(26).string(m.after);
  if (m.limit != null) w.uint32(32).uint32(m.limit);
  if (m.naming != null) for (const value of m.naming) w.uint32(42).string(value);
}
function readComplete(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", ballot: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writeComplete(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  { w.uint32(18).fork(); writeBallot(w, m.ballot); w.ldelim(); }
}
function readTake(r: StrictReader, outer: number): Message {
  const m: Message = { of: null, chunks: [], verify: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.of = m.of == null && !r.merges ? readMoving(r, r.enter()) : r.merged(tag, m.of, readMoving); break;
      case 18: m.chunks.push(readChunkAt(r, r.enter())); break;
      case 24: m.verify = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.of === null) throw new MayBeInPieces("missing required 'of'");
  return m;
}
function writeTake(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeMoving(w, m.of); w.ldelim(); }
  if (m.chunks != null) for (const value of m.chunks) { w.uint32(18).fork(); writeChunkAt(w, value); w.ldelim(); }
  if (m.verify != null) w.uint32(24).bool(m.verify);
}
function readMapAsk(r: StrictReader, outer: number): Message {
  const m: Message = { generation: 0, version: 0, map: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.generation = r.uint32(); break;
      case 16: m.version = r.uint64(); break;
      case 26: m.map = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeMapAsk(w: DirectWriter, m: Message): void {
  if (m.generation != null) w.uint32(8).uint32(m.generation);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.map != null) w.uint32(26).bytes(m.map);
}
function readRescan(r: StrictReader, outer: number): Message {
  const m: Message = { of: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.of.push(readMoving(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRescan(w: DirectWriter, m: Message): void {
  if (m.of != null) for (const value of m.of) { w.uint32(10).fork(); writeMoving(w, value); w.ldelim(); }
}
function readRemember(r: StrictReader, outer: number): Message {
  const m: Message = { of: null, forgotten: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.of = m.of == null && !r.merges ? readMoving(r, r.enter()) : r.merged(tag, m.of, readMoving); break;
      case 16: m.forgotten = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.of === null) throw new MayBeInPieces("missing required 'of'");
  return m;
}
function writeRemember(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeMoving(w, m.of); w.ldelim(); }
  if (m.forgotten != null) w.uint32(16).uint64(m.forgotten);
}
function readErase(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", ballot: null, forgotten: 0, remove: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      case 24: m.forgotten = r.uint64(); break;
      case 32: m.remove = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writeErase(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  { w.uint32(18).fork(); writeBallot(w, m.ballot); w.ldelim(); }
  if (m.forgotten != null) w.uint32(24).uint64(m.forgotten);
  if (m.remove != null) w.uint32(32).bool(m.remove);
}
function readRelease(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", uploads: [], afterMs: 0, running: [], suspects: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.uploads.push(r.string()); break;
      case 24: m.afterMs = r.uint32(); break;
      case 34: m.running.push(r.string()); break;
      case 42: m.suspects.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRelease(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.uploads != null) for (const value of m.uploads) w.uint32(18).string(value);
  if (m.afterMs != null) w.uint32(24).uint32(m.afterMs);
  if (m.running != null) for (const value of m.running) w.uint32(34).string(value);
  if (m.suspects != null) for (const value of m.suspects) w.uint32(42).string(value);
}
function readReclaim(r: StrictReader, outer: number): Message {
  const m: Message = { droppedAt: 0, purge: null, readsOf: null, ownersOf: [], replacedAfter: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.droppedAt = r.uint32(); break;
      case 18: m.purge = m.purge == null && !r.merges ? readOldVersion(r, r.enter()) : r.merged(tag, m.purge, readOldVersion); break;
      case 26: m.readsOf = m.readsOf == null && !r.merges ? readOldVersion(r, r.enter()) : r.merged(tag, m.readsOf, readOldVersion); break;
      case 34: m.ownersOf.push(r.string()); break;
      case 42: m.replacedAfter = m.replacedAfter == null && !r.merges ? readReplaced(r, r.enter()) : r.merged(tag, m.replacedAfter, readReplaced); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReclaim(w: DirectWriter, m: Message): void {
  if (m.droppedAt != null) w.uint32(8).uint32(m.droppedAt);
  if (m.purge != null) { w.uint32(18).fork(); writeOldVersion(w, m.purge); w.ldelim(); }
  if (m.readsOf != null) { w.uint32(26).fork(); writeOldVersion(w, m.readsOf); w.ldelim(); }
  if (m.ownersOf != null) for (const value of m.ownersOf) w.uint32(34).string(value);
  if (m.replacedAfter != null) { w.uint32(42).fork(); writeReplaced(w, m.replacedAfter); w.ldelim(); }
}
function readReplaced(r: StrictReader, outer: number): Message {
  const m: Message = { atMs: 0, path: "", headBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.atMs = r.int64(); break;
      case 18: m.path = r.string(); break;
      case 24: m.headBytes = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReplaced(w: DirectWriter, m: Message): void {
  if (m.atMs != null) w.uint32(8).int64(m.atMs);
  if (m.path != null) w.uint32(18).string(m.path);
  if (m.headBytes != null) w.uint32(24).uint32(m.headBytes);
}
function readReplacedPage(r: StrictReader, outer: number): Message {
  const m: Message = { entries: [], hasMore: false, isStale: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.entries.push(readReplaced(r, r.enter())); break;
      case 16: m.hasMore = r.bool(); break;
      case 24: m.isStale = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReplacedPage(w: DirectWriter, m: Message): void {
  if (m.entries != null) for (const value of m.entries) { w.uint32(10).fork(); writeReplaced(w, value); w.ldelim(); }
  if (m.hasMore != null) w.uint32(16).bool(m.hasMore);
  if (m.isStale != null) w.uint32(24).bool(m.isStale);
}
function readOldVersion(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", version: 0, random: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.version = r.uint64(); break;
      case 26: m.random = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeOldVersion(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.random != null) w.uint32(26).string(m.random);
}
function readReclaimed(r: StrictReader, outer: number): Message {
  const m: Message = { count: 0, afterMs: 0, readAtMs: 0, owners: [], unreadAfterMs: 0, replaced: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.count = r.uint32(); break;
      case 16: m.afterMs = r.uint32(); break;
      case 24: m.readAtMs = r.int64(); break;
      case 34: m.owners.push(readChunkAt(r, r.enter())); break;
      case 40: m.unreadAfterMs = r.int64(); break;
      case 50: m.replaced = m.replaced == null && !r.merges ? readReplacedPage(r, r.enter()) : r.merged(tag, m.replaced, readReplacedPage); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReclaimed(w: DirectWriter, m: Message): void {
  if (m.count != null) w.uint32(8).uint32(m.count);
  if (m.afterMs != null) w.uint32(16).uint32(m.afterMs);
  if (m.readAtMs != null) w.uint32(24).int64(m.readAtMs);
  if (m.owners != null) for (const value of m.owners) { w.uint32(34).fork(); writeChunkAt(w, value); w.ldelim(); }
  if (m.unreadAfterMs != null) w.uint32(40).int64(m.unreadAfterMs);
  if (m.replaced != null) { w.uint32(50).fork(); writeReplacedPage(w, m.replaced); w.ldelim(); }
}
function readMoving(r: StrictReader, outer: number): Message {
  const m: Message = { partition: 0, number: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.partition = r.uint32(); break;
      case 16: m.number = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeMoving(w: DirectWriter, m: Message): void {
  if (m.partition != null) w.uint32(8).uint32(m.partition);
  if (m.number != null) w.uint32(16).uint32(m.number);
}
function readChunkAt(r: StrictReader, outer: number): Message {
  const m: Message = { chunk: "", owner: "", checksum: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.chunk = r.string(); break;
      case 18: m.owner = r.string(); break;
      case 26: m.checksum = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeChunkAt(w: DirectWriter, m: Message): void {
  if (m.chunk != null) w.uint32(10).string(m.chunk);
  if (m.owner != null) w.uint32(18).string(m.owner);
  if (m.checksum != null) w.uint32(26).string(m.checksum);
}
function readStripe(r: StrictReader, outer: number): Message {
  const m: Message = { k: 0, m: 0, sizeBytes: 0, checksum: "", digest: "", checksums: [], holders: [], unchecked: false, chunkDigest: "", parityChecked: false, sectionBytes: 0, sectionChecksums: NO_BYTES, trusted: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.k = r.uint32(); break;
      case 16: m.m = r.uint32(); break;
      case 24: m.sizeBytes = r.uint32(); break;
      case 34: m.checksum = r.string(); break;
      case 42: m.digest = r.string(); break;
      case 50: m.checksums.push(r.string()); break;
      case 58: case 56: r.uint32s(tag, m.holders); break;
      case 64: m.unchecked = r.bool(); break;
      case 74: m.chunkDigest = r.string(); break;
      case 80: m.parityChecked = r.bool(); break;
      case 88: m.sectionBytes = r.uint32(); break;
      case 98: m.sectionChecksums = r.bytes(); break;
      case 104: m.trusted = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeStripe(w: DirectWriter, m: Message): void {
  if (m.k != null) w.uint32(8).uint32(m.k);
  if (m.m != null) w.uint32(16).uint32(m.m);
  if (m.sizeBytes != null) w.uint32(24).uint32(m.sizeBytes);
  if (m.checksum != null) w.uint32(34).string(m.checksum);
  if (m.digest != null) w.uint32(42).string(m.digest);
  if (m.checksums != null) for (const value of m.checksums) w.uint32(50).string(value);
  if (m.holders?.length > 0) { w.uint32(58).fork(); for (const value of m.holders) w.uint32(value); w.ldelim(); }
  if (m.unchecked != null) w.uint32(64).bool(m.unchecked);
  if (m.chunkDigest != null) w.uint32(74).string(m.chunkDigest);
  if (m.parityChecked != null) w.uint32(80).bool(m.parityChecked);
  if (m.sectionBytes != null) w.uint32(88).uint32(m.sectionBytes);
  if (m.sectionChecksums != null) w.uint32(98).bytes(m.sectionChecksums);
  if (m.trusted != null) w.uint32(104).bool(m.trusted);
}
function readInspect(r: StrictReader, outer: number): Message {
  const m: Message = { chunk: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.chunk = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeInspect(w: DirectWriter, m: Message): void {
  if (m.chunk != null) w.uint32(10).string(m.chunk);
}
function readInspected(r: StrictReader, outer: number): Message {
  const m: Message = { held: false, stripe: null, knownDigest: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.held = r.bool(); break;
      case 18: m.stripe = m.stripe == null && !r.merges ? readStripe(r, r.enter()) : r.merged(tag, m.stripe, readStripe); break;
      case 26: m.knownDigest = m.knownDigest == null && !r.merges ? readKnownDigest(r, r.enter()) : r.merged(tag, m.knownDigest, readKnownDigest); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeInspected(w: DirectWriter, m: Message): void {
  if (m.held != null) w.uint32(8).bool(m.held);
  if (m.stripe != null) { w.uint32(18).fork(); writeStripe(w, m.stripe); w.ldelim(); }
  if (m.knownDigest != null) { w.uint32(26).fork(); writeKnownDigest(w, m.knownDigest); w.ldelim(); }
}
function readKnownDigest(r: StrictReader, outer: number): Message {
  const m: Message = { digest: "", key: "", fingerprint: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.digest = r.string(); break;
      case 18: m.key = r.string(); break;
      case 26: m.fingerprint = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeKnownDigest(w: DirectWriter, m: Message): void {
  if (m.digest != null) w.uint32(10).string(m.digest);
  if (m.key != null) w.uint32(18).string(m.key);
  if (m.fingerprint != null) w.uint32(26).string(m.fingerprint);
}
function readRecordStripe(r: StrictReader, outer: number): Message {
  const m: Message = { chunk: "", path: "", stripe: null, ticket: "", isVerified: false, vouchers: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.chunk = r.string(); break;
      case 18: m.path = r.string(); break;
      case 26: m.stripe = m.stripe == null && !r.merges ? readStripe(r, r.enter()) : r.merged(tag, m.stripe, readStripe); break;
      case 34: m.ticket = r.string(); break;
      case 48: m.isVerified = r.bool(); break;
      case 58: m.vouchers.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.stripe === null) throw new MayBeInPieces("missing required 'stripe'");
  return m;
}
function writeRecordStripe(w: DirectWriter, m: Message): void {
  if (m.chunk != null) w.uint32(10).string(m.chunk);
  if (m.path != null) w.uint32(18).string(m.path);
  { w.uint32(26).fork(); writeStripe(w, m.stripe); w.ldelim(); }
  if (m.ticket != null) w.uint32(34).string(m.ticket);
  if (m.isVerified != null) w.uint32(48).bool(m.isVerified);
  if (m.vouchers != null) for (const value of m.vouchers) w.uint32(58).string(value);
}
function readAskParityKey(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAskParityKey(_w: DirectWriter, _m: Message): void {}
function readParityKey(r: StrictReader, outer: number): Message {
  const m: Message = { key: "", collections: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.key = r.string(); break;
      case 16: m.collections = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeParityKey(w: DirectWriter, m: Message): void {
  if (m.key != null) w.uint32(10).string(m.key);
  if (m.collections != null) w.uint32(16).uint64(m.collections);
}
function readVouchParity(r: StrictReader, outer: number): Message {
  const m: Message = { shard: "", key: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.shard = r.string(); break;
      case 18: m.key = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeVouchParity(w: DirectWriter, m: Message): void {
  if (m.shard != null) w.uint32(10).string(m.shard);
  if (m.key != null) w.uint32(18).string(m.key);
}
function readVouchedParity(r: StrictReader, outer: number): Message {
  const m: Message = { fingerprint: "", sizeBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.fingerprint = r.string(); break;
      case 16: m.sizeBytes = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeVouchedParity(w: DirectWriter, m: Message): void {
  if (m.fingerprint != null) w.uint32(10).string(m.fingerprint);
  if (m.sizeBytes != null) w.uint32(16).uint32(m.sizeBytes);
}
function readRecordedStripe(r: StrictReader, outer: number): Message {
  const m: Message = { index: 0, stripe: null, hasCopy: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.index = r.uint32(); break;
      case 18: m.stripe = m.stripe == null && !r.merges ? readStripe(r, r.enter()) : r.merged(tag, m.stripe, readStripe); break;
      case 24: m.hasCopy = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.stripe === null) throw new MayBeInPieces("missing required 'stripe'");
  return m;
}
function writeRecordedStripe(w: DirectWriter, m: Message): void {
  if (m.index != null) w.uint32(8).uint32(m.index);
  { w.uint32(18).fork(); writeStripe(w, m.stripe); w.ldelim(); }
  if (m.hasCopy != null) w.uint32(24).bool(m.hasCopy);
}
function readVouch(r: StrictReader, outer: number): Message {
  const m: Message = { shards: [], verify: false, repairBytes: 0, encoding: false, sparesTrash: false, fingerprintKey: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.shards.push(r.string()); break;
      case 16: m.verify = r.bool(); break;
      case 24: m.repairBytes = r.uint32(); break;
      case 32: m.encoding = r.bool(); break;
      case 80: m.sparesTrash = r.bool(); break;
      case 98: m.fingerprintKey = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeVouch(w: DirectWriter, m: Message): void {
  if (m.shards != null) for (const value of m.shards) w.uint32(10).string(value);
  if (m.verify != null) w.uint32(16).bool(m.verify);
  if (m.repairBytes != null) w.uint32(24).uint32(m.repairBytes);
  if (m.encoding != null) w.uint32(32).bool(m.encoding);
  if (m.sparesTrash != null) w.uint32(80).bool(m.sparesTrash);
  if (m.fingerprintKey != null) w.uint32(98).string(m.fingerprintKey);
}
function readVouched(r: StrictReader, outer: number): Message {
  const m: Message = { missing: [], fingerprint: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint32s(tag, m.missing); break;
      case 18: m.fingerprint = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeVouched(w: DirectWriter, m: Message): void {
  if (m.missing?.length > 0) { w.uint32(10).fork(); for (const value of m.missing) w.uint32(value); w.ldelim(); }
  if (m.fingerprint != null) w.uint32(18).string(m.fingerprint);
}
function readNeeds(r: StrictReader, outer: number): Message {
  const m: Message = { holder: 0, shards: [], configurations: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.holder = r.uint32(); break;
      case 18: m.shards.push(r.string()); break;
      case 26: case 24: r.uint32s(tag, m.configurations); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNeeds(w: DirectWriter, m: Message): void {
  if (m.holder != null) w.uint32(8).uint32(m.holder);
  if (m.shards != null) for (const value of m.shards) w.uint32(18).string(value);
  if (m.configurations?.length > 0) { w.uint32(26).fork(); for (const value of m.configurations) w.uint32(value); w.ldelim(); }
}
function readNeeded(r: StrictReader, outer: number): Message {
  const m: Message = { unneeded: [], unsure: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint32s(tag, m.unneeded); break;
      case 16: m.unsure = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNeeded(w: DirectWriter, m: Message): void {
  if (m.unneeded?.length > 0) { w.uint32(10).fork(); for (const value of m.unneeded) w.uint32(value); w.ldelim(); }
  if (m.unsure != null) w.uint32(16).bool(m.unsure);
}
function readRecheck(r: StrictReader, outer: number): Message {
  const m: Message = { chunks: [], shards: [], copies: [], encoded: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.chunks.push(r.string()); break;
      case 18: m.shards.push(r.string()); break;
      case 26: m.copies.push(r.string()); break;
      case 34: m.encoded.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRecheck(w: DirectWriter, m: Message): void {
  if (m.chunks != null) for (const value of m.chunks) w.uint32(10).string(value);
  if (m.shards != null) for (const value of m.shards) w.uint32(18).string(value);
  if (m.copies != null) for (const value of m.copies) w.uint32(26).string(value);
  if (m.encoded != null) for (const value of m.encoded) w.uint32(34).string(value);
}
function readReadBlocks(r: StrictReader, outer: number): Message {
  const m: Message = { name: "", checksum: "", start: 0, sizeBytes: 0, checksumsOnly: false, section: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      case 18: m.checksum = r.string(); break;
      case 24: m.start = r.uint32(); break;
      case 32: m.sizeBytes = r.uint32(); break;
      case 40: m.checksumsOnly = r.bool(); break;
      case 50: m.section = m.section == null && !r.merges ? readSection(r, r.enter()) : r.merged(tag, m.section, readSection); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReadBlocks(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
  if (m.checksum != null) w.uint32(18).string(m.checksum);
  if (m.start != null) w.uint32(24).uint32(m.start);
  if (m.sizeBytes != null) w.uint32(32).uint32(m.sizeBytes);
  if (m.checksumsOnly != null) w.uint32(40).bool(m.checksumsOnly);
  if (m.section != null) { w.uint32(50).fork(); writeSection(w, m.section); w.ldelim(); }
}
function readSection(r: StrictReader, outer: number): Message {
  const m: Message = { start: 0, sizeBytes: 0, checksum: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.start = r.uint32(); break;
      case 16: m.sizeBytes = r.uint32(); break;
      case 26: m.checksum = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSection(w: DirectWriter, m: Message): void {
  if (m.start != null) w.uint32(8).uint32(m.start);
  if (m.sizeBytes != null) w.uint32(16).uint32(m.sizeBytes);
  if (m.checksum != null) w.uint32(26).string(m.checksum);
}
function readBlocks(r: StrictReader, outer: number): Message {
  const m: Message = { blockBytes: 0, content: NO_BYTES, checksums: NO_BYTES, stripe: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.blockBytes = r.uint32(); break;
      case 18: m.content = r.bytes(); break;
      case 26: m.checksums = r.bytes(); break;
      case 34: m.stripe = m.stripe == null && !r.merges ? readStripe(r, r.enter()) : r.merged(tag, m.stripe, readStripe); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeBlocks(w: DirectWriter, m: Message): void {
  if (m.blockBytes != null) w.uint32(8).uint32(m.blockBytes);
  if (m.content != null) w.uint32(18).bytes(m.content);
  if (m.checksums != null) w.uint32(26).bytes(m.checksums);
  if (m.stripe != null) { w.uint32(34).fork(); writeStripe(w, m.stripe); w.ldelim(); }
}
function readCompare(r: StrictReader, outer: number): Message {
  const m: Message = { node: 0, generation: 0, version: 0, chunks: false, after: "", through: "", size: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.node = r.uint32(); break;
      case 16: m.generation = r.uint32(); break;
      case 24: m.version = r.uint64(); break;
      case 32: m.chunks = r.bool(); break;
      case 42: m.after = r.string(); break;
      case 50: m.through = r.string(); break;
      case 56: m.size = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeCompare(w: DirectWriter, m: Message): void {
  if (m.node != null) w.uint32(8).uint32(m.node);
  if (m.generation != null) w.uint32(16).uint32(m.generation);
  if (m.version != null) w.uint32(24).uint64(m.version);
  if (m.chunks != null) w.uint32(32).bool(m.chunks);
  if (m.after != null) w.uint32(42).string(m.after);
  if (m.through != null) w.uint32(50).string(m.through);
  if (m.size != null) w.uint32(56).uint32(m.size);
}
function readAnswer(r: StrictReader, outer: number): Message {
  const m: Message = { id: 0 };
  let body = 0;
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.id = r.uint32(); break;
      case 18: if (m.failure === undefined) body += 1; m.failure = m.failure == null && !r.merges ? readFailure(r, r.enter()) : r.merged(tag, m.failure, readFailure); break;
      case 26: if (m.promised === undefined) body += 1; m.promised = m.promised == null && !r.merges ? readPromised(r, r.enter()) : r.merged(tag, m.promised, readPromised); break;
      case 34: if (m.accepted === undefined) body += 1; m.accepted = m.accepted == null && !r.merges ? readAccepted(r, r.enter()) : r.merged(tag, m.accepted, readAccepted); break;
      case 42: if (m.refused === undefined) body += 1; m.refused = m.refused == null && !r.merges ? readRefused(r, r.enter()) : r.merged(tag, m.refused, readRefused); break;
      case 50: if (m.held === undefined) body += 1; m.held = m.held == null && !r.merges ? readHeld(r, r.enter()) : r.merged(tag, m.held, readHeld); break;
      case 58: if (m.fetched === undefined) body += 1; m.fetched = m.fetched == null && !r.merges ? readFetched(r, r.enter()) : r.merged(tag, m.fetched, readFetched); break;
      case 66: if (m.mutated === undefined) body += 1; m.mutated = m.mutated == null && !r.merges ? readMutated(r, r.enter()) : r.merged(tag, m.mutated, readMutated); break;
      case 74: if (m.settled === undefined) body += 1; m.settled = m.settled == null && !r.merges ? readSettled(r, r.enter()) : r.merged(tag, m.settled, readSettled); break;
      case 82: if (m.confirmed === undefined) body += 1; m.confirmed = m.confirmed == null && !r.merges ? readConfirmed(r, r.enter()) : r.merged(tag, m.confirmed, readConfirmed); break;
      case 90: if (m.changes === undefined) body += 1; m.changes = m.changes == null && !r.merges ? readChangeBatch(r, r.enter()) : r.merged(tag, m.changes, readChangeBatch); break;
      case 98: if (m.sequence === undefined) body += 1; m.sequence = m.sequence == null && !r.merges ? readSequenceAt(r, r.enter()) : r.merged(tag, m.sequence, readSequenceAt); break;
      case 106: if (m.scanned === undefined) body += 1; m.scanned = m.scanned == null && !r.merges ? readScanned(r, r.enter()) : r.merged(tag, m.scanned, readScanned); break;
      case 114: if (m.completed === undefined) body += 1; m.completed = m.completed == null && !r.merges ? readCompleted(r, r.enter()) : r.merged(tag, m.completed, readCompleted); break;
      case 122: if (m.taken === undefined) body += 1; m.taken = m.taken == null && !r.merges ? readTaken(r, r.enter()) : r.merged(tag, m.taken, readTaken); break;
      case 130: if (m.map === undefined) body += 1; m.map = m.map == null && !r.merges ? readMapAt(r, r.enter()) : r.merged(tag, m.map, readMapAt); break;
      case 138: if (m.rescanned === undefined) body += 1; m.rescanned = m.rescanned == null && !r.merges ? readRescanned(r, r.enter()) : r.merged(tag, m.rescanned, readRescanned); break;
      case 146: if (m.noted === undefined) body += 1; m.noted = m.noted == null && !r.merges ? readNoted(r, r.enter()) : r.merged(tag, m.noted, readNoted); break;
      case 242: if (m.compared === undefined) body += 1; m.compared = m.compared == null && !r.merges ? readCompared(r, r.enter()) : r.merged(tag, m.compared, readCompared); break;
      case 250: if (m.erased === undefined) body += 1; m.erased = m.erased == null && !r.merges ? readErased(r, r.enter()) : r.merged(tag, m.erased, readErased); break;
      case 258: if (m.remembered === undefined) body += 1; m.remembered = m.remembered == null && !r.merges ? readRemembered(r, r.enter()) : r.merged(tag, m.remembered, readRemembered); break;
      case 330: if (m.vouched === undefined) body += 1; m.vouched = m.vouched == null && !r.merges ? readVouched(r, r.enter()) : r.merged(tag, m.vouched, readVouched); break;
      case 338: if (m.needed === undefined) body += 1; m.needed = m.needed == null && !r.merges ? readNeeded(r, r.enter()) : r.merged(tag, m.needed, readNeeded); break;
      case 402: if (m.blocks === undefined) body += 1; m.blocks = m.blocks == null && !r.merges ? readBlocks(r, r.enter()) : r.merged(tag, m.blocks, readBlocks); break;
      case 362: if (m.inspected === undefined) body += 1; m.inspected = m.inspected == null && !r.merges ? readInspected(r, r.enter()) : r.merged(tag, m.inspected, readInspected); break;
      case 370: if (m.parityKey === undefined) body += 1; m.parityKey = m.parityKey == null && !r.merges ? readParityKey(r, r.enter()) : r.merged(tag, m.parityKey, readParityKey); break;
      case 378: if (m.vouchedParity === undefined) body += 1; m.vouchedParity = m.vouchedParity == null && !r.merges ? readVouchedParity(r, r.enter()) : r.merged(tag, m.vouchedParity, readVouchedParity); break;
      case 482: if (m.reclaimed === undefined) body += 1; m.reclaimed = m.reclaimed == null && !r.merges ? readReclaimed(r, r.enter()) : r.merged(tag, m.reclaimed, readReclaimed); break;
      case 490: if (m.uncached === undefined) body += 1; m.uncached = m.uncached == null && !r.merges ? readUncached(r, r.enter()) : r.merged(tag, m.uncached, readUncached); break;
      case 498: if (m.rules === undefined) body += 1; m.rules = m.rules == null && !r.merges ? readBucketRules(r, r.enter()) : r.merged(tag, m.rules, readBucketRules); break;
      case 530: if (m.heldArchive === undefined) body += 1; m.heldArchive = m.heldArchive == null && !r.merges ? readHeldArchive(r, r.enter()) : r.merged(tag, m.heldArchive, readHeldArchive); break;
      case 602: if (m.checkedPieces === undefined) body += 1; m.checkedPieces = m.checkedPieces == null && !r.merges ? readCheckedPieces(r, r.enter()) : r.merged(tag, m.checkedPieces, readCheckedPieces); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (body > 1) throw new RangeError("more than one 'body'");
  return m;
}
function writeAnswer(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(8).uint32(m.id);
  if (m.failure != null) { w.uint32(18).fork(); writeFailure(w, m.failure); w.ldelim(); }
  if (m.promised != null) { w.uint32(26).fork(); writePromised(w, m.promised); w.ldelim(); }
  if (m.accepted != null) { w.uint32(34).fork(); writeAccepted(w, m.accepted); w.ldelim(); }
  if (m.refused != null) { w.uint32(42).fork(); writeRefused(w, m.refused); w.ldelim(); }
  if (m.held != null) { w.uint32(50).fork(); writeHeld(w, m.held); w.ldelim(); }
  if (m.fetched != null) { w.uint32(58).fork(); writeFetched(w, m.fetched); w.ldelim(); }
  if (m.mutated != null) { w.uint32(66).fork(); writeMutated(w, m.mutated); w.ldelim(); }
  if (m.settled != null) { w.uint32(74).fork(); writeSettled(w, m.settled); w.ldelim(); }
  if (m.confirmed != null) { w.uint32(82).fork(); writeConfirmed(w, m.confirmed); w.ldelim(); }
  if (m.changes != null) { w.uint32(90).fork(); writeChangeBatch(w, m.changes); w.ldelim(); }
  if (m.sequence != null) { w.uint32(98).fork(); writeSequenceAt(w, m.sequence); w.ldelim(); }
  if (m.scanned != null) { w.uint32(106).fork(); writeScanned(w, m.scanned); w.ldelim(); }
  if (m.completed != null) { w.uint32(114).fork(); writeCompleted(w, m.completed); w.ldelim(); }
  if (m.taken != null) { w.uint32(122).fork(); writeTaken(w, m.taken); w.ldelim(); }
  if (m.map != null) { w.uint32(130).fork(); writeMapAt(w, m.map); w.ldelim(); }
  if (m.rescanned != null) { w.uint32(138).fork(); writeRescanned(w, m.rescanned); w.ldelim(); }
  if (m.noted != null) { w.uint32(146).fork(); writeNoted(w, m.noted); w.ldelim(); }
  if (m.compared != null) { w.uint32(242).fork(); writeCompared(w, m.compared); w.ldelim(); }
  if (m.erased != null) { w.uint32(250).fork(); writeErased(w, m.erased); w.ldelim(); }
  if (m.remembered != null) { w.uint32(258).fork(); writeRemembered(w, m.remembered); w.ldelim(); }
  if (m.vouched != null) { w.uint32(330).fork(); writeVouched(w, m.vouched); w.ldelim(); }
  if (m.needed != null) { w.uint32(338).fork(); writeNeeded(w, m.needed); w.ldelim(); }
  if (m.inspected != null) { w.uint32(362).fork(); writeInspected(w, m.inspected); w.ldelim(); }
  if (m.parityKey != null) { w.uint32(370).fork(); writeParityKey(w, m.parityKey); w.ldelim(); }
  if (m.vouchedParity != null) { w.uint32(378).fork(); writeVouchedParity(w, m.vouchedParity); w.ldelim(); }
  if (m.blocks != null) { w.uint32(402).fork(); writeBlocks(w, m.blocks); w.ldelim(); }
  if (m.reclaimed != null) { w.uint32(482).fork(); writeReclaimed(w, m.reclaimed); w.ldelim(); }
  if (m.uncached != null) { w.uint32(490).fork(); writeUncached(w, m.uncached); w.ldelim(); }
  if (m.rules != null) { w.uint32(498).fork(); writeBucketRules(w, m.rules); w.ldelim(); }
  if (m.heldArchive != null) { w.uint32(530).fork(); writeHeldArchive(w, m.heldArchive); w.ldelim(); }
  if (m.checkedPieces != null) { w.uint32(602).fork(); writeCheckedPieces(w, m.checkedPieces); w.ldelim(); }
}
function readFailure(r: StrictReader, outer: number): Message {
  const m: Message = { code: "", message: "", details: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.code = r.string(); break;
      case 18: m.message = r.string(); break;
      case 26: m.details = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFailure(w: DirectWriter, m: Message): void {
  if (m.code != null) w.uint32(10).string(m.code);
  if (m.message != null) w.uint32(18).string(m.message);
  if (m.details != null) w.uint32(26).string(m.details);
}
function readPromised(r: StrictReader, outer: number): Message {
  const m: Message = { ballot: null, head: NO_BYTES, chosen: false, forgotten: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      case 18: m.head = r.bytes(); break;
      case 24: m.chosen = r.bool(); break;
      case 32: m.forgotten = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writePromised(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeBallot(w, m.ballot); w.ldelim(); }
  if (m.head != null) w.uint32(18).bytes(m.head);
  if (m.chosen != null) w.uint32(24).bool(m.chosen);
  if (m.forgotten != null) w.uint32(32).uint64(m.forgotten);
}
function readAccepted(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAccepted(_w: DirectWriter, _m: Message): void {}
function readRefused(r: StrictReader, outer: number): Message {
  const m: Message = { floor: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.floor = m.floor == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.floor, readBallot); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.floor === null) throw new MayBeInPieces("missing required 'floor'");
  return m;
}
function writeRefused(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeBallot(w, m.floor); w.ldelim(); }
}
function readHeld(r: StrictReader, outer: number): Message {
  const m: Message = { ballot: null, head: NO_BYTES, chosen: false, content: NO_BYTES, contentHeld: false, ageKnown: false, ageMs: 0, forgotten: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      case 18: m.head = r.bytes(); break;
      case 24: m.chosen = r.bool(); break;
      case 34: m.content = r.bytes(); break;
      case 40: m.contentHeld = r.bool(); break;
      case 48: m.ageKnown = r.bool(); break;
      case 56: m.ageMs = r.uint64(); break;
      case 64: m.forgotten = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writeHeld(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeBallot(w, m.ballot); w.ldelim(); }
  if (m.head != null) w.uint32(18).bytes(m.head);
  if (m.chosen != null) w.uint32(24).bool(m.chosen);
  if (m.content != null) w.uint32(34).bytes(m.content);
  if (m.contentHeld != null) w.uint32(40).bool(m.contentHeld);
  if (m.ageKnown != null) w.uint32(48).bool(m.ageKnown);
  if (m.ageMs != null) w.uint32(56).uint64(m.ageMs);
  if (m.forgotten != null) w.uint32(64).uint64(m.forgotten);
}
function readHeldArchive(r: StrictReader, outer: number): Message {
  const m: Message = { registers: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.registers.push(readHeld(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeHeldArchive(w: DirectWriter, m: Message): void {
  if (m.registers != null) for (const value of m.registers) { w.uint32(10).fork(); writeHeld(w, value); w.ldelim(); }
}
function readFetched(r: StrictReader, outer: number): Message {
  const m: Message = { content: NO_BYTES, held: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.content = r.bytes(); break;
      case 16: m.held = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFetched(w: DirectWriter, m: Message): void {
  if (m.content != null) w.uint32(10).bytes(m.content);
  if (m.held != null) w.uint32(16).bool(m.held);
}
function readMutated(r: StrictReader, outer: number): Message {
  const m: Message = { outcome: null, version: null, acks: 0, chosen: false, nodes: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.outcome = m.outcome == null && !r.merges ? readOutcome(r, r.enter()) : r.merged(tag, m.outcome, readOutcome); break;
      case 18: m.version = m.version == null && !r.merges ? readVersion(r, r.enter()) : r.merged(tag, m.version, readVersion); break;
      case 24: m.acks = r.uint32(); break;
      case 32: m.chosen = r.bool(); break;
      case 42: case 40: r.uint32s(tag, m.nodes); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.outcome === null) throw new MayBeInPieces("missing required 'outcome'");
  return m;
}
function writeMutated(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeOutcome(w, m.outcome); w.ldelim(); }
  if (m.version != null) { w.uint32(18).fork(); writeVersion(w, m.version); w.ldelim(); }
  if (m.acks != null) w.uint32(24).uint32(m.acks);
  if (m.chosen != null) w.uint32(32).bool(m.chosen);
  if (m.nodes?.length > 0) { w.uint32(42).fork(); for (const value of m.nodes) w.uint32(value); w.ldelim(); }
}
function readSettled(r: StrictReader, outer: number): Message {
  const m: Message = { ballot: null, head: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      case 18: m.head = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writeSettled(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeBallot(w, m.ballot); w.ldelim(); }
  if (m.head != null) w.uint32(18).bytes(m.head);
}
function readConfirmed(r: StrictReader, outer: number): Message {
  const m: Message = { missing: [], stripes: [], files: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint32s(tag, m.missing); break;
      case 18: m.stripes.push(readRecordedStripe(r, r.enter())); break;
      case 24: m.files = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfirmed(w: DirectWriter, m: Message): void {
  if (m.missing?.length > 0) { w.uint32(10).fork(); for (const value of m.missing) w.uint32(value); w.ldelim(); }
  if (m.stripes != null) for (const value of m.stripes) { w.uint32(18).fork(); writeRecordedStripe(w, value); w.ldelim(); }
  if (m.files != null) w.uint32(24).bool(m.files);
}
function readChange(r: StrictReader, outer: number): Message {
  const m: Message = { sequence: 0, path: "", ballot: null, chosen: false, head: NO_BYTES, erased: false, deletedAtMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.sequence = r.uint64(); break;
      case 18: m.path = r.string(); break;
      case 26: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      case 32: m.chosen = r.bool(); break;
      case 42: m.head = r.bytes(); break;
      case 48: m.erased = r.bool(); break;
      case 56: m.deletedAtMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.ballot === null) throw new MayBeInPieces("missing required 'ballot'");
  return m;
}
function writeChange(w: DirectWriter, m: Message): void {
  if (m.sequence != null) w.uint32(8).uint64(m.sequence);
  if (m.path != null) w.uint32(18).string(m.path);
  { w.uint32(26).fork(); writeBallot(w, m.ballot); w.ldelim(); }
  if (m.chosen != null) w.uint32(32).bool(m.chosen);
  if (m.head != null) w.uint32(42).bytes(m.head);
  if (m.erased != null) w.uint32(48).bool(m.erased);
  if (m.deletedAtMs != null) w.uint32(56).uint64(m.deletedAtMs);
}
function readNodeHealth(r: StrictReader, outer: number): Message {
  const m: Message = { full: false, unreached: [], lacksShards: false, device: "", outOfReach: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.full = r.bool(); break;
      case 18: case 16: r.uint32s(tag, m.unreached); break;
      case 24: m.lacksShards = r.bool(); break;
      case 34: m.device = r.string(); break;
      case 42: case 40: r.uint32s(tag, m.outOfReach); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNodeHealth(w: DirectWriter, m: Message): void {
  if (m.full != null) w.uint32(8).bool(m.full);
  if (m.unreached?.length > 0) { w.uint32(18).fork(); for (const value of m.unreached) w.uint32(value); w.ldelim(); }
  if (m.lacksShards != null) w.uint32(24).bool(m.lacksShards);
  if (m.device != null) w.uint32(34).string(m.device);
  if (m.outOfReach?.length > 0) { w.uint32(42).fork(); for (const value of m.outOfReach) w.uint32(value); w.ldelim(); }
}
function readChangeBatch(r: StrictReader, outer: number): Message {
  const m: Message = { changes: [], diskId: "", current: 0, through: 0, generation: 0, life: "", run: "", commits: 0, health: null, timeMs: 0, heldMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.changes.push(readChange(r, r.enter())); break;
      case 18: m.diskId = r.string(); break;
      case 24: m.current = r.uint64(); break;
      case 32: m.through = r.uint64(); break;
      case 40: m.generation = r.uint32(); break;
      case 50: m.life = r.string(); break;
      case 58: m.run = r.string(); break;
      case 64: m.commits = r.uint64(); break;
      case 74: m.health = m.health == null && !r.merges ? readNodeHealth(r, r.enter()) : r.merged(tag, m.health, readNodeHealth); break;
      case 80: m.timeMs = r.int64(); break;
      case 88: m.heldMs = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeChangeBatch(w: DirectWriter, m: Message): void {
  if (m.changes != null) for (const value of m.changes) { w.uint32(10).fork(); writeChange(w, value); w.ldelim(); }
  if (m.diskId != null) w.uint32(18).string(m.diskId);
  if (m.current != null) w.uint32(24).uint64(m.current);
  if (m.through != null) w.uint32(32).uint64(m.through);
  if (m.generation != null) w.uint32(40).uint32(m.generation);
  if (m.life != null) w.uint32(50).string(m.life);
  if (m.run != null) w.uint32(58).string(m.run);
  if (m.commits != null) w.uint32(64).uint64(m.commits);
  if (m.health != null) { w.uint32(74).fork(); writeNodeHealth(w, m.health); w.ldelim(); }
  if (m.timeMs != null) w.uint32(80).int64(m.timeMs);
  if (m.heldMs != null) w.uint32(88).uint32(m.heldMs);
}
function readNoted(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNoted(_w: DirectWriter, _m: Message): void {}
function readSequenceAt(r: StrictReader, outer: number): Message {
  const m: Message = { diskId: "", current: 0, generation: 0, life: "", heard: null, full: false, clock: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.diskId = r.string(); break;
      case 16: m.current = r.uint64(); break;
      case 24: m.generation = r.uint32(); break;
      case 34: m.life = r.string(); break;
      case 42: m.heard = m.heard == null && !r.merges ? readHeardDisk(r, r.enter()) : r.merged(tag, m.heard, readHeardDisk); break;
      case 48: m.full = r.bool(); break;
      case 58: m.clock = m.clock == null && !r.merges ? readClockReport(r, r.enter()) : r.merged(tag, m.clock, readClockReport); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSequenceAt(w: DirectWriter, m: Message): void {
  if (m.diskId != null) w.uint32(10).string(m.diskId);
  if (m.current != null) w.uint32(16).uint64(m.current);
  if (m.generation != null) w.uint32(24).uint32(m.generation);
  if (m.life != null) w.uint32(34).string(m.life);
  if (m.heard != null) { w.uint32(42).fork(); writeHeardDisk(w, m.heard); w.ldelim(); }
  if (m.full != null) w.uint32(48).bool(m.full);
  if (m.clock != null) { w.uint32(58).fork(); writeClockReport(w, m.clock); w.ldelim(); }
}
function readClockReport(r: StrictReader, outer: number): Message {
  const m: Message = { systemMs: 0, trackedMs: 0, passedMs: 0, verified: false, jumpMs: 0, state: 0, steps: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.systemMs = r.int64(); break;
      case 16: m.trackedMs = r.int64(); break;
      case 24: m.passedMs = r.int64(); break;
      case 32: m.verified = r.bool(); break;
      case 40: m.jumpMs = r.int64(); break;
      case 48: m.state = r.enum("ClockState", [0,1,2,3]); break;
      case 58: m.steps = m.steps == null && !r.merges ? readClockSteps(r, r.enter()) : r.merged(tag, m.steps, readClockSteps); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeClockReport(w: DirectWriter, m: Message): void {
  if (m.systemMs != null) w.uint32(8).int64(m.systemMs);
  if (m.trackedMs != null) w.uint32(16).int64(m.trackedMs);
  if (m.passedMs != null) w.uint32(24).int64(m.passedMs);
  if (m.verified != null) w.uint32(32).bool(m.verified);
  if (m.jumpMs != null) w.uint32(40).int64(m.jumpMs);
  if (m.state != null) w.uint32(48).int32(m.state);
  if (m.steps != null) { w.uint32(58).fork(); writeClockSteps(w, m.steps); w.ldelim(); }
}
function readClockSteps(r: StrictReader, outer: number): Message {
  const m: Message = { jumps: [], setbacks: [], runs: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.jumps.push(readTimeSpan(r, r.enter())); break;
      case 18: m.setbacks.push(readTimeSpan(r, r.enter())); break;
      case 26: m.runs.push(readTimeSpan(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeClockSteps(w: DirectWriter, m: Message): void {
  if (m.jumps != null) for (const value of m.jumps) { w.uint32(10).fork(); writeTimeSpan(w, value); w.ldelim(); }
  if (m.setbacks != null) for (const value of m.setbacks) { w.uint32(18).fork(); writeTimeSpan(w, value); w.ldelim(); }
  if (m.runs != null) for (const value of m.runs) { w.uint32(26).fork(); writeTimeSpan(w, value); w.ldelim(); }
}
function readTimeSpan(r: StrictReader, outer: number): Message {
  const m: Message = { fromMs: 0, toMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.fromMs = r.int64(); break;
      case 16: m.toMs = r.int64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeTimeSpan(w: DirectWriter, m: Message): void {
  if (m.fromMs != null) w.uint32(8).int64(m.fromMs);
  if (m.toMs != null) w.uint32(16).int64(m.toMs);
}
function readHeardDisk(r: StrictReader, outer: number): Message {
  const m: Message = { node: 0, diskId: "", run: "", commits: 0, signed: "", refusedRuns: [], runs: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.node = r.uint32(); break;
      case 18: m.diskId = r.string(); break;
      case 26: m.run = r.string(); break;
      case 32: m.commits = r.uint64(); break;
      case 42: m.signed = r.string(); break;
      case 50: m.refusedRuns.push(r.string()); break;
      case 58: m.runs.push(readRun(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeHeardDisk(w: DirectWriter, m: Message): void {
  if (m.node != null) w.uint32(8).uint32(m.node);
  if (m.diskId != null) w.uint32(18).string(m.diskId);
  if (m.run != null) w.uint32(26).string(m.run);
  if (m.commits != null) w.uint32(32).uint64(m.commits);
  if (m.signed != null) w.uint32(42).string(m.signed);
  if (m.refusedRuns != null) for (const value of m.refusedRuns) w.uint32(50).string(value);
  if (m.runs != null) for (const value of m.runs) { w.uint32(58).fork(); writeRun(w, value); w.ldelim(); }
}
function readScanned(r: StrictReader, outer: number): Message {
  const m: Message = { paths: [], chunks: [], next: "", memories: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.paths.push(r.string()); break;
      case 18: m.chunks.push(readChunkAt(r, r.enter())); break;
      case 26: m.next = r.string(); break;
      case 34: m.memories.push(readMemory(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeScanned(w: DirectWriter, m: Message): void {
  if (m.paths != null) for (const value of m.paths) w.uint32(10).string(value);
  if (m.chunks != null) for (const value of m.chunks) { w.uint32(18).fork(); writeChunkAt(w, value); w.ldelim(); }
  if (m.next != null) w.uint32(26).string(m.next);
  if (m.memories != null) for (const value of m.memories) { w.uint32(34).fork(); writeMemory(w, value); w.ldelim(); }
}
function readMemory(r: StrictReader, outer: number): Message {
  const m: Message = { partition: 0, forgotten: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.partition = r.uint32(); break;
      case 16: m.forgotten = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeMemory(w: DirectWriter, m: Message): void {
  if (m.partition != null) w.uint32(8).uint32(m.partition);
  if (m.forgotten != null) w.uint32(16).uint64(m.forgotten);
}
function readCompleted(r: StrictReader, outer: number): Message {
  const m: Message = { sizeBytes: 0, lost: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.sizeBytes = r.uint64(); break;
      case 16: m.lost = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeCompleted(w: DirectWriter, m: Message): void {
  if (m.sizeBytes != null) w.uint32(8).uint64(m.sizeBytes);
  if (m.lost != null) w.uint32(16).uint32(m.lost);
}
function readTaken(r: StrictReader, outer: number): Message {
  const m: Message = { missing: [], lost: [], sizeBytes: 0, verified: false, verifiedBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.missing.push(r.string()); break;
      case 18: m.lost.push(r.string()); break;
      case 24: m.sizeBytes = r.uint64(); break;
      case 32: m.verified = r.bool(); break;
      case 40: m.verifiedBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeTaken(w: DirectWriter, m: Message): void {
  if (m.missing != null) for (const value of m.missing) w.uint32(10).string(value);
  if (m.lost != null) for (const value of m.lost) w.uint32(18).string(value);
  if (m.sizeBytes != null) w.uint32(24).uint64(m.sizeBytes);
  if (m.verified != null) w.uint32(32).bool(m.verified);
  if (m.verifiedBytes != null) w.uint32(40).uint64(m.verifiedBytes);
}
function readMapAt(r: StrictReader, outer: number): Message {
  const m: Message = { generation: 0, version: 0, map: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.generation = r.uint32(); break;
      case 16: m.version = r.uint64(); break;
      case 26: m.map = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeMapAt(w: DirectWriter, m: Message): void {
  if (m.generation != null) w.uint32(8).uint32(m.generation);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.map != null) w.uint32(26).bytes(m.map);
}
function readCarried(r: StrictReader, outer: number): Message {
  const m: Message = { of: null, done: false, files: 0, chunks: 0, sizeBytes: 0, waitsFor: "", itemsLeft: 0, verifies: false, verifiedBytes: 0, stalled: false, lost: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.of = m.of == null && !r.merges ? readMoving(r, r.enter()) : r.merged(tag, m.of, readMoving); break;
      case 16: m.done = r.bool(); break;
      case 24: m.files = r.uint64(); break;
      case 32: m.chunks = r.uint64(); break;
      case 40: m.sizeBytes = r.uint64(); break;
      case 50: m.waitsFor = r.string(); break;
      case 56: m.itemsLeft = r.uint64(); break;
      case 64: m.verifies = r.bool(); break;
      case 72: m.verifiedBytes = r.uint64(); break;
      case 80: m.stalled = r.bool(); break;
      case 88: m.lost = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.of === null) throw new MayBeInPieces("missing required 'of'");
  return m;
}
function writeCarried(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeMoving(w, m.of); w.ldelim(); }
  if (m.done != null) w.uint32(16).bool(m.done);
  if (m.files != null) w.uint32(24).uint64(m.files);
  if (m.chunks != null) w.uint32(32).uint64(m.chunks);
  if (m.sizeBytes != null) w.uint32(40).uint64(m.sizeBytes);
  if (m.waitsFor != null) w.uint32(50).string(m.waitsFor);
  if (m.itemsLeft != null) w.uint32(56).uint64(m.itemsLeft);
  if (m.verifies != null) w.uint32(64).bool(m.verifies);
  if (m.verifiedBytes != null) w.uint32(72).uint64(m.verifiedBytes);
  if (m.stalled != null) w.uint32(80).bool(m.stalled);
  if (m.lost != null) w.uint32(88).uint64(m.lost);
}
function readRescanned(r: StrictReader, outer: number): Message {
  const m: Message = { carried: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.carried.push(readCarried(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRescanned(w: DirectWriter, m: Message): void {
  if (m.carried != null) for (const value of m.carried) { w.uint32(10).fork(); writeCarried(w, value); w.ldelim(); }
}
function readCompared(r: StrictReader, outer: number): Message {
  const m: Message = { ranges: [], end: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.ranges.push(readHeldRange(r, r.enter())); break;
      case 16: m.end = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeCompared(w: DirectWriter, m: Message): void {
  if (m.ranges != null) for (const value of m.ranges) { w.uint32(10).fork(); writeHeldRange(w, value); w.ldelim(); }
  if (m.end != null) w.uint32(16).bool(m.end);
}
function readHeldRange(r: StrictReader, outer: number): Message {
  const m: Message = { through: "", count: 0, digest: NO_BYTES, ballot: null, chosen: false, sequence: 0, owner: "", checksum: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.through = r.string(); break;
      case 16: m.count = r.uint32(); break;
      case 26: m.digest = r.bytes(); break;
      case 34: m.ballot = m.ballot == null && !r.merges ? readBallot(r, r.enter()) : r.merged(tag, m.ballot, readBallot); break;
      case 40: m.chosen = r.bool(); break;
      case 48: m.sequence = r.uint64(); break;
      case 58: m.owner = r.string(); break;
      case 66: m.checksum = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeHeldRange(w: DirectWriter, m: Message): void {
  if (m.through != null) w.uint32(10).string(m.through);
  if (m.count != null) w.uint32(16).uint32(m.count);
  if (m.digest != null) w.uint32(26).bytes(m.digest);
  if (m.ballot != null) { w.uint32(34).fork(); writeBallot(w, m.ballot); w.ldelim(); }
  if (m.chosen != null) w.uint32(40).bool(m.chosen);
  if (m.sequence != null) w.uint32(48).uint64(m.sequence);
  if (m.owner != null) w.uint32(58).string(m.owner);
  if (m.checksum != null) w.uint32(66).string(m.checksum);
}
function readErased(r: StrictReader, outer: number): Message {
  const m: Message = { ready: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.ready = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeErased(w: DirectWriter, m: Message): void {
  if (m.ready != null) w.uint32(8).bool(m.ready);
}
function readRemembered(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRemembered(_w: DirectWriter, _m: Message): void {}
function readNode(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, grpc: "", http: "", zone: "", weight: 0, state: 0, diskId: "", standing: 0, run: null, entering: 0, held: false, full: false, refused: false, encrypted: false, vacated: "", hostId: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 18: m.grpc = r.string(); break;
      case 26: m.http = r.string(); break;
      case 34: m.zone = r.string(); break;
      case 40: m.weight = r.uint32(); break;
      case 48: m.state = r.int32(); break;
      case 58: m.diskId = r.string(); break;
      case 64: m.standing = r.int32(); break;
      case 74: m.run = m.run == null && !r.merges ? readRun(r, r.enter()) : r.merged(tag, m.run, readRun); break;
      case 80: m.entering = r.uint64(); break;
      case 160: m.held = r.bool(); break;
      case 176: m.full = r.bool(); break;
      case 104: m.refused = r.bool(); break;
      case 112: m.encrypted = r.bool(); break;
      case 122: m.vacated = r.string(); break;
      case 170: m.hostId = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNode(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.grpc != null) w.uint32(18).string(m.grpc);
  if (m.http != null) w.uint32(26).string(m.http);
  if (m.zone != null) w.uint32(34).string(m.zone);
  if (m.weight != null) w.uint32(40).uint32(m.weight);
  if (m.state != null) w.uint32(48).int32(m.state);
  if (m.diskId != null) w.uint32(58).string(m.diskId);
  if (m.standing != null) w.uint32(64).int32(m.standing);
  if (m.run != null) { w.uint32(74).fork(); writeRun(w, m.run); w.ldelim(); }
  if (m.entering != null) w.uint32(80).uint64(m.entering);
  if (m.refused != null) w.uint32(104).bool(m.refused);
  if (m.encrypted != null) w.uint32(112).bool(m.encrypted);
  if (m.vacated != null) w.uint32(122).string(m.vacated);
  if (m.held != null) w.uint32(160).bool(m.held);
  if (m.hostId != null) w.uint32(170).string(m.hostId);
  if (m.full != null) w.uint32(176).bool(m.full);
}
function readGone(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, diskId: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 18: m.diskId = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeGone(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.diskId != null) w.uint32(18).string(m.diskId);
}
function readPolicy(r: StrictReader, outer: number): Message {
  const m: Message = { n: 0, w: 0, r: 0, name: "", chunkSizeBytes: 0, inlineLimitBytes: 0, keepVersions: 0, tombstoneGraceMs: 0, orphanAgeMs: 0, keepForMs: 0, autoPurge: false, keepFreePercent: 0, sinceMs: 0, source: 0, supernodes: 0, compress: false };
  let flag = 0;
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.n = r.uint32(); break;
      case 16: m.w = r.uint32(); break;
      case 24: m.r = r.uint32(); break;
      case 34: m.name = r.string(); break;
      case 40: m.chunkSizeBytes = r.uint32(); break;
      case 48: m.inlineLimitBytes = r.uint32(); break;
      case 56: m.keepVersions = r.uint32(); break;
      case 240: m.tombstoneGraceMs = r.uint64(); break;
      case 248: m.orphanAgeMs = r.uint64(); break;
      case 256: m.keepForMs = r.uint64(); break;
      case 320: m.autoPurge = r.bool(); break;
      case 328: m.keepFreePercent = r.uint32(); break;
      case 64: m.sinceMs = r.uint64(); break;
      case 336: m.source = r.enum("QuorumSource", [0,1,2]); break;
      case 344: m.supernodes = r.uint32(); break;
      case 352: m.compress = r.bool(); break;
      case 360: if (m.compressFlag === undefined) flag += 1; m.compressFlag = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (flag > 1) throw new RangeError("more than one 'flag'");
  return m;
}
function writePolicy(w: DirectWriter, m: Message): void {
  if (m.n != null) w.uint32(8).uint32(m.n);
  if (m.w != null) w.uint32(16).uint32(m.w);
  if (m.r != null) w.uint32(24).uint32(m.r);
  if (m.name != null) w.uint32(34).string(m.name);
  if (m.chunkSizeBytes != null) w.uint32(40).uint32(m.chunkSizeBytes);
  if (m.inlineLimitBytes != null) w.uint32(48).uint32(m.inlineLimitBytes);
  if (m.keepVersions != null) w.uint32(56).uint32(m.keepVersions);
  if (m.sinceMs != null) w.uint32(64).uint64(m.sinceMs);
  if (m.tombstoneGraceMs != null) w.uint32(240).uint64(m.tombstoneGraceMs);
  if (m.orphanAgeMs != null) w.uint32(248).uint64(m.orphanAgeMs);
  if (m.keepForMs != null) w.uint32(256).uint64(m.keepForMs);
  if (m.autoPurge != null) w.uint32(320).bool(m.autoPurge);
  if (m.keepFreePercent != null) w.uint32(328).uint32(m.keepFreePercent);
  if (m.source != null) w.uint32(336).int32(m.source);
  if (m.supernodes != null) w.uint32(344).uint32(m.supernodes);
  if (m.compress != null) w.uint32(352).bool(m.compress);
  if (m.compressFlag != null) w.uint32(360).bool(m.compressFlag);
}
function readReplicaSet(r: StrictReader, outer: number): Message {
  const m: Message = { nodes: [], w: 0, r: 0, since: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint32s(tag, m.nodes); break;
      case 16: m.w = r.uint32(); break;
      case 24: m.r = r.uint32(); break;
      case 34: case 32: r.uint32s(tag, m.since); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReplicaSet(w: DirectWriter, m: Message): void {
  if (m.nodes?.length > 0) { w.uint32(10).fork(); for (const value of m.nodes) w.uint32(value); w.ldelim(); }
  if (m.w != null) w.uint32(16).uint32(m.w);
  if (m.r != null) w.uint32(24).uint32(m.r);
  if (m.since?.length > 0) { w.uint32(34).fork(); for (const value of m.since) w.uint32(value); w.ldelim(); }
}
function readConfiguration(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, sets: [], recovered: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 18: m.sets.push(readReplicaSet(r, r.enter())); break;
      case 24: m.recovered = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfiguration(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.sets != null) for (const value of m.sets) { w.uint32(18).fork(); writeReplicaSet(w, value); w.ldelim(); }
  if (m.recovered != null) w.uint32(24).bool(m.recovered);
}
function readClusterMap(r: StrictReader, outer: number): Message {
  const m: Message = { clusterId: "", generation: 0, version: 0, policy: null, nodes: [], partitions: [], supernodes: [], waitingFor: "", nextNode: 0, gone: [], lives: [], restored: 0, security: null, restoredBy: "", members: [], leader: null, voters: [], nextMember: 0, storeLevel: 0, encrypted: false, weightsBySize: false, storage: null, signature: null, accounts: [], directories: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.clusterId = r.string(); break;
      case 16: m.generation = r.uint32(); break;
      case 24: m.version = r.uint64(); break;
      case 34: m.policy = m.policy == null && !r.merges ? readPolicy(r, r.enter()) : r.merged(tag, m.policy, readPolicy); break;
      case 42: m.nodes.push(readNode(r, r.enter())); break;
      case 50: m.partitions.push(Configuration.read(r, r.enter())); break;
      case 58: m.supernodes.push(r.string()); break;
      case 66: m.waitingFor = r.string(); break;
      case 72: m.nextNode = r.uint32(); break;
      case 82: m.gone.push(readGone(r, r.enter())); break;
      case 90: m.lives.push(readRun(r, r.enter())); break;
      case 96: m.restored = r.uint32(); break;
      case 114: m.security = m.security == null && !r.merges ? readSecurity(r, r.enter()) : r.merged(tag, m.security, readSecurity); break;
      case 122: m.restoredBy = r.string(); break;
      case 130: m.members.push(readSuperNodeMember(r, r.enter())); break;
      case 138: m.leader = m.leader == null && !r.merges ? readLeader(r, r.enter()) : r.merged(tag, m.leader, readLeader); break;
      case 146: m.voters.push(readVoters(r, r.enter())); break;
      case 168: m.nextMember = r.uint32(); break;
      case 152: m.storeLevel = r.uint32(); break;
      case 160: m.encrypted = r.bool(); break;
      case 176: m.weightsBySize = r.bool(); break;
      case 242: m.storage = m.storage == null && !r.merges ? readStorage(r, r.enter()) : r.merged(tag, m.storage, readStorage); break;
      case 8002: m.signature = m.signature == null && !r.merges ? readMapSignature(r, r.enter()) : r.merged(tag, m.signature, readMapSignature); break;
      case 8010: m.accounts.push(readAccount(r, r.enter())); break;
      case 8018: m.directories.push(readNodeDirectory(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.policy === null) throw new MayBeInPieces("missing required 'policy'");
  return m;
}
function writeClusterMap(w: DirectWriter, m: Message): void {
  if (m.clusterId != null) w.uint32(10).string(m.clusterId);
  if (m.generation != null) w.uint32(16).uint32(m.generation);
  if (m.version != null) w.uint32(24).uint64(m.version);
  { w.uint32(34).fork(); writePolicy(w, m.policy); w.ldelim(); }
  if (m.nodes != null) for (const value of m.nodes) { w.uint32(42).fork(); writeNode(w, value); w.ldelim(); }
  if (m.partitions != null) for (const value of m.partitions) { w.uint32(50).fork(); Configuration.write(w, value); w.ldelim(); }
  if (m.supernodes != null) for (const value of m.supernodes) w.uint32(58).string(value);
  if (m.waitingFor != null) w.uint32(66).string(m.waitingFor);
  if (m.nextNode != null) w.uint32(72).uint32(m.nextNode);
  if (m.gone != null) for (const value of m.gone) { w.uint32(82).fork(); writeGone(w, value); w.ldelim(); }
  if (m.lives != null) for (const value of m.lives) { w.uint32(90).fork(); writeRun(w, value); w.ldelim(); }
  if (m.restored != null) w.uint32(96).uint32(m.restored);
  if (m.security != null) { w.uint32(114).fork(); writeSecurity(w, m.security); w.ldelim(); }
  if (m.restoredBy != null) w.uint32(122).string(m.restoredBy);
  if (m.members != null) for (const value of m.members) { w.uint32(130).fork(); writeSuperNodeMember(w, value); w.ldelim(); }
  if (m.leader != null) { w.uint32(138).fork(); writeLeader(w, m.leader); w.ldelim(); }
  if (m.voters != null) for (const value of m.voters) { w.uint32(146).fork(); writeVoters(w, value); w.ldelim(); }
  if (m.storeLevel != null) w.uint32(152).uint32(m.storeLevel);
  if (m.encrypted != null) w.uint32(160).bool(m.encrypted);
  if (m.nextMember != null) w.uint32(168).uint32(m.nextMember);
  if (m.weightsBySize != null) w.uint32(176).bool(m.weightsBySize);
  if (m.storage != null) { w.uint32(242).fork(); writeStorage(w, m.storage); w.ldelim(); }
  if (m.signature != null) { w.uint32(8002).fork(); writeMapSignature(w, m.signature); w.ldelim(); }
  if (m.accounts != null) for (const value of m.accounts) { w.uint32(8010).fork(); writeAccount(w, value); w.ldelim(); }
  if (m.directories != null) for (const value of m.directories) { w.uint32(8018).fork(); writeNodeDirectory(w, value); w.ldelim(); }
}
function readNodeDirectory(r: StrictReader, outer: number): Message {
  const m: Message = { node: 0, path: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.node = r.uint32(); break;
      case 18: m.path = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNodeDirectory(w: DirectWriter, m: Message): void {
  if (m.node != null) w.uint32(8).uint32(m.node);
  if (m.path != null) w.uint32(18).string(m.path);
}
function readStorage(r: StrictReader, outer: number): Message {
  const m: Message = { k: 0, m: 0, dropCopiesAfterMs: 0, holders: [], dropTimeIsChosen: false, codesSmallFiles: false };
  let direct = 0;
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.k = r.uint32(); break;
      case 16: m.m = r.uint32(); break;
      case 24: m.dropCopiesAfterMs = r.uint64(); break;
      case 34: case 32: r.uint32s(tag, m.holders); break;
      case 40: if (m.directShards === undefined) direct += 1; m.directShards = r.bool(); break;
      case 48: m.dropTimeIsChosen = r.bool(); break;
      case 56: m.codesSmallFiles = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (direct > 1) throw new RangeError("more than one 'direct'");
  return m;
}
function writeStorage(w: DirectWriter, m: Message): void {
  if (m.k != null) w.uint32(8).uint32(m.k);
  if (m.m != null) w.uint32(16).uint32(m.m);
  if (m.dropCopiesAfterMs != null) w.uint32(24).uint64(m.dropCopiesAfterMs);
  if (m.holders?.length > 0) { w.uint32(34).fork(); for (const value of m.holders) w.uint32(value); w.ldelim(); }
  if (m.directShards != null) w.uint32(40).bool(m.directShards);
  if (m.dropTimeIsChosen != null) w.uint32(48).bool(m.dropTimeIsChosen);
  if (m.codesSmallFiles != null) w.uint32(56).bool(m.codesSmallFiles);
}
function readSetStorageRequest(r: StrictReader, outer: number): Message {
  const m: Message = { k: 0, m: 0, dryRun: false, acceptRisk: false, ticket: "" };
  let time = 0;
  let direct = 0;
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.k = r.uint32(); break;
      case 16: m.m = r.uint32(); break;
      case 24: if (m.dropCopiesAfterMs === undefined) time += 1; m.dropCopiesAfterMs = r.uint64(); break;
      case 64: if (m.automaticDropTime === undefined) time += 1; m.automaticDropTime = r.bool(); break;
      case 32: m.dryRun = r.bool(); break;
      case 40: m.acceptRisk = r.bool(); break;
      case 50: m.ticket = r.string(); break;
      case 56: if (m.directShards === undefined) direct += 1; m.directShards = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (time > 1) throw new RangeError("more than one 'time'");
  if (direct > 1) throw new RangeError("more than one 'direct'");
  return m;
}
function writeSetStorageRequest(w: DirectWriter, m: Message): void {
  if (m.k != null) w.uint32(8).uint32(m.k);
  if (m.m != null) w.uint32(16).uint32(m.m);
  if (m.dropCopiesAfterMs != null) w.uint32(24).uint64(m.dropCopiesAfterMs);
  if (m.dryRun != null) w.uint32(32).bool(m.dryRun);
  if (m.acceptRisk != null) w.uint32(40).bool(m.acceptRisk);
  if (m.ticket != null) w.uint32(50).string(m.ticket);
  if (m.directShards != null) w.uint32(56).bool(m.directShards);
  if (m.automaticDropTime != null) w.uint32(64).bool(m.automaticDropTime);
}
function readSetCompressionRequest(r: StrictReader, outer: number): Message {
  const m: Message = { compress: false, ticket: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.compress = r.bool(); break;
      case 18: m.ticket = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetCompressionRequest(w: DirectWriter, m: Message): void {
  if (m.compress != null) w.uint32(8).bool(m.compress);
  if (m.ticket != null) w.uint32(18).string(m.ticket);
}
function readSetCompressionReply(r: StrictReader, outer: number): Message {
  const m: Message = { wasOn: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.wasOn = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetCompressionReply(w: DirectWriter, m: Message): void {
  if (m.wasOn != null) w.uint32(8).bool(m.wasOn);
}
function readSetStorageReply(r: StrictReader, outer: number): Message {
  const m: Message = { before: null, after: null, risk: "", sizeBytes: 0, chunkBytes: 0, diskBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.before = m.before == null && !r.merges ? readStorageScheme(r, r.enter()) : r.merged(tag, m.before, readStorageScheme); break;
      case 18: m.after = m.after == null && !r.merges ? readStorageScheme(r, r.enter()) : r.merged(tag, m.after, readStorageScheme); break;
      case 26: m.risk = r.string(); break;
      case 32: m.sizeBytes = r.uint64(); break;
      case 40: m.chunkBytes = r.uint64(); break;
      case 48: m.diskBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.before === null) throw new MayBeInPieces("missing required 'before'");
  if (m.after === null) throw new MayBeInPieces("missing required 'after'");
  return m;
}
function writeSetStorageReply(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeStorageScheme(w, m.before); w.ldelim(); }
  { w.uint32(18).fork(); writeStorageScheme(w, m.after); w.ldelim(); }
  if (m.risk != null) w.uint32(26).string(m.risk);
  if (m.sizeBytes != null) w.uint32(32).uint64(m.sizeBytes);
  if (m.chunkBytes != null) w.uint32(40).uint64(m.chunkBytes);
  if (m.diskBytes != null) w.uint32(48).uint64(m.diskBytes);
}
function readStorageScheme(r: StrictReader, outer: number): Message {
  const m: Message = { k: 0, m: 0, dropCopiesAfterMs: 0, space: 0, survivesDisks: 0, domain: "", survivesDomains: 0, directShards: false, dropsCopiesForSpace: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.k = r.uint32(); break;
      case 16: m.m = r.uint32(); break;
      case 24: m.dropCopiesAfterMs = r.uint64(); break;
      case 33: m.space = r.double(); break;
      case 40: m.survivesDisks = r.uint32(); break;
      case 50: m.domain = r.string(); break;
      case 56: m.survivesDomains = r.uint32(); break;
      case 64: m.directShards = r.bool(); break;
      case 72: m.dropsCopiesForSpace = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeStorageScheme(w: DirectWriter, m: Message): void {
  if (m.k != null) w.uint32(8).uint32(m.k);
  if (m.m != null) w.uint32(16).uint32(m.m);
  if (m.dropCopiesAfterMs != null) w.uint32(24).uint64(m.dropCopiesAfterMs);
  if (m.space != null) w.uint32(33).double(m.space);
  if (m.survivesDisks != null) w.uint32(40).uint32(m.survivesDisks);
  if (m.domain != null) w.uint32(50).string(m.domain);
  if (m.survivesDomains != null) w.uint32(56).uint32(m.survivesDomains);
  if (m.directShards != null) w.uint32(64).bool(m.directShards);
  if (m.dropsCopiesForSpace != null) w.uint32(72).bool(m.dropsCopiesForSpace);
}
function readStorageReport(r: StrictReader, outer: number): Message {
  const m: Message = { mapVersion: 0, copyBytes: 0, waitingBytes: 0, codedBytes: 0, restoringBytes: 0, spares: [], unreadable: 0, moving: 0, waitsFor: "", shards: 0, shardBytes: 0, rebuiltBytes: 0, collectedBytes: 0, collectingWaitsFor: [], stale: false, collecting: false, uncheckedBytes: 0, unanswered: 0, droppingBytes: 0, convertingRows: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.mapVersion = r.uint64(); break;
      case 16: m.copyBytes = r.uint64(); break;
      case 24: m.waitingBytes = r.uint64(); break;
      case 32: m.codedBytes = r.uint64(); break;
      case 40: m.restoringBytes = r.uint64(); break;
      case 50: case 48: r.uint64s(tag, m.spares); break;
      case 56: m.unreadable = r.uint64(); break;
      case 64: m.moving = r.uint64(); break;
      case 74: m.waitsFor = r.string(); break;
      case 80: m.shards = r.uint64(); break;
      case 88: m.shardBytes = r.uint64(); break;
      case 96: m.rebuiltBytes = r.uint64(); break;
      case 104: m.collectedBytes = r.uint64(); break;
      case 114: case 112: r.uint32s(tag, m.collectingWaitsFor); break;
      case 120: m.stale = r.bool(); break;
      case 128: m.collecting = r.bool(); break;
      case 136: m.uncheckedBytes = r.uint64(); break;
      case 160: m.unanswered = r.uint64(); break;
      case 168: m.droppingBytes = r.uint64(); break;
      case 176: m.convertingRows = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeStorageReport(w: DirectWriter, m: Message): void {
  if (m.mapVersion != null) w.uint32(8).uint64(m.mapVersion);
  if (m.copyBytes != null) w.uint32(16).uint64(m.copyBytes);
  if (m.waitingBytes != null) w.uint32(24).uint64(m.waitingBytes);
  if (m.codedBytes != null) w.uint32(32).uint64(m.codedBytes);
  if (m.restoringBytes != null) w.uint32(40).uint64(m.restoringBytes);
  if (m.spares?.length > 0) { w.uint32(50).fork(); for (const value of m.spares) w.uint64(value); w.ldelim(); }
  if (m.unreadable != null) w.uint32(56).uint64(m.unreadable);
  if (m.moving != null) w.uint32(64).uint64(m.moving);
  if (m.waitsFor != null) w.uint32(74).string(m.waitsFor);
  if (m.shards != null) w.uint32(80).uint64(m.shards);
  if (m.shardBytes != null) w.uint32(88).uint64(m.shardBytes);
  if (m.rebuiltBytes != null) w.uint32(96).uint64(m.rebuiltBytes);
  if (m.collectedBytes != null) w.uint32(104).uint64(m.collectedBytes);
  if (m.collectingWaitsFor?.length > 0) { w.uint32(114).fork(); for (const value of m.collectingWaitsFor) w.uint32(value); w.ldelim(); }
  if (m.stale != null) w.uint32(120).bool(m.stale);
  if (m.collecting != null) w.uint32(128).bool(m.collecting);
  if (m.uncheckedBytes != null) w.uint32(136).uint64(m.uncheckedBytes);
  if (m.unanswered != null) w.uint32(160).uint64(m.unanswered);
  if (m.droppingBytes != null) w.uint32(168).uint64(m.droppingBytes);
  if (m.convertingRows != null) w.uint32(176).bool(m.convertingRows);
}
function readStorageStatus(r: StrictReader, outer: number): Message {
  const m: Message = { k: 0, m: 0, copyBytes: 0, shardBytes: 0, codedBytes: 0, waitingBytes: 0, restoringBytes: 0, spares: [], unreadable: 0, moving: 0, waitingPlaces: 0, waitsFor: [], collectingWaitsFor: [], current: false, settled: false, ageMs: 0, uncheckedBytes: 0, unanswered: 0, droppingBytes: 0, convertingRows: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.k = r.uint32(); break;
      case 16: m.m = r.uint32(); break;
      case 24: m.copyBytes = r.uint64(); break;
      case 32: m.shardBytes = r.uint64(); break;
      case 40: m.codedBytes = r.uint64(); break;
      case 48: m.waitingBytes = r.uint64(); break;
      case 56: m.restoringBytes = r.uint64(); break;
      case 66: case 64: r.uint64s(tag, m.spares); break;
      case 72: m.unreadable = r.uint64(); break;
      case 80: m.moving = r.uint64(); break;
      case 88: m.waitingPlaces = r.uint32(); break;
      case 98: m.waitsFor.push(r.string()); break;
      case 106: case 104: r.uint32s(tag, m.collectingWaitsFor); break;
      case 112: m.current = r.bool(); break;
      case 120: m.settled = r.bool(); break;
      case 128: m.ageMs = r.uint64(); break;
      case 136: m.uncheckedBytes = r.uint64(); break;
      case 160: m.unanswered = r.uint64(); break;
      case 168: m.droppingBytes = r.uint64(); break;
      case 176: m.convertingRows = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeStorageStatus(w: DirectWriter, m: Message): void {
  if (m.k != null) w.uint32(8).uint32(m.k);
  if (m.m != null) w.uint32(16).uint32(m.m);
  if (m.copyBytes != null) w.uint32(24).uint64(m.copyBytes);
  if (m.shardBytes != null) w.uint32(32).uint64(m.shardBytes);
  if (m.codedBytes != null) w.uint32(40).uint64(m.codedBytes);
  if (m.waitingBytes != null) w.uint32(48).uint64(m.waitingBytes);
  if (m.restoringBytes != null) w.uint32(56).uint64(m.restoringBytes);
  if (m.spares?.length > 0) { w.uint32(66).fork(); for (const value of m.spares) w.uint64(value); w.ldelim(); }
  if (m.unreadable != null) w.uint32(72).uint64(m.unreadable);
  if (m.moving != null) w.uint32(80).uint64(m.moving);
  if (m.waitingPlaces != null) w.uint32(88).uint32(m.waitingPlaces);
  if (m.waitsFor != null) for (const value of m.waitsFor) w.uint32(98).string(value);
  if (m.collectingWaitsFor?.length > 0) { w.uint32(106).fork(); for (const value of m.collectingWaitsFor) w.uint32(value); w.ldelim(); }
  if (m.current != null) w.uint32(112).bool(m.current);
  if (m.settled != null) w.uint32(120).bool(m.settled);
  if (m.ageMs != null) w.uint32(128).uint64(m.ageMs);
  if (m.uncheckedBytes != null) w.uint32(136).uint64(m.uncheckedBytes);
  if (m.unanswered != null) w.uint32(160).uint64(m.unanswered);
  if (m.droppingBytes != null) w.uint32(168).uint64(m.droppingBytes);
  if (m.convertingRows != null) w.uint32(176).bool(m.convertingRows);
}
function readSuperNodeMember(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, address: "", diskId: "", encrypted: false, leaving: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 18: m.address = r.string(); break;
      case 26: m.diskId = r.string(); break;
      case 48: m.encrypted = r.bool(); break;
      case 56: m.leaving = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSuperNodeMember(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.address != null) w.uint32(18).string(m.address);
  if (m.diskId != null) w.uint32(26).string(m.diskId);
  if (m.encrypted != null) w.uint32(48).bool(m.encrypted);
  if (m.leaving != null) w.uint32(56).bool(m.leaving);
}
function readLeader(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, round: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 16: m.round = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeLeader(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.round != null) w.uint32(16).uint64(m.round);
}
function readVoters(r: StrictReader, outer: number): Message {
  const m: Message = { numbers: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint32s(tag, m.numbers); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeVoters(w: DirectWriter, m: Message): void {
  if (m.numbers?.length > 0) { w.uint32(10).fork(); for (const value of m.numbers) w.uint32(value); w.ldelim(); }
}
function readSecurity(r: StrictReader, outer: number): Message {
  const m: Message = { recovery: NO_BYTES, mode: 0, revoked: [], former: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.recovery = r.bytes(); break;
      case 16: m.mode = r.int32(); break;
      case 34: m.revoked.push(r.bytes()); break;
      case 42: m.former = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSecurity(w: DirectWriter, m: Message): void {
  if (m.recovery != null) w.uint32(10).bytes(m.recovery);
  if (m.mode != null) w.uint32(16).int32(m.mode);
  if (m.revoked != null) for (const value of m.revoked) w.uint32(34).bytes(value);
  if (m.former != null) w.uint32(42).string(m.former);
}
function readMapSignature(r: StrictReader, outer: number): Message {
  const m: Message = { accounts: NO_BYTES, value: NO_BYTES, former: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.accounts = r.bytes(); break;
      case 18: m.value = r.bytes(); break;
      case 26: m.former = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeMapSignature(w: DirectWriter, m: Message): void {
  if (m.accounts != null) w.uint32(10).bytes(m.accounts);
  if (m.value != null) w.uint32(18).bytes(m.value);
  if (m.former != null) w.uint32(26).bytes(m.former);
}
function readSetSecurityRequest(r: StrictReader, outer: number): Message {
  const m: Message = { mode: 0, ticket: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.mode = r.enum("SecurityMode", [0,1,2]); break;
      case 18: m.ticket = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetSecurityRequest(w: DirectWriter, m: Message): void {
  if (m.mode != null) w.uint32(8).int32(m.mode);
  if (m.ticket != null) w.uint32(18).string(m.ticket);
}
function readSetSecurityReply(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetSecurityReply(_w: DirectWriter, _m: Message): void {}
function readRequireEncryptionRequest(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRequireEncryptionRequest(_w: DirectWriter, _m: Message): void {}
function readRequireEncryptionReply(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRequireEncryptionReply(_w: DirectWriter, _m: Message): void {}
function readAccount(r: StrictReader, outer: number): Message {
  const m: Message = { name: "", key: NO_BYTES, role: "", prefixes: [], untilMs: 0, madeAtMs: 0, s3: null, former: false, policies: false, signatureV2: false, expired: false, objectsOnly: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      case 18: m.key = r.bytes(); break;
      case 26: m.role = r.string(); break;
      case 34: m.prefixes.push(r.string()); break;
      case 40: m.untilMs = r.uint64(); break;
      case 48: m.madeAtMs = r.uint64(); break;
      case 58: m.s3 = m.s3 == null && !r.merges ? readS3Key(r, r.enter()) : r.merged(tag, m.s3, readS3Key); break;
      case 64: m.former = r.bool(); break;
      case 72: m.policies = r.bool(); break;
      case 80: m.signatureV2 = r.bool(); break;
      case 88: m.expired = r.bool(); break;
      case 96: m.objectsOnly = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAccount(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
  if (m.key != null) w.uint32(18).bytes(m.key);
  if (m.role != null) w.uint32(26).string(m.role);
  if (m.prefixes != null) for (const value of m.prefixes) w.uint32(34).string(value);
  if (m.untilMs != null) w.uint32(40).uint64(m.untilMs);
  if (m.madeAtMs != null) w.uint32(48).uint64(m.madeAtMs);
  if (m.s3 != null) { w.uint32(58).fork(); writeS3Key(w, m.s3); w.ldelim(); }
  if (m.former != null) w.uint32(64).bool(m.former);
  if (m.policies != null) w.uint32(72).bool(m.policies);
  if (m.signatureV2 != null) w.uint32(80).bool(m.signatureV2);
  if (m.expired != null) w.uint32(88).bool(m.expired);
  if (m.objectsOnly != null) w.uint32(96).bool(m.objectsOnly);
}
function readS3Key(r: StrictReader, outer: number): Message {
  const m: Message = { accessKey: "", secret: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.accessKey = r.string(); break;
      case 18: m.secret = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeS3Key(w: DirectWriter, m: Message): void {
  if (m.accessKey != null) w.uint32(10).string(m.accessKey);
  if (m.secret != null) w.uint32(18).bytes(m.secret);
}
function readAddAccountRequest(r: StrictReader, outer: number): Message {
  const m: Message = { account: null, secretKey: "", ticket: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.account = m.account == null && !r.merges ? readAccount(r, r.enter()) : r.merged(tag, m.account, readAccount); break;
      case 18: m.secretKey = r.string(); break;
      case 26: m.ticket = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.account === null) throw new MayBeInPieces("missing required 'account'");
  return m;
}
function writeAddAccountRequest(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeAccount(w, m.account); w.ldelim(); }
  if (m.secretKey != null) w.uint32(18).string(m.secretKey);
  if (m.ticket != null) w.uint32(26).string(m.ticket);
}
function readRemoveAccountRequest(r: StrictReader, outer: number): Message {
  const m: Message = { name: "", ticket: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      case 18: m.ticket = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRemoveAccountRequest(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
  if (m.ticket != null) w.uint32(18).string(m.ticket);
}
function readAccountReply(r: StrictReader, outer: number): Message {
  const m: Message = { account: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.account = m.account == null && !r.merges ? readAccount(r, r.enter()) : r.merged(tag, m.account, readAccount); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.account === null) throw new MayBeInPieces("missing required 'account'");
  return m;
}
function writeAccountReply(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeAccount(w, m.account); w.ldelim(); }
}
function readEnrollRequest(r: StrictReader, outer: number): Message {
  const m: Message = { key: NO_BYTES, tlsKey: NO_BYTES, diskId: "", clusterId: "", proof: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.key = r.bytes(); break;
      case 18: m.tlsKey = r.bytes(); break;
      case 26: m.diskId = r.string(); break;
      case 34: m.clusterId = r.string(); break;
      case 42: m.proof = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeEnrollRequest(w: DirectWriter, m: Message): void {
  if (m.key != null) w.uint32(10).bytes(m.key);
  if (m.tlsKey != null) w.uint32(18).bytes(m.tlsKey);
  if (m.diskId != null) w.uint32(26).string(m.diskId);
  if (m.clusterId != null) w.uint32(34).string(m.clusterId);
  if (m.proof != null) w.uint32(42).bytes(m.proof);
}
function readEnrollReply(r: StrictReader, outer: number): Message {
  const m: Message = { server: "", certificate: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.server = r.string(); break;
      case 18: m.certificate = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeEnrollReply(w: DirectWriter, m: Message): void {
  if (m.server != null) w.uint32(10).string(m.server);
  if (m.certificate != null) w.uint32(18).string(m.certificate);
}
function readSigningKeysRequest(r: StrictReader, outer: number): Message {
  const m: Message = { known: "", ports: [], usersOnly: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.known = r.string(); break;
      case 18: m.ports.push(readGatewayPort(r, r.enter())); break;
      case 24: m.usersOnly = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSigningKeysRequest(w: DirectWriter, m: Message): void {
  if (m.known != null) w.uint32(10).string(m.known);
  if (m.ports != null) for (const value of m.ports) { w.uint32(18).fork(); writeGatewayPort(w, value); w.ldelim(); }
  if (m.usersOnly != null) w.uint32(24).bool(m.usersOnly);
}
function readGatewayPort(r: StrictReader, outer: number): Message {
  const m: Message = { host: "", port: 0, tls: false, console: false, ageMs: 0, validFromMs: 0, validUntilMs: 0, providers: [], publicUrl: "", region: "", auditWebhooks: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.host = r.string(); break;
      case 16: m.port = r.uint32(); break;
      case 24: m.tls = r.bool(); break;
      case 32: m.console = r.bool(); break;
      case 40: m.ageMs = r.uint64(); break;
      case 48: m.validFromMs = r.uint64(); break;
      case 56: m.validUntilMs = r.uint64(); break;
      case 66: m.providers.push(readProviderReport(r, r.enter())); break;
      case 74: m.publicUrl = r.string(); break;
      case 82: m.region = r.string(); break;
      case 90: m.auditWebhooks.push(readAuditWebhookReport(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeGatewayPort(w: DirectWriter, m: Message): void {
  if (m.host != null) w.uint32(10).string(m.host);
  if (m.port != null) w.uint32(16).uint32(m.port);
  if (m.tls != null) w.uint32(24).bool(m.tls);
  if (m.console != null) w.uint32(32).bool(m.console);
  if (m.ageMs != null) w.uint32(40).uint64(m.ageMs);
  if (m.validFromMs != null) w.uint32(48).uint64(m.validFromMs);
  if (m.validUntilMs != null) w.uint32(56).uint64(m.validUntilMs);
  if (m.providers != null) for (const value of m.providers) { w.uint32(66).fork(); writeProviderReport(w, value); w.ldelim(); }
  if (m.publicUrl != null) w.uint32(74).string(m.publicUrl);
  if (m.region != null) w.uint32(82).string(m.region);
  if (m.auditWebhooks != null) for (const value of m.auditWebhooks) { w.uint32(90).fork(); writeAuditWebhookReport(w, value); w.ldelim(); }
}
function readAuditWebhookReport(r: StrictReader, outer: number): Message {
  const m: Message = { name: "", problem: "", dropped: 0, droppedAgoMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      case 18: m.problem = r.string(); break;
      case 24: m.dropped = r.uint64(); break;
      case 32: m.droppedAgoMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAuditWebhookReport(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
  if (m.problem != null) w.uint32(18).string(m.problem);
  if (m.dropped != null) w.uint32(24).uint64(m.dropped);
  if (m.droppedAgoMs != null) w.uint32(32).uint64(m.droppedAgoMs);
}
function readS3Endpoint(r: StrictReader, outer: number): Message {
  const m: Message = { host: "", port: 0, tls: false, publicUrl: "", region: "", ageMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.host = r.string(); break;
      case 16: m.port = r.uint32(); break;
      case 24: m.tls = r.bool(); break;
      case 34: m.publicUrl = r.string(); break;
      case 42: m.region = r.string(); break;
      case 48: m.ageMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeS3Endpoint(w: DirectWriter, m: Message): void {
  if (m.host != null) w.uint32(10).string(m.host);
  if (m.port != null) w.uint32(16).uint32(m.port);
  if (m.tls != null) w.uint32(24).bool(m.tls);
  if (m.publicUrl != null) w.uint32(34).string(m.publicUrl);
  if (m.region != null) w.uint32(42).string(m.region);
  if (m.ageMs != null) w.uint32(48).uint64(m.ageMs);
}
function readProviderReport(r: StrictReader, outer: number): Message {
  const m: Message = { name: "", fingerprint: "", problem: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      case 18: m.fingerprint = r.string(); break;
      case 26: m.problem = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeProviderReport(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
  if (m.fingerprint != null) w.uint32(18).string(m.fingerprint);
  if (m.problem != null) w.uint32(26).string(m.problem);
}
function readExportSecretsRequest(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeExportSecretsRequest(_w: DirectWriter, _m: Message): void {}
function readExportSecretsReply(r: StrictReader, outer: number): Message {
  const m: Message = { secrets: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.secrets.push(readExportedSecret(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeExportSecretsReply(w: DirectWriter, m: Message): void {
  if (m.secrets != null) for (const value of m.secrets) { w.uint32(10).fork(); writeExportedSecret(w, value); w.ldelim(); }
}
function readExportedSecret(r: StrictReader, outer: number): Message {
  const m: Message = { accessKey: "", secretKey: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.accessKey = r.string(); break;
      case 18: m.secretKey = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeExportedSecret(w: DirectWriter, m: Message): void {
  if (m.accessKey != null) w.uint32(10).string(m.accessKey);
  if (m.secretKey != null) w.uint32(18).string(m.secretKey);
}
function readReportPortsRequest(r: StrictReader, outer: number): Message {
  const m: Message = { ports: [], gateway: null, waits: false, isTraced: false, isLast: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.ports.push(readGatewayPort(r, r.enter())); break;
      case 18: m.gateway = m.gateway == null && !r.merges ? readReportingGateway(r, r.enter()) : r.merged(tag, m.gateway, readReportingGateway); break;
      case 24: m.waits = r.bool(); break;
      case 32: m.isTraced = r.bool(); break;
      case 40: m.isLast = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReportPortsRequest(w: DirectWriter, m: Message): void {
  if (m.ports != null) for (const value of m.ports) { w.uint32(10).fork(); writeGatewayPort(w, value); w.ldelim(); }
  if (m.gateway != null) { w.uint32(18).fork(); writeReportingGateway(w, m.gateway); w.ldelim(); }
  if (m.waits != null) w.uint32(24).bool(m.waits);
  if (m.isTraced != null) w.uint32(32).bool(m.isTraced);
  if (m.isLast != null) w.uint32(40).bool(m.isLast);
}
function readReportPortsReply(r: StrictReader, outer: number): Message {
  const m: Message = { isTraced: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.isTraced = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReportPortsReply(w: DirectWriter, m: Message): void {
  if (m.isTraced != null) w.uint32(8).bool(m.isTraced);
}
function readReportingGateway(r: StrictReader, outer: number): Message {
  const m: Message = { id: "", name: "", processes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.id = r.string(); break;
      case 18: m.name = r.string(); break;
      case 24: m.processes = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReportingGateway(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(10).string(m.id);
  if (m.name != null) w.uint32(18).string(m.name);
  if (m.processes != null) w.uint32(24).uint32(m.processes);
}
function readTraceFilter(r: StrictReader, outer: number): Message {
  const m: Message = { id: "", user: "", bucket: "", statuses: [], durationMsMin: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.id = r.string(); break;
      case 18: m.user = r.string(); break;
      case 26: m.bucket = r.string(); break;
      case 34: m.statuses.push(r.string()); break;
      case 41: m.durationMsMin = r.double(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeTraceFilter(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(10).string(m.id);
  if (m.user != null) w.uint32(18).string(m.user);
  if (m.bucket != null) w.uint32(26).string(m.bucket);
  if (m.statuses != null) for (const value of m.statuses) w.uint32(34).string(value);
  if (m.durationMsMin != null) w.uint32(41).double(m.durationMsMin);
}
function readTracedRequest(r: StrictReader, outer: number): Message {
  const m: Message = { callers: [], buckets: [], status: 0, durationMs: 0, details: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.callers.push(r.string()); break;
      case 18: m.buckets.push(r.string()); break;
      case 24: m.status = r.uint32(); break;
      case 33: m.durationMs = r.double(); break;
      case 42: m.details = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeTracedRequest(w: DirectWriter, m: Message): void {
  if (m.callers != null) for (const value of m.callers) w.uint32(10).string(value);
  if (m.buckets != null) for (const value of m.buckets) w.uint32(18).string(value);
  if (m.status != null) w.uint32(24).uint32(m.status);
  if (m.durationMs != null) w.uint32(33).double(m.durationMs);
  if (m.details != null) w.uint32(42).string(m.details);
}
function readFeedTraceRequest(r: StrictReader, outer: number): Message {
  const m: Message = { gateway: "", process: 0, traces: [], requests: [], dropped: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.gateway = r.string(); break;
      case 16: m.process = r.uint32(); break;
      case 26: m.traces.push(r.string()); break;
      case 34: m.requests.push(readTracedRequest(r, r.enter())); break;
      case 40: m.dropped = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFeedTraceRequest(w: DirectWriter, m: Message): void {
  if (m.gateway != null) w.uint32(10).string(m.gateway);
  if (m.process != null) w.uint32(16).uint32(m.process);
  if (m.traces != null) for (const value of m.traces) w.uint32(26).string(value);
  if (m.requests != null) for (const value of m.requests) { w.uint32(34).fork(); writeTracedRequest(w, value); w.ldelim(); }
  if (m.dropped != null) w.uint32(40).uint64(m.dropped);
}
function readFeedTraceReply(r: StrictReader, outer: number): Message {
  const m: Message = { filters: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.filters.push(readTraceFilter(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFeedTraceReply(w: DirectWriter, m: Message): void {
  if (m.filters != null) for (const value of m.filters) { w.uint32(10).fork(); writeTraceFilter(w, value); w.ldelim(); }
}
function readReadTraceRequest(r: StrictReader, outer: number): Message {
  const m: Message = { filter: null, isLast: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.filter = m.filter == null && !r.merges ? readTraceFilter(r, r.enter()) : r.merged(tag, m.filter, readTraceFilter); break;
      case 16: m.isLast = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.filter === null) throw new MayBeInPieces("missing required 'filter'");
  return m;
}
function writeReadTraceRequest(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeTraceFilter(w, m.filter); w.ldelim(); }
  if (m.isLast != null) w.uint32(16).bool(m.isLast);
}
function readReadTraceReply(r: StrictReader, outer: number): Message {
  const m: Message = { requests: [], count: 0, isNew: false, heard: [], awaited: [], silent: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.requests.push(readTracedRequest(r, r.enter())); break;
      case 16: m.count = r.uint64(); break;
      case 24: m.isNew = r.bool(); break;
      case 34: m.heard.push(r.string()); break;
      case 42: m.awaited.push(r.string()); break;
      case 50: m.silent.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReadTraceReply(w: DirectWriter, m: Message): void {
  if (m.requests != null) for (const value of m.requests) { w.uint32(10).fork(); writeTracedRequest(w, value); w.ldelim(); }
  if (m.count != null) w.uint32(16).uint64(m.count);
  if (m.isNew != null) w.uint32(24).bool(m.isNew);
  if (m.heard != null) for (const value of m.heard) w.uint32(34).string(value);
  if (m.awaited != null) for (const value of m.awaited) w.uint32(42).string(value);
  if (m.silent != null) for (const value of m.silent) w.uint32(50).string(value);
}
function readSigningKeysReply(r: StrictReader, outer: number): Message {
  const m: Message = { entries: [], tag: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.entries.push(readSigningKey(r, r.enter())); break;
      case 18: m.tag = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSigningKeysReply(w: DirectWriter, m: Message): void {
  if (m.entries != null) for (const value of m.entries) { w.uint32(10).fork(); writeSigningKey(w, value); w.ldelim(); }
  if (m.tag != null) w.uint32(18).string(m.tag);
}
function readSigningKey(r: StrictReader, outer: number): Message {
  const m: Message = { accessKey: "", owner: "", days: [], role: "", prefixes: [], policies: false, secretKey: "", untilMs: 0, objectsOnly: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.accessKey = r.string(); break;
      case 18: m.owner = r.string(); break;
      case 26: m.days.push(readDayKey(r, r.enter())); break;
      case 34: m.role = r.string(); break;
      case 42: m.prefixes.push(r.string()); break;
      case 48: m.policies = r.bool(); break;
      case 58: m.secretKey = r.string(); break;
      case 64: m.untilMs = r.uint64(); break;
      case 72: m.objectsOnly = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSigningKey(w: DirectWriter, m: Message): void {
  if (m.accessKey != null) w.uint32(10).string(m.accessKey);
  if (m.owner != null) w.uint32(18).string(m.owner);
  if (m.days != null) for (const value of m.days) { w.uint32(26).fork(); writeDayKey(w, value); w.ldelim(); }
  if (m.role != null) w.uint32(34).string(m.role);
  if (m.prefixes != null) for (const value of m.prefixes) w.uint32(42).string(value);
  if (m.policies != null) w.uint32(48).bool(m.policies);
  if (m.secretKey != null) w.uint32(58).string(m.secretKey);
  if (m.untilMs != null) w.uint32(64).uint64(m.untilMs);
  if (m.objectsOnly != null) w.uint32(72).bool(m.objectsOnly);
}
function readDayKey(r: StrictReader, outer: number): Message {
  const m: Message = { day: "", key: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.day = r.string(); break;
      case 18: m.key = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeDayKey(w: DirectWriter, m: Message): void {
  if (m.day != null) w.uint32(10).string(m.day);
  if (m.key != null) w.uint32(18).bytes(m.key);
}
function readNodeLoad(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, opsPerSec: 0, inFlight: 0, servesClients: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 17: m.opsPerSec = r.double(); break;
      case 24: m.inFlight = r.uint32(); break;
      case 32: m.servesClients = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNodeLoad(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.opsPerSec != null) w.uint32(17).double(m.opsPerSec);
  if (m.inFlight != null) w.uint32(24).uint32(m.inFlight);
  if (m.servesClients != null) w.uint32(32).bool(m.servesClients);
}
function readGetMapRequest(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeGetMapRequest(_w: DirectWriter, _m: Message): void {}
function readMapReply(r: StrictReader, outer: number): Message {
  const m: Message = { map: null, loads: [], counter: 0, wallMs: 0, version: "", grant: null, gatewayPorts: [], health: null, lastSeen: null, launch: null, timeMs: 0, clock: null, heard: [], endpoint: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.map = m.map == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.map, ClusterMap.read); break;
      case 18: m.loads.push(readNodeLoad(r, r.enter())); break;
      case 24: m.counter = r.uint64(); break;
      case 160: m.wallMs = r.int64(); break;
      case 170: m.version = r.string(); break;
      case 178: m.grant = m.grant == null && !r.merges ? readGrant(r, r.enter()) : r.merged(tag, m.grant, readGrant); break;
      case 202: m.gatewayPorts.push(readGatewayPort(r, r.enter())); break;
      case 194: m.health = m.health == null && !r.merges ? readNodeHealth(r, r.enter()) : r.merged(tag, m.health, readNodeHealth); break;
      case 186: m.lastSeen = m.lastSeen == null && !r.merges ? readLastSeen(r, r.enter()) : r.merged(tag, m.lastSeen, readLastSeen); break;
      case 210: m.launch = m.launch == null && !r.merges ? readLaunch(r, r.enter()) : r.merged(tag, m.launch, readLaunch); break;
      case 240: m.timeMs = r.int64(); break;
      case 250: m.clock = m.clock == null && !r.merges ? readClockReport(r, r.enter()) : r.merged(tag, m.clock, readClockReport); break;
      case 258: m.heard.push(readHeardDisk(r, r.enter())); break;
      case 322: m.endpoint = m.endpoint == null && !r.merges ? readS3Endpoint(r, r.enter()) : r.merged(tag, m.endpoint, readS3Endpoint); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.map === null) throw new MayBeInPieces("missing required 'map'");
  return m;
}
function writeMapReply(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); ClusterMap.write(w, m.map); w.ldelim(); }
  if (m.loads != null) for (const value of m.loads) { w.uint32(18).fork(); writeNodeLoad(w, value); w.ldelim(); }
  if (m.counter != null) w.uint32(24).uint64(m.counter);
  if (m.wallMs != null) w.uint32(160).int64(m.wallMs);
  if (m.version != null) w.uint32(170).string(m.version);
  if (m.grant != null) { w.uint32(178).fork(); writeGrant(w, m.grant); w.ldelim(); }
  if (m.lastSeen != null) { w.uint32(186).fork(); writeLastSeen(w, m.lastSeen); w.ldelim(); }
  if (m.health != null) { w.uint32(194).fork(); writeNodeHealth(w, m.health); w.ldelim(); }
  if (m.gatewayPorts != null) for (const value of m.gatewayPorts) { w.uint32(202).fork(); writeGatewayPort(w, value); w.ldelim(); }
  if (m.launch != null) { w.uint32(210).fork(); writeLaunch(w, m.launch); w.ldelim(); }
  if (m.timeMs != null) w.uint32(240).int64(m.timeMs);
  if (m.clock != null) { w.uint32(250).fork(); writeClockReport(w, m.clock); w.ldelim(); }
  if (m.heard != null) for (const value of m.heard) { w.uint32(258).fork(); writeHeardDisk(w, value); w.ldelim(); }
  if (m.endpoint != null) { w.uint32(322).fork(); writeS3Endpoint(w, m.endpoint); w.ldelim(); }
}
function readLaunch(r: StrictReader, outer: number): Message {
  const m: Message = { listed: false, unit: "", supervisedNodes: 0, unservedData: "", servedData: "", storeData: "", storeCommand: "", storeNodes: 0, helmRelease: "", beside: "", isExposed: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.listed = r.bool(); break;
      case 18: m.unit = r.string(); break;
      case 24: m.supervisedNodes = r.uint32(); break;
      case 34: m.unservedData = r.string(); break;
      case 42: m.servedData = r.string(); break;
      case 50: m.storeData = r.string(); break;
      case 58: m.storeCommand = r.string(); break;
      case 64: m.storeNodes = r.uint32(); break;
      case 74: m.helmRelease = r.string(); break;
      case 82: m.beside = r.string(); break;
      case 96: m.isExposed = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeLaunch(w: DirectWriter, m: Message): void {
  if (m.listed != null) w.uint32(8).bool(m.listed);
  if (m.unit != null) w.uint32(18).string(m.unit);
  if (m.supervisedNodes != null) w.uint32(24).uint32(m.supervisedNodes);
  if (m.unservedData != null) w.uint32(34).string(m.unservedData);
  if (m.servedData != null) w.uint32(42).string(m.servedData);
  if (m.storeData != null) w.uint32(50).string(m.storeData);
  if (m.storeCommand != null) w.uint32(58).string(m.storeCommand);
  if (m.storeNodes != null) w.uint32(64).uint32(m.storeNodes);
  if (m.helmRelease != null) w.uint32(74).string(m.helmRelease);
  if (m.beside != null) w.uint32(82).string(m.beside);
  if (m.isExposed != null) w.uint32(96).bool(m.isExposed);
}
function readLastSeen(r: StrictReader, outer: number): Message {
  const m: Message = { sinceMs: 0, accounts: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.sinceMs = r.uint64(); break;
      case 18: m.accounts.push(readSeen(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeLastSeen(w: DirectWriter, m: Message): void {
  if (m.sinceMs != null) w.uint32(8).uint64(m.sinceMs);
  if (m.accounts != null) for (const value of m.accounts) { w.uint32(18).fork(); writeSeen(w, value); w.ldelim(); }
}
function readSeen(r: StrictReader, outer: number): Message {
  const m: Message = { keyId: "", atMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.keyId = r.string(); break;
      case 16: m.atMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSeen(w: DirectWriter, m: Message): void {
  if (m.keyId != null) w.uint32(10).string(m.keyId);
  if (m.atMs != null) w.uint32(16).uint64(m.atMs);
}
function readGrant(r: StrictReader, outer: number): Message {
  const m: Message = { name: "", role: "", prefixes: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      case 18: m.role = r.string(); break;
      case 26: m.prefixes.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeGrant(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
  if (m.role != null) w.uint32(18).string(m.role);
  if (m.prefixes != null) for (const value of m.prefixes) w.uint32(26).string(value);
}
function readFollowRequest(r: StrictReader, outer: number): Message {
  const m: Message = { clusterId: "", generation: 0, life: "", supernode: "", lives: [], dryRun: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.clusterId = r.string(); break;
      case 16: m.generation = r.uint32(); break;
      case 26: m.life = r.string(); break;
      case 34: m.supernode = r.string(); break;
      case 42: m.lives.push(readRun(r, r.enter())); break;
      case 48: m.dryRun = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFollowRequest(w: DirectWriter, m: Message): void {
  if (m.clusterId != null) w.uint32(10).string(m.clusterId);
  if (m.generation != null) w.uint32(16).uint32(m.generation);
  if (m.life != null) w.uint32(26).string(m.life);
  if (m.supernode != null) w.uint32(34).string(m.supernode);
  if (m.lives != null) for (const value of m.lives) { w.uint32(42).fork(); writeRun(w, value); w.ldelim(); }
  if (m.dryRun != null) w.uint32(48).bool(m.dryRun);
}
function readFollowReply(r: StrictReader, outer: number): Message {
  const m: Message = { map: null, number: 0, diskId: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.map = m.map == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.map, ClusterMap.read); break;
      case 16: m.number = r.uint32(); break;
      case 26: m.diskId = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.map === null) throw new MayBeInPieces("missing required 'map'");
  return m;
}
function writeFollowReply(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); ClusterMap.write(w, m.map); w.ldelim(); }
  if (m.number != null) w.uint32(16).uint32(m.number);
  if (m.diskId != null) w.uint32(26).string(m.diskId);
}
function readJoinRequest(r: StrictReader, outer: number): Message {
  const m: Message = { clusterId: "", number: 0, diskId: "", grpc: "", http: "", zone: "", weight: 0, capacityBytes: 0, version: "", mapGeneration: 0, mapVersion: 0, replicas: [], runs: [], alone: false, writtenAtMs: 0, life: "", entered: 0, hostId: "", tentative: false, encrypted: false, directory: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.clusterId = r.string(); break;
      case 16: m.number = r.uint32(); break;
      case 26: m.diskId = r.string(); break;
      case 34: m.grpc = r.string(); break;
      case 42: m.http = r.string(); break;
      case 50: m.zone = r.string(); break;
      case 56: m.weight = r.uint32(); break;
      case 64: m.capacityBytes = r.uint64(); break;
      case 74: m.version = r.string(); break;
      case 80: m.mapGeneration = r.uint32(); break;
      case 136: m.mapVersion = r.uint64(); break;
      case 170: m.replicas.push(readReplicaSet(r, r.enter())); break;
      case 90: m.runs.push(readRun(r, r.enter())); break;
      case 104: m.alone = r.bool(); break;
      case 128: m.writtenAtMs = r.int64(); break;
      case 122: m.life = r.string(); break;
      case 112: m.entered = r.uint64(); break;
      case 98: m.hostId = r.string(); break;
      case 160: m.tentative = r.bool(); break;
      case 184: m.encrypted = r.bool(); break;
      case 194: m.directory = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeJoinRequest(w: DirectWriter, m: Message): void {
  if (m.clusterId != null) w.uint32(10).string(m.clusterId);
  if (m.number != null) w.uint32(16).uint32(m.number);
  if (m.diskId != null) w.uint32(26).string(m.diskId);
  if (m.grpc != null) w.uint32(34).string(m.grpc);
  if (m.http != null) w.uint32(42).string(m.http);
  if (m.zone != null) w.uint32(50).string(m.zone);
  if (m.weight != null) w.uint32(56).uint32(m.weight);
  if (m.capacityBytes != null) w.uint32(64).uint64(m.capacityBytes);
  if (m.version != null) w.uint32(74).string(m.version);
  if (m.mapGeneration != null) w.uint32(80).uint32(m.mapGeneration);
  if (m.runs != null) for (const value of m.runs) { w.uint32(90).fork(); writeRun(w, value); w.ldelim(); }
  if (m.hostId != null) w.uint32(98).string(m.hostId);
  if (m.alone != null) w.uint32(104).bool(m.alone);
  if (m.entered != null) w.uint32(112).uint64(m.entered);
  if (m.life != null) w.uint32(122).string(m.life);
  if (m.writtenAtMs != null) w.uint32(128).int64(m.writtenAtMs);
  if (m.mapVersion != null) w.uint32(136).uint64(m.mapVersion);
  if (m.tentative != null) w.uint32(160).bool(m.tentative);
  if (m.replicas != null) for (const value of m.replicas) { w.uint32(170).fork(); writeReplicaSet(w, value); w.ldelim(); }
  if (m.encrypted != null) w.uint32(184).bool(m.encrypted);
  if (m.directory != null) w.uint32(194).string(m.directory);
}
function readJoinReply(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, map: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 18: m.map = m.map == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.map, ClusterMap.read); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.map === null) throw new MayBeInPieces("missing required 'map'");
  return m;
}
function writeJoinReply(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  { w.uint32(18).fork(); ClusterMap.write(w, m.map); w.ldelim(); }
}
function readHeartbeatRequest(r: StrictReader, outer: number): Message {
  const m: Message = { clusterId: "", load: null, mapVersion: 0, mapGeneration: 0, usedBytes: 0, savedBytes: 0, fileSystem: null, leftoverPartitions: 0, capacityBytes: 0, freeBytes: 0, lacksInodes: false, lacksSimd: false, oldDatabase: null, leaving: false, catchingUp: 0, reads: 0, writes: 0, peers: [], badCopiesFound: 0, badCopiesRepaired: 0, olderCopiesFound: 0, alarms: [], version: "", run: "", wantsRest: false, serial: 0, commits: 0, life: "", encrypted: false, mapEncrypted: false, audit: null, strangers: [], garbage: null, storage: null, health: null, copyBytes: 0, workers: [], callers: [], readTimes: [], writeTimes: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.clusterId = r.string(); break;
      case 18: m.load = m.load == null && !r.merges ? readNodeLoad(r, r.enter()) : r.merged(tag, m.load, readNodeLoad); break;
      case 24: m.mapVersion = r.uint64(); break;
      case 32: m.mapGeneration = r.uint32(); break;
      case 40: m.usedBytes = r.uint64(); break;
      case 880: m.savedBytes = r.uint64(); break;
      case 890: m.fileSystem = m.fileSystem == null && !r.merges ? readFileSystemUse(r, r.enter()) : r.merged(tag, m.fileSystem, readFileSystemUse); break;
      case 896: m.leftoverPartitions = r.uint32(); break;
      case 48: m.capacityBytes = r.uint64(); break;
      case 56: m.freeBytes = r.uint64(); break;
      case 760: m.lacksInodes = r.bool(); break;
      case 1120: m.lacksSimd = r.bool(); break;
      case 770: m.oldDatabase = m.oldDatabase == null && !r.merges ? readOldDatabase(r, r.enter()) : r.merged(tag, m.oldDatabase, readOldDatabase); break;
      case 72: m.leaving = r.bool(); break;
      case 80: m.catchingUp = r.uint64(); break;
      case 88: m.reads = r.uint64(); break;
      case 96: m.writes = r.uint64(); break;
      case 106: m.peers.push(readPeerTimes(r, r.enter())); break;
      case 160: m.badCopiesFound = r.uint64(); break;
      case 168: m.badCopiesRepaired = r.uint64(); break;
      case 776: m.olderCopiesFound = r.uint64(); break;
      case 178: m.alarms.push(readAlarm(r, r.enter())); break;
      case 186: m.version = r.string(); break;
      case 194: m.run = r.string(); break;
      case 960: m.wantsRest = r.bool(); break;
      case 648: m.serial = r.uint64(); break;
      case 200: m.commits = r.uint64(); break;
      case 210: m.life = r.string(); break;
      case 416: m.encrypted = r.bool(); break;
      case 424: m.mapEncrypted = r.bool(); break;
      case 226: m.audit = m.audit == null && !r.merges ? readSeal(r, r.enter()) : r.merged(tag, m.audit, readSeal); break;
      case 234: m.strangers.push(r.string()); break;
      case 242: m.garbage = m.garbage == null && !r.merges ? readGarbage(r, r.enter()) : r.merged(tag, m.garbage, readGarbage); break;
      case 482: m.storage = m.storage == null && !r.merges ? readStorageReport(r, r.enter()) : r.merged(tag, m.storage, readStorageReport); break;
      case 562: m.health = m.health == null && !r.merges ? readNodeHealth(r, r.enter()) : r.merged(tag, m.health, readNodeHealth); break;
      case 568: m.copyBytes = r.uint64(); break;
      case 642: m.workers.push(readWorkerReport(r, r.enter())); break;
      case 250: m.callers.push(r.string()); break;
      case 322: case 320: r.uint64s(tag, m.readTimes); break;
      case 330: case 328: r.uint64s(tag, m.writeTimes); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.load === null) throw new MayBeInPieces("missing required 'load'");
  return m;
}
function writeHeartbeatRequest(w: DirectWriter, m: Message): void {
  if (m.clusterId != null) w.uint32(10).string(m.clusterId);
  { w.uint32(18).fork(); writeNodeLoad(w, m.load); w.ldelim(); }
  if (m.mapVersion != null) w.uint32(24).uint64(m.mapVersion);
  if (m.mapGeneration != null) w.uint32(32).uint32(m.mapGeneration);
  if (m.usedBytes != null) w.uint32(40).uint64(m.usedBytes);
  if (m.capacityBytes != null) w.uint32(48).uint64(m.capacityBytes);
  if (m.freeBytes != null) w.uint32(56).uint64(m.freeBytes);
  if (m.leaving != null) w.uint32(72).bool(m.leaving);
  if (m.catchingUp != null) w.uint32(80).uint64(m.catchingUp);
  if (m.reads != null) w.uint32(88).uint64(m.reads);
  if (m.writes != null) w.uint32(96).uint64(m.writes);
  if (m.peers != null) for (const value of m.peers) { w.uint32(106).fork(); writePeerTimes(w, value); w.ldelim(); }
  if (m.badCopiesFound != null) w.uint32(160).uint64(m.badCopiesFound);
  if (m.badCopiesRepaired != null) w.uint32(168).uint64(m.badCopiesRepaired);
  if (m.alarms != null) for (const value of m.alarms) { w.uint32(178).fork(); writeAlarm(w, value); w.ldelim(); }
  if (m.version != null) w.uint32(186).string(m.version);
  if (m.run != null) w.uint32(194).string(m.run);
  if (m.commits != null) w.uint32(200).uint64(m.commits);
  if (m.life != null) w.uint32(210).string(m.life);
  if (m.audit != null) { w.uint32(226).fork(); writeSeal(w, m.audit); w.ldelim(); }
  if (m.strangers != null) for (const value of m.strangers) w.uint32(234).string(value);
  if (m.garbage != null) { w.uint32(242).fork(); writeGarbage(w, m.garbage); w.ldelim(); }
  if (m.callers != null) for (const value of m.callers) w.uint32(250).string(value);
  if (m.readTimes?.length > 0) { w.uint32(322).fork(); for (const value of m.readTimes) w.uint64(value); w.ldelim(); }
  if (m.writeTimes?.length > 0) { w.uint32(330).fork(); for (const value of m.writeTimes) w.uint64(value); w.ldelim(); }
  if (m.encrypted != null) w.uint32(416).bool(m.encrypted);
  if (m.mapEncrypted != null) w.uint32(424).bool(m.mapEncrypted);
  if (m.storage != null) { w.uint32(482).fork(); writeStorageReport(w, m.storage); w.ldelim(); }
  if (m.health != null) { w.uint32(562).fork(); writeNodeHealth(w, m.health); w.ldelim(); }
  if (m.copyBytes != null) w.uint32(568).uint64(m.copyBytes);
  if (m.workers != null) for (const value of m.workers) { w.uint32(642).fork(); writeWorkerReport(w, value); w.ldelim(); }
  if (m.serial != null) w.uint32(648).uint64(m.serial);
  if (m.lacksInodes != null) w.uint32(760).bool(m.lacksInodes);
  if (m.oldDatabase != null) { w.uint32(770).fork(); writeOldDatabase(w, m.oldDatabase); w.ldelim(); }
  if (m.olderCopiesFound != null) w.uint32(776).uint64(m.olderCopiesFound);
  if (m.savedBytes != null) w.uint32(880).uint64(m.savedBytes);
  if (m.fileSystem != null) { w.uint32(890).fork(); writeFileSystemUse(w, m.fileSystem); w.ldelim(); }
  if (m.leftoverPartitions != null) w.uint32(896).uint32(m.leftoverPartitions);
  if (m.wantsRest != null) w.uint32(960).bool(m.wantsRest);
  if (m.lacksSimd != null) w.uint32(1120).bool(m.lacksSimd);
}
function readWorkerReport(r: StrictReader, outer: number): Message {
  const m: Message = { name: "", state: "", unit: "", done: 0, remaining: 0, failures: 0, lastError: "", lastErrorAgeMs: 0, overdueMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      case 18: m.state = r.string(); break;
      case 26: m.unit = r.string(); break;
      case 32: m.done = r.uint64(); break;
      case 40: m.remaining = r.uint64(); break;
      case 48: m.failures = r.uint64(); break;
      case 58: m.lastError = r.string(); break;
      case 64: m.lastErrorAgeMs = r.uint64(); break;
      case 72: m.overdueMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeWorkerReport(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
  if (m.state != null) w.uint32(18).string(m.state);
  if (m.unit != null) w.uint32(26).string(m.unit);
  if (m.done != null) w.uint32(32).uint64(m.done);
  if (m.remaining != null) w.uint32(40).uint64(m.remaining);
  if (m.failures != null) w.uint32(48).uint64(m.failures);
  if (m.lastError != null) w.uint32(58).string(m.lastError);
  if (m.lastErrorAgeMs != null) w.uint32(64).uint64(m.lastErrorAgeMs);
  if (m.overdueMs != null) w.uint32(72).uint64(m.overdueMs);
}
function readSeal(r: StrictReader, outer: number): Message {
  const m: Message = { batch: 0, hash: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.batch = r.uint64(); break;
      case 18: m.hash = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSeal(w: DirectWriter, m: Message): void {
  if (m.batch != null) w.uint32(8).uint64(m.batch);
  if (m.hash != null) w.uint32(18).string(m.hash);
}
function readAuditRequest(r: StrictReader, outer: number): Message {
  const m: Message = { from: "", sinceMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.from = r.string(); break;
      case 16: m.sinceMs = r.int64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAuditRequest(w: DirectWriter, m: Message): void {
  if (m.from != null) w.uint32(10).string(m.from);
  if (m.sinceMs != null) w.uint32(16).int64(m.sinceMs);
}
function readAuditPage(r: StrictReader, outer: number): Message {
  const m: Message = { lines: NO_BYTES, next: "", written: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.lines = r.bytes(); break;
      case 18: m.next = r.string(); break;
      case 26: m.written = m.written == null && !r.merges ? readSeal(r, r.enter()) : r.merged(tag, m.written, readSeal); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAuditPage(w: DirectWriter, m: Message): void {
  if (m.lines != null) w.uint32(10).bytes(m.lines);
  if (m.next != null) w.uint32(18).string(m.next);
  if (m.written != null) { w.uint32(26).fork(); writeSeal(w, m.written); w.ldelim(); }
}
function readOldDatabase(r: StrictReader, outer: number): Message {
  const m: Message = { usedBytes: 0, reusableBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.usedBytes = r.uint64(); break;
      case 16: m.reusableBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeOldDatabase(w: DirectWriter, m: Message): void {
  if (m.usedBytes != null) w.uint32(8).uint64(m.usedBytes);
  if (m.reusableBytes != null) w.uint32(16).uint64(m.reusableBytes);
}
function readGarbage(r: StrictReader, outer: number): Message {
  const m: Message = { orphanChunks: 0, orphanBytes: 0, doomedChunks: 0, doomedBytes: 0, tombstones: 0, collectedChunks: 0, collectedBytes: 0, erasedTombstones: 0, waitsFor: "", uploadChunks: 0, uploadBytes: 0, trashReachMs: 0, isCounting: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.orphanChunks = r.uint64(); break;
      case 16: m.orphanBytes = r.uint64(); break;
      case 24: m.doomedChunks = r.uint64(); break;
      case 32: m.doomedBytes = r.uint64(); break;
      case 40: m.tombstones = r.uint64(); break;
      case 48: m.collectedChunks = r.uint64(); break;
      case 56: m.collectedBytes = r.uint64(); break;
      case 64: m.erasedTombstones = r.uint64(); break;
      case 74: m.waitsFor = r.string(); break;
      case 80: m.uploadChunks = r.uint64(); break;
      case 88: m.uploadBytes = r.uint64(); break;
      case 96: m.trashReachMs = r.uint64(); break;
      case 104: m.isCounting = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeGarbage(w: DirectWriter, m: Message): void {
  if (m.orphanChunks != null) w.uint32(8).uint64(m.orphanChunks);
  if (m.orphanBytes != null) w.uint32(16).uint64(m.orphanBytes);
  if (m.doomedChunks != null) w.uint32(24).uint64(m.doomedChunks);
  if (m.doomedBytes != null) w.uint32(32).uint64(m.doomedBytes);
  if (m.tombstones != null) w.uint32(40).uint64(m.tombstones);
  if (m.collectedChunks != null) w.uint32(48).uint64(m.collectedChunks);
  if (m.collectedBytes != null) w.uint32(56).uint64(m.collectedBytes);
  if (m.erasedTombstones != null) w.uint32(64).uint64(m.erasedTombstones);
  if (m.waitsFor != null) w.uint32(74).string(m.waitsFor);
  if (m.uploadChunks != null) w.uint32(80).uint64(m.uploadChunks);
  if (m.uploadBytes != null) w.uint32(88).uint64(m.uploadBytes);
  if (m.trashReachMs != null) w.uint32(96).uint64(m.trashReachMs);
  if (m.isCounting != null) w.uint32(104).bool(m.isCounting);
}
function readAlarm(r: StrictReader, outer: number): Message {
  const m: Message = { kind: "", count: 0, words: [], paths: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.kind = r.string(); break;
      case 16: m.count = r.uint32(); break;
      case 26: m.words.push(r.string()); break;
      case 34: m.paths.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAlarm(w: DirectWriter, m: Message): void {
  if (m.kind != null) w.uint32(10).string(m.kind);
  if (m.count != null) w.uint32(16).uint32(m.count);
  if (m.words != null) for (const value of m.words) w.uint32(26).string(value);
  if (m.paths != null) for (const value of m.paths) w.uint32(34).string(value);
}
function readPeerTimes(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, lookUpMs: 0, acceptMs: 0, lookUpDeviationMs: 0, acceptDeviationMs: 0, isLookUpOld: false, isAcceptOld: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 17: m.lookUpMs = r.double(); break;
      case 25: m.acceptMs = r.double(); break;
      case 33: m.lookUpDeviationMs = r.double(); break;
      case 41: m.acceptDeviationMs = r.double(); break;
      case 48: m.isLookUpOld = r.bool(); break;
      case 56: m.isAcceptOld = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writePeerTimes(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.lookUpMs != null) w.uint32(17).double(m.lookUpMs);
  if (m.acceptMs != null) w.uint32(25).double(m.acceptMs);
  if (m.lookUpDeviationMs != null) w.uint32(33).double(m.lookUpDeviationMs);
  if (m.acceptDeviationMs != null) w.uint32(41).double(m.acceptDeviationMs);
  if (m.isLookUpOld != null) w.uint32(48).bool(m.isLookUpOld);
  if (m.isAcceptOld != null) w.uint32(56).bool(m.isAcceptOld);
}
function readHeartbeatReply(r: StrictReader, outer: number): Message {
  const m: Message = { map: null, loads: [], newestSerial: 0, restMs: 0, movesRequested: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.map = m.map == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.map, ClusterMap.read); break;
      case 18: m.loads.push(readNodeLoad(r, r.enter())); break;
      case 24: m.newestSerial = r.uint64(); break;
      case 88: m.restMs = r.uint32(); break;
      case 80: m.movesRequested = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeHeartbeatReply(w: DirectWriter, m: Message): void {
  if (m.map != null) { w.uint32(10).fork(); ClusterMap.write(w, m.map); w.ldelim(); }
  if (m.loads != null) for (const value of m.loads) { w.uint32(18).fork(); writeNodeLoad(w, value); w.ldelim(); }
  if (m.newestSerial != null) w.uint32(24).uint64(m.newestSerial);
  if (m.movesRequested != null) w.uint32(80).bool(m.movesRequested);
  if (m.restMs != null) w.uint32(88).uint32(m.restMs);
}
function readFileSystemUse(r: StrictReader, outer: number): Message {
  const m: Message = { device: "", usedBytes: 0, dataDir: "", quarantinedBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.device = r.string(); break;
      case 16: m.usedBytes = r.uint64(); break;
      case 26: m.dataDir = r.string(); break;
      case 32: m.quarantinedBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFileSystemUse(w: DirectWriter, m: Message): void {
  if (m.device != null) w.uint32(10).string(m.device);
  if (m.usedBytes != null) w.uint32(16).uint64(m.usedBytes);
  if (m.dataDir != null) w.uint32(26).string(m.dataDir);
  if (m.quarantinedBytes != null) w.uint32(32).uint64(m.quarantinedBytes);
}
function readListRequest(r: StrictReader, outer: number): Message {
  const m: Message = { prefix: "", recursive: false, node: 0, limit: 0, after: "", eventual: false, kind: 0, restorable: false, withoutMoved: false, known: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.prefix = r.string(); break;
      case 16: m.recursive = r.bool(); break;
      case 24: m.node = r.uint32(); break;
      case 32: m.limit = r.uint32(); break;
      case 42: m.after = r.string(); break;
      case 48: m.eventual = r.bool(); break;
      case 56: m.kind = r.enum("ListKind", [0,1]); break;
      case 64: m.restorable = r.bool(); break;
      case 72: m.withoutMoved = r.bool(); break;
      case 162: m.known = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeListRequest(w: DirectWriter, m: Message): void {
  if (m.prefix != null) w.uint32(10).string(m.prefix);
  if (m.recursive != null) w.uint32(16).bool(m.recursive);
  if (m.node != null) w.uint32(24).uint32(m.node);
  if (m.limit != null) w.uint32(32).uint32(m.limit);
  if (m.after != null) w.uint32(42).string(m.after);
  if (m.eventual != null) w.uint32(48).bool(m.eventual);
  if (m.kind != null) w.uint32(56).int32(m.kind);
  if (m.restorable != null) w.uint32(64).bool(m.restorable);
  if (m.withoutMoved != null) w.uint32(72).bool(m.withoutMoved);
  if (m.known != null) w.uint32(162).string(m.known);
}
function readListEntry(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", directory: false, sizeBytes: 0, version: 0, modifiedAtMs: 0, writtenAtMs: 0, by: "", checksum: "", link: false, moved: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.directory = r.bool(); break;
      case 24: m.sizeBytes = r.uint64(); break;
      case 32: m.version = r.uint64(); break;
      case 40: m.modifiedAtMs = r.int64(); break;
      case 48: m.writtenAtMs = r.int64(); break;
      case 58: m.by = r.string(); break;
      case 66: m.checksum = r.string(); break;
      case 72: m.link = r.bool(); break;
      case 80: m.moved = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeListEntry(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.directory != null) w.uint32(16).bool(m.directory);
  if (m.sizeBytes != null) w.uint32(24).uint64(m.sizeBytes);
  if (m.version != null) w.uint32(32).uint64(m.version);
  if (m.modifiedAtMs != null) w.uint32(40).int64(m.modifiedAtMs);
  if (m.writtenAtMs != null) w.uint32(48).int64(m.writtenAtMs);
  if (m.by != null) w.uint32(58).string(m.by);
  if (m.checksum != null) w.uint32(66).string(m.checksum);
  if (m.link != null) w.uint32(72).bool(m.link);
  if (m.moved != null) w.uint32(80).bool(m.moved);
}
function readListReply(r: StrictReader, outer: number): Message {
  const m: Message = { entries: [], more: false, incomplete: "", ageMs: 0, prefixIsFile: false, tag: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.entries.push(readListEntry(r, r.enter())); break;
      case 16: m.more = r.bool(); break;
      case 26: m.incomplete = r.string(); break;
      case 32: m.ageMs = r.uint64(); break;
      case 40: m.prefixIsFile = r.bool(); break;
      case 162: m.tag = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeListReply(w: DirectWriter, m: Message): void {
  if (m.entries != null) for (const value of m.entries) { w.uint32(10).fork(); writeListEntry(w, value); w.ldelim(); }
  if (m.more != null) w.uint32(16).bool(m.more);
  if (m.incomplete != null) w.uint32(26).string(m.incomplete);
  if (m.ageMs != null) w.uint32(32).uint64(m.ageMs);
  if (m.prefixIsFile != null) w.uint32(40).bool(m.prefixIsFile);
  if (m.tag != null) w.uint32(162).string(m.tag);
}
function readNamesRequest(r: StrictReader, outer: number): Message {
  const m: Message = { prefix: "", delimiter: "", after: "", limit: 0, deleted: false, eventual: false, times: false, subdirectories: false, stamps: false, unchangedSinceMs: 0, soleOperations: false, deletedSinceMs: 0, settled: false, known: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.prefix = r.string(); break;
      case 18: m.delimiter = r.string(); break;
      case 26: m.after = r.string(); break;
      case 32: m.limit = r.uint32(); break;
      case 40: m.deleted = r.bool(); break;
      case 48: m.eventual = r.bool(); break;
      case 80: m.times = r.bool(); break;
      case 88: m.subdirectories = r.bool(); break;
      case 96: m.stamps = r.bool(); break;
      case 104: m.unchangedSinceMs = r.int64(); break;
      case 112: m.soleOperations = r.bool(); break;
      case 120: m.deletedSinceMs = r.int64(); break;
      case 128: m.settled = r.bool(); break;
      case 162: m.known = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNamesRequest(w: DirectWriter, m: Message): void {
  if (m.prefix != null) w.uint32(10).string(m.prefix);
  if (m.delimiter != null) w.uint32(18).string(m.delimiter);
  if (m.after != null) w.uint32(26).string(m.after);
  if (m.limit != null) w.uint32(32).uint32(m.limit);
  if (m.deleted != null) w.uint32(40).bool(m.deleted);
  if (m.eventual != null) w.uint32(48).bool(m.eventual);
  if (m.times != null) w.uint32(80).bool(m.times);
  if (m.subdirectories != null) w.uint32(88).bool(m.subdirectories);
  if (m.stamps != null) w.uint32(96).bool(m.stamps);
  if (m.unchangedSinceMs != null) w.uint32(104).int64(m.unchangedSinceMs);
  if (m.soleOperations != null) w.uint32(112).bool(m.soleOperations);
  if (m.deletedSinceMs != null) w.uint32(120).int64(m.deletedSinceMs);
  if (m.settled != null) w.uint32(128).bool(m.settled);
  if (m.known != null) w.uint32(162).string(m.known);
}
function readNameEntry(r: StrictReader, outer: number): Message {
  const m: Message = { name: "", group: false, deleted: false, sizeBytes: 0, version: 0, writtenAtMs: 0, modifiedAtMs: 0, checksum: "", etag: "", labels: 0, changedAtUs: 0, stamp: "", hasUnchanged: false, soleOperation: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      case 16: m.group = r.bool(); break;
      case 24: m.deleted = r.bool(); break;
      case 32: m.sizeBytes = r.uint64(); break;
      case 40: m.version = r.uint64(); break;
      case 48: m.writtenAtMs = r.int64(); break;
      case 56: m.modifiedAtMs = r.int64(); break;
      case 66: m.checksum = r.string(); break;
      case 74: m.etag = r.string(); break;
      case 80: m.labels = r.uint32(); break;
      case 120: m.changedAtUs = r.int64(); break;
      case 130: m.stamp = r.string(); break;
      case 136: m.hasUnchanged = r.bool(); break;
      case 146: m.soleOperation = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNameEntry(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
  if (m.group != null) w.uint32(16).bool(m.group);
  if (m.deleted != null) w.uint32(24).bool(m.deleted);
  if (m.sizeBytes != null) w.uint32(32).uint64(m.sizeBytes);
  if (m.version != null) w.uint32(40).uint64(m.version);
  if (m.writtenAtMs != null) w.uint32(48).int64(m.writtenAtMs);
  if (m.modifiedAtMs != null) w.uint32(56).int64(m.modifiedAtMs);
  if (m.checksum != null) w.uint32(66).string(m.checksum);
  if (m.etag != null) w.uint32(74).string(m.etag);
  if (m.labels != null) w.uint32(80).uint32(m.labels);
  if (m.changedAtUs != null) w.uint32(120).int64(m.changedAtUs);
  if (m.stamp != null) w.uint32(130).string(m.stamp);
  if (m.hasUnchanged != null) w.uint32(136).bool(m.hasUnchanged);
  if (m.soleOperation != null) w.uint32(146).string(m.soleOperation);
}
function readNamePage(r: StrictReader, outer: number): Message {
  const m: Message = { entries: [], more: false, incomplete: "", changedAtUs: 0, tag: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.entries.push(readNameEntry(r, r.enter())); break;
      case 16: m.more = r.bool(); break;
      case 26: m.incomplete = r.string(); break;
      case 80: m.changedAtUs = r.int64(); break;
      case 162: m.tag = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNamePage(w: DirectWriter, m: Message): void {
  if (m.entries != null) for (const value of m.entries) { w.uint32(10).fork(); writeNameEntry(w, value); w.ldelim(); }
  if (m.more != null) w.uint32(16).bool(m.more);
  if (m.incomplete != null) w.uint32(26).string(m.incomplete);
  if (m.changedAtUs != null) w.uint32(80).int64(m.changedAtUs);
  if (m.tag != null) w.uint32(162).string(m.tag);
}
function readWatchRequest(r: StrictReader, outer: number): Message {
  const m: Message = { prefix: "", after: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.prefix = r.string(); break;
      case 18: m.after = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeWatchRequest(w: DirectWriter, m: Message): void {
  if (m.prefix != null) w.uint32(10).string(m.prefix);
  if (m.after != null) w.uint32(18).string(m.after);
}
function readWatchedFile(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", version: 0, first: 0, deleted: false, sizeBytes: 0, modifiedAtMs: 0, writtenAtMs: 0, by: "", checksum: "", link: false, position: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.version = r.uint64(); break;
      case 24: m.first = r.uint64(); break;
      case 32: m.deleted = r.bool(); break;
      case 40: m.sizeBytes = r.uint64(); break;
      case 48: m.modifiedAtMs = r.int64(); break;
      case 56: m.writtenAtMs = r.int64(); break;
      case 66: m.by = r.string(); break;
      case 74: m.checksum = r.string(); break;
      case 80: m.link = r.bool(); break;
      case 90: m.position = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeWatchedFile(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.first != null) w.uint32(24).uint64(m.first);
  if (m.deleted != null) w.uint32(32).bool(m.deleted);
  if (m.sizeBytes != null) w.uint32(40).uint64(m.sizeBytes);
  if (m.modifiedAtMs != null) w.uint32(48).int64(m.modifiedAtMs);
  if (m.writtenAtMs != null) w.uint32(56).int64(m.writtenAtMs);
  if (m.by != null) w.uint32(66).string(m.by);
  if (m.checksum != null) w.uint32(74).string(m.checksum);
  if (m.link != null) w.uint32(80).bool(m.link);
  if (m.position != null) w.uint32(90).string(m.position);
}
function readWatchReply(r: StrictReader, outer: number): Message {
  const m: Message = { files: [], position: "", gap: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.files.push(readWatchedFile(r, r.enter())); break;
      case 18: m.position = r.string(); break;
      case 26: m.gap = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeWatchReply(w: DirectWriter, m: Message): void {
  if (m.files != null) for (const value of m.files) { w.uint32(10).fork(); writeWatchedFile(w, value); w.ldelim(); }
  if (m.position != null) w.uint32(18).string(m.position);
  if (m.gap != null) w.uint32(26).string(m.gap);
}
function readRevisionsRequest(r: StrictReader, outer: number): Message {
  const m: Message = { prefix: "", after: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.prefix = r.string(); break;
      case 18: m.after = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRevisionsRequest(w: DirectWriter, m: Message): void {
  if (m.prefix != null) w.uint32(10).string(m.prefix);
  if (m.after != null) w.uint32(18).string(m.after);
}
function readRevisionsReply(r: StrictReader, outer: number): Message {
  const m: Message = { paths: [], position: "", gap: false, more: false, complete: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.paths.push(r.string()); break;
      case 18: m.position = r.string(); break;
      case 24: m.gap = r.bool(); break;
      case 32: m.more = r.bool(); break;
      case 40: m.complete = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRevisionsReply(w: DirectWriter, m: Message): void {
  if (m.paths != null) for (const value of m.paths) w.uint32(10).string(value);
  if (m.position != null) w.uint32(18).string(m.position);
  if (m.gap != null) w.uint32(24).bool(m.gap);
  if (m.more != null) w.uint32(32).bool(m.more);
  if (m.complete != null) w.uint32(40).bool(m.complete);
}
function readUsageRequest(r: StrictReader, outer: number): Message {
  const m: Message = { prefix: "", reclaimable: false, versionedSinceMs: 0, forQuota: false, past: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.prefix = r.string(); break;
      case 240: m.reclaimable = r.bool(); break;
      case 248: m.versionedSinceMs = r.uint64(); break;
      case 320: m.forQuota = r.bool(); break;
      case 328: m.past = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeUsageRequest(w: DirectWriter, m: Message): void {
  if (m.prefix != null) w.uint32(10).string(m.prefix);
  if (m.reclaimable != null) w.uint32(240).bool(m.reclaimable);
  if (m.versionedSinceMs != null) w.uint32(248).uint64(m.versionedSinceMs);
  if (m.forQuota != null) w.uint32(320).bool(m.forQuota);
  if (m.past != null) w.uint32(328).bool(m.past);
}
function readUsageReply(r: StrictReader, outer: number): Message {
  const m: Message = { files: 0, sizeBytes: 0, storedBytes: 0, incomplete: "", savedBytes: 0, reclaimable: [], earlierTrashBytes: 0, oldNames: null, wholeSinceMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.files = r.uint64(); break;
      case 16: m.sizeBytes = r.uint64(); break;
      case 24: m.storedBytes = r.uint64(); break;
      case 34: m.incomplete = r.string(); break;
      case 40: m.savedBytes = r.uint64(); break;
      case 242: m.reclaimable.push(readReclaimable(r, r.enter())); break;
      case 248: m.earlierTrashBytes = r.uint64(); break;
      case 258: m.oldNames = m.oldNames == null && !r.merges ? readOldNames(r, r.enter()) : r.merged(tag, m.oldNames, readOldNames); break;
      case 264: m.wholeSinceMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeUsageReply(w: DirectWriter, m: Message): void {
  if (m.files != null) w.uint32(8).uint64(m.files);
  if (m.sizeBytes != null) w.uint32(16).uint64(m.sizeBytes);
  if (m.storedBytes != null) w.uint32(24).uint64(m.storedBytes);
  if (m.incomplete != null) w.uint32(34).string(m.incomplete);
  if (m.savedBytes != null) w.uint32(40).uint64(m.savedBytes);
  if (m.reclaimable != null) for (const value of m.reclaimable) { w.uint32(242).fork(); writeReclaimable(w, value); w.ldelim(); }
  if (m.earlierTrashBytes != null) w.uint32(248).uint64(m.earlierTrashBytes);
  if (m.oldNames != null) { w.uint32(258).fork(); writeOldNames(w, m.oldNames); w.ldelim(); }
  if (m.wholeSinceMs != null) w.uint32(264).uint64(m.wholeSinceMs);
}
function readOldNames(r: StrictReader, outer: number): Message {
  const m: Message = { files: 0, sizeBytes: 0, storedBytes: 0, savedBytes: 0, allSavedBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.files = r.uint64(); break;
      case 16: m.sizeBytes = r.uint64(); break;
      case 24: m.storedBytes = r.uint64(); break;
      case 32: m.savedBytes = r.uint64(); break;
      case 40: m.allSavedBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeOldNames(w: DirectWriter, m: Message): void {
  if (m.files != null) w.uint32(8).uint64(m.files);
  if (m.sizeBytes != null) w.uint32(16).uint64(m.sizeBytes);
  if (m.storedBytes != null) w.uint32(24).uint64(m.storedBytes);
  if (m.savedBytes != null) w.uint32(32).uint64(m.savedBytes);
  if (m.allSavedBytes != null) w.uint32(40).uint64(m.allSavedBytes);
}
function readReclaimable(r: StrictReader, outer: number): Message {
  const m: Message = { why: "", count: 0, sizeBytes: 0, when: "", savedBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.why = r.string(); break;
      case 16: m.count = r.uint64(); break;
      case 24: m.sizeBytes = r.uint64(); break;
      case 34: m.when = r.string(); break;
      case 40: m.savedBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReclaimable(w: DirectWriter, m: Message): void {
  if (m.why != null) w.uint32(10).string(m.why);
  if (m.count != null) w.uint32(16).uint64(m.count);
  if (m.sizeBytes != null) w.uint32(24).uint64(m.sizeBytes);
  if (m.when != null) w.uint32(34).string(m.when);
  if (m.savedBytes != null) w.uint32(40).uint64(m.savedBytes);
}
function readBackupRequest(r: StrictReader, outer: number): Message {
  const m: Message = { willConfirm: false, isConfirmation: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.willConfirm = r.bool(); break;
      case 16: m.isConfirmation = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeBackupRequest(w: DirectWriter, m: Message): void {
  if (m.willConfirm != null) w.uint32(8).bool(m.willConfirm);
  if (m.isConfirmation != null) w.uint32(16).bool(m.isConfirmation);
}
function readBackupReply(r: StrictReader, outer: number): Message {
  const m: Message = { file: NO_BYTES, clusterId: "", generation: 0, mapVersion: 0, nodes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.file = r.bytes(); break;
      case 18: m.clusterId = r.string(); break;
      case 24: m.generation = r.uint32(); break;
      case 32: m.mapVersion = r.uint64(); break;
      case 40: m.nodes = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeBackupReply(w: DirectWriter, m: Message): void {
  if (m.file != null) w.uint32(10).bytes(m.file);
  if (m.clusterId != null) w.uint32(18).string(m.clusterId);
  if (m.generation != null) w.uint32(24).uint32(m.generation);
  if (m.mapVersion != null) w.uint32(32).uint64(m.mapVersion);
  if (m.nodes != null) w.uint32(40).uint32(m.nodes);
}
function readStatusRequest(r: StrictReader, outer: number): Message {
  const m: Message = { eventual: false, partitions: false, peers: false, workers: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.eventual = r.bool(); break;
      case 160: m.partitions = r.bool(); break;
      case 168: m.peers = r.bool(); break;
      case 640: m.workers = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeStatusRequest(w: DirectWriter, m: Message): void {
  if (m.eventual != null) w.uint32(8).bool(m.eventual);
  if (m.partitions != null) w.uint32(160).bool(m.partitions);
  if (m.peers != null) w.uint32(168).bool(m.peers);
  if (m.workers != null) w.uint32(640).bool(m.workers);
}
function readNodeStatus(r: StrictReader, outer: number): Message {
  const m: Message = { node: null, directory: "", files: 0, bytes: 0, capacityBytes: 0, leads: 0, opsPerSec: 0, catchingUp: 0, usedBytes: 0, savedBytes: 0, fileSystem: null, leftoverPartitions: 0, rowBytes: 0, partitions: 0, badCopiesFound: 0, badCopiesRepaired: 0, olderCopiesFound: 0, suspicion: 0, flaps: 0, heldForMs: 0, freeBytes: 0, lacksInodes: false, lacksSimd: false, oldDatabase: null, version: "", peers: [], shards: 0, shardBytes: 0, rebuiltBytes: 0, health: null, mayHoldShards: false, workers: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.node = m.node == null && !r.merges ? readNode(r, r.enter()) : r.merged(tag, m.node, readNode); break;
      case 1202: m.directory = r.string(); break;
      case 16: m.files = r.uint64(); break;
      case 24: m.bytes = r.uint64(); break;
      case 32: m.capacityBytes = r.uint64(); break;
      case 40: m.leads = r.uint32(); break;
      case 49: m.opsPerSec = r.double(); break;
      case 56: m.catchingUp = r.uint64(); break;
      case 64: m.usedBytes = r.uint64(); break;
      case 880: m.savedBytes = r.uint64(); break;
      case 890: m.fileSystem = m.fileSystem == null && !r.merges ? readFileSystemUse(r, r.enter()) : r.merged(tag, m.fileSystem, readFileSystemUse); break;
      case 896: m.leftoverPartitions = r.uint32(); break;
      case 904: m.rowBytes = r.uint64(); break;
      case 72: m.partitions = r.uint32(); break;
      case 160: m.badCopiesFound = r.uint64(); break;
      case 168: m.badCopiesRepaired = r.uint64(); break;
      case 776: m.olderCopiesFound = r.uint64(); break;
      case 177: m.suspicion = r.double(); break;
      case 184: m.flaps = r.uint32(); break;
      case 192: m.heldForMs = r.uint64(); break;
      case 200: m.freeBytes = r.uint64(); break;
      case 760: m.lacksInodes = r.bool(); break;
      case 1120: m.lacksSimd = r.bool(); break;
      case 770: m.oldDatabase = m.oldDatabase == null && !r.merges ? readOldDatabase(r, r.enter()) : r.merged(tag, m.oldDatabase, readOldDatabase); break;
      case 210: m.version = r.string(); break;
      case 218: m.peers.push(readPeerTimes(r, r.enter())); break;
      case 320: m.shards = r.uint64(); break;
      case 328: m.shardBytes = r.uint64(); break;
      case 336: m.rebuiltBytes = r.uint64(); break;
      case 402: m.health = m.health == null && !r.merges ? readNodeHealth(r, r.enter()) : r.merged(tag, m.health, readNodeHealth); break;
      case 344: m.mayHoldShards = r.bool(); break;
      case 642: m.workers.push(readWorkerReport(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.node === null) throw new MayBeInPieces("missing required 'node'");
  return m;
}
function writeNodeStatus(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeNode(w, m.node); w.ldelim(); }
  if (m.files != null) w.uint32(16).uint64(m.files);
  if (m.bytes != null) w.uint32(24).uint64(m.bytes);
  if (m.capacityBytes != null) w.uint32(32).uint64(m.capacityBytes);
  if (m.leads != null) w.uint32(40).uint32(m.leads);
  if (m.opsPerSec != null) w.uint32(49).double(m.opsPerSec);
  if (m.catchingUp != null) w.uint32(56).uint64(m.catchingUp);
  if (m.usedBytes != null) w.uint32(64).uint64(m.usedBytes);
  if (m.partitions != null) w.uint32(72).uint32(m.partitions);
  if (m.badCopiesFound != null) w.uint32(160).uint64(m.badCopiesFound);
  if (m.badCopiesRepaired != null) w.uint32(168).uint64(m.badCopiesRepaired);
  if (m.suspicion != null) w.uint32(177).double(m.suspicion);
  if (m.flaps != null) w.uint32(184).uint32(m.flaps);
  if (m.heldForMs != null) w.uint32(192).uint64(m.heldForMs);
  if (m.freeBytes != null) w.uint32(200).uint64(m.freeBytes);
  if (m.version != null) w.uint32(210).string(m.version);
  if (m.peers != null) for (const value of m.peers) { w.uint32(218).fork(); writePeerTimes(w, value); w.ldelim(); }
  if (m.shards != null) w.uint32(320).uint64(m.shards);
  if (m.shardBytes != null) w.uint32(328).uint64(m.shardBytes);
  if (m.rebuiltBytes != null) w.uint32(336).uint64(m.rebuiltBytes);
  if (m.mayHoldShards != null) w.uint32(344).bool(m.mayHoldShards);
  if (m.health != null) { w.uint32(402).fork(); writeNodeHealth(w, m.health); w.ldelim(); }
  if (m.workers != null) for (const value of m.workers) { w.uint32(642).fork(); writeWorkerReport(w, value); w.ldelim(); }
  if (m.lacksInodes != null) w.uint32(760).bool(m.lacksInodes);
  if (m.oldDatabase != null) { w.uint32(770).fork(); writeOldDatabase(w, m.oldDatabase); w.ldelim(); }
  if (m.olderCopiesFound != null) w.uint32(776).uint64(m.olderCopiesFound);
  if (m.savedBytes != null) w.uint32(880).uint64(m.savedBytes);
  if (m.fileSystem != null) { w.uint32(890).fork(); writeFileSystemUse(w, m.fileSystem); w.ldelim(); }
  if (m.leftoverPartitions != null) w.uint32(896).uint32(m.leftoverPartitions);
  if (m.rowBytes != null) w.uint32(904).uint64(m.rowBytes);
  if (m.lacksSimd != null) w.uint32(1120).bool(m.lacksSimd);
  if (m.directory != null) w.uint32(1202).string(m.directory);
}
function readNodeAlarm(r: StrictReader, outer: number): Message {
  const m: Message = { node: 0, alarm: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.node = r.uint32(); break;
      case 18: m.alarm = m.alarm == null && !r.merges ? readAlarm(r, r.enter()) : r.merged(tag, m.alarm, readAlarm); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.alarm === null) throw new MayBeInPieces("missing required 'alarm'");
  return m;
}
function writeNodeAlarm(w: DirectWriter, m: Message): void {
  if (m.node != null) w.uint32(8).uint32(m.node);
  { w.uint32(18).fork(); writeAlarm(w, m.alarm); w.ldelim(); }
}
function readStatusReply(r: StrictReader, outer: number): Message {
  const m: Message = { clusterId: "", mapVersion: 0, policy: null, state: "", files: 0, bytes: 0, nodes: [], alarms: [], waitingFor: "", incomplete: "", rebalance: null, garbage: null, adaptive: null, quorums: [], raised: [], version: "", partitionFiles: [], joint: [], standstillMs: 0, backedUpAtMs: 0, storage: null, insecure: null, supernodes: [], supernodesMayFail: 0, savedBytes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.clusterId = r.string(); break;
      case 16: m.mapVersion = r.uint64(); break;
      case 26: m.policy = m.policy == null && !r.merges ? readPolicy(r, r.enter()) : r.merged(tag, m.policy, readPolicy); break;
      case 34: m.state = r.string(); break;
      case 40: m.files = r.uint64(); break;
      case 48: m.bytes = r.uint64(); break;
      case 58: m.nodes.push(readNodeStatus(r, r.enter())); break;
      case 66: m.alarms.push(r.string()); break;
      case 74: m.waitingFor = r.string(); break;
      case 82: m.incomplete = r.string(); break;
      case 98: m.rebalance = m.rebalance == null && !r.merges ? readRebalance(r, r.enter()) : r.merged(tag, m.rebalance, readRebalance); break;
      case 242: m.garbage = m.garbage == null && !r.merges ? readGarbage(r, r.enter()) : r.merged(tag, m.garbage, readGarbage); break;
      case 90: m.adaptive = m.adaptive == null && !r.merges ? readAdaptiveStatus(r, r.enter()) : r.merged(tag, m.adaptive, readAdaptiveStatus); break;
      case 106: m.quorums.push(readQuorumShare(r, r.enter())); break;
      case 162: m.raised.push(readNodeAlarm(r, r.enter())); break;
      case 170: m.version = r.string(); break;
      case 178: case 176: r.uint64s(tag, m.partitionFiles); break;
      case 186: m.joint.push(readJoint(r, r.enter())); break;
      case 192: m.standstillMs = r.uint64(); break;
      case 200: m.backedUpAtMs = r.uint64(); break;
      case 322: m.storage = m.storage == null && !r.merges ? readStorageStatus(r, r.enter()) : r.merged(tag, m.storage, readStorageStatus); break;
      case 210: m.insecure = m.insecure == null && !r.merges ? readInsecure(r, r.enter()) : r.merged(tag, m.insecure, readInsecure); break;
      case 218: m.supernodes.push(readSuperNodeStatus(r, r.enter())); break;
      case 224: m.supernodesMayFail = r.uint32(); break;
      case 232: m.savedBytes = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.policy === null) throw new MayBeInPieces("missing required 'policy'");
  return m;
}
function writeStatusReply(w: DirectWriter, m: Message): void {
  if (m.clusterId != null) w.uint32(10).string(m.clusterId);
  if (m.mapVersion != null) w.uint32(16).uint64(m.mapVersion);
  { w.uint32(26).fork(); writePolicy(w, m.policy); w.ldelim(); }
  if (m.state != null) w.uint32(34).string(m.state);
  if (m.files != null) w.uint32(40).uint64(m.files);
  if (m.bytes != null) w.uint32(48).uint64(m.bytes);
  if (m.nodes != null) for (const value of m.nodes) { w.uint32(58).fork(); writeNodeStatus(w, value); w.ldelim(); }
  if (m.alarms != null) for (const value of m.alarms) w.uint32(66).string(value);
  if (m.waitingFor != null) w.uint32(74).string(m.waitingFor);
  if (m.incomplete != null) w.uint32(82).string(m.incomplete);
  if (m.adaptive != null) { w.uint32(90).fork(); writeAdaptiveStatus(w, m.adaptive); w.ldelim(); }
  if (m.rebalance != null) { w.uint32(98).fork(); writeRebalance(w, m.rebalance); w.ldelim(); }
  if (m.quorums != null) for (const value of m.quorums) { w.uint32(106).fork(); writeQuorumShare(w, value); w.ldelim(); }
  if (m.raised != null) for (const value of m.raised) { w.uint32(162).fork(); writeNodeAlarm(w, value); w.ldelim(); }
  if (m.version != null) w.uint32(170).string(m.version);
  if (m.partitionFiles?.length > 0) { w.uint32(178).fork(); for (const value of m.partitionFiles) w.uint64(value); w.ldelim(); }
  if (m.joint != null) for (const value of m.joint) { w.uint32(186).fork(); writeJoint(w, value); w.ldelim(); }
  if (m.standstillMs != null) w.uint32(192).uint64(m.standstillMs);
  if (m.backedUpAtMs != null) w.uint32(200).uint64(m.backedUpAtMs);
  if (m.insecure != null) { w.uint32(210).fork(); writeInsecure(w, m.insecure); w.ldelim(); }
  if (m.supernodes != null) for (const value of m.supernodes) { w.uint32(218).fork(); writeSuperNodeStatus(w, value); w.ldelim(); }
  if (m.supernodesMayFail != null) w.uint32(224).uint32(m.supernodesMayFail);
  if (m.savedBytes != null) w.uint32(232).uint64(m.savedBytes);
  if (m.garbage != null) { w.uint32(242).fork(); writeGarbage(w, m.garbage); w.ldelim(); }
  if (m.storage != null) { w.uint32(322).fork(); writeStorageStatus(w, m.storage); w.ldelim(); }
}
function readSuperNodeStatus(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, address: "", leads: false, votes: false, up: false, silentMs: 0, version: "", mapVersion: 0, leaving: false, workers: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 18: m.address = r.string(); break;
      case 24: m.leads = r.bool(); break;
      case 32: m.votes = r.bool(); break;
      case 40: m.up = r.bool(); break;
      case 48: m.silentMs = r.uint64(); break;
      case 58: m.version = r.string(); break;
      case 64: m.mapVersion = r.uint64(); break;
      case 72: m.leaving = r.bool(); break;
      case 642: m.workers.push(readWorkerReport(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSuperNodeStatus(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.address != null) w.uint32(18).string(m.address);
  if (m.leads != null) w.uint32(24).bool(m.leads);
  if (m.votes != null) w.uint32(32).bool(m.votes);
  if (m.up != null) w.uint32(40).bool(m.up);
  if (m.silentMs != null) w.uint32(48).uint64(m.silentMs);
  if (m.version != null) w.uint32(58).string(m.version);
  if (m.mapVersion != null) w.uint32(64).uint64(m.mapVersion);
  if (m.leaving != null) w.uint32(72).bool(m.leaving);
  if (m.workers != null) for (const value of m.workers) { w.uint32(642).fork(); writeWorkerReport(w, value); w.ldelim(); }
}
function readInsecure(r: StrictReader, outer: number): Message {
  const m: Message = { nodes: [], clients: [], former: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint32s(tag, m.nodes); break;
      case 18: m.clients.push(r.string()); break;
      case 24: m.former = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeInsecure(w: DirectWriter, m: Message): void {
  if (m.nodes?.length > 0) { w.uint32(10).fork(); for (const value of m.nodes) w.uint32(value); w.ldelim(); }
  if (m.clients != null) for (const value of m.clients) w.uint32(18).string(value);
  if (m.former != null) w.uint32(24).bool(m.former);
}
function readJoint(r: StrictReader, outer: number): Message {
  const m: Message = { partition: 0, number: 0, forMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.partition = r.uint32(); break;
      case 16: m.number = r.uint32(); break;
      case 24: m.forMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeJoint(w: DirectWriter, m: Message): void {
  if (m.partition != null) w.uint32(8).uint32(m.partition);
  if (m.number != null) w.uint32(16).uint32(m.number);
  if (m.forMs != null) w.uint32(24).uint64(m.forMs);
}
function readAdaptiveStatus(r: StrictReader, outer: number): Message {
  const m: Message = { wantedW: 0, wantedR: 0, reason: "", readsPerSec: 0, writesPerSec: 0, moves: 0, failed: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.wantedW = r.uint32(); break;
      case 16: m.wantedR = r.uint32(); break;
      case 26: m.reason = r.string(); break;
      case 33: m.readsPerSec = r.double(); break;
      case 41: m.writesPerSec = r.double(); break;
      case 48: m.moves = r.uint64(); break;
      case 64: m.failed = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAdaptiveStatus(w: DirectWriter, m: Message): void {
  if (m.wantedW != null) w.uint32(8).uint32(m.wantedW);
  if (m.wantedR != null) w.uint32(16).uint32(m.wantedR);
  if (m.reason != null) w.uint32(26).string(m.reason);
  if (m.readsPerSec != null) w.uint32(33).double(m.readsPerSec);
  if (m.writesPerSec != null) w.uint32(41).double(m.writesPerSec);
  if (m.moves != null) w.uint32(48).uint64(m.moves);
  if (m.failed != null) w.uint32(64).uint64(m.failed);
}
function readHistoryRequest(r: StrictReader, outer: number): Message {
  const m: Message = { spanMs: 0, nodes: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.spanMs = r.uint64(); break;
      case 16: m.nodes = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeHistoryRequest(w: DirectWriter, m: Message): void {
  if (m.spanMs != null) w.uint32(8).uint64(m.spanMs);
  if (m.nodes != null) w.uint32(16).bool(m.nodes);
}
function readHistoryReply(r: StrictReader, outer: number): Message {
  const m: Message = { stepMs: 0, endMs: 0, series: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.stepMs = r.uint32(); break;
      case 16: m.endMs = r.int64(); break;
      case 26: m.series.push(readSeries(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeHistoryReply(w: DirectWriter, m: Message): void {
  if (m.stepMs != null) w.uint32(8).uint32(m.stepMs);
  if (m.endMs != null) w.uint32(16).int64(m.endMs);
  if (m.series != null) for (const value of m.series) { w.uint32(26).fork(); writeSeries(w, value); w.ldelim(); }
}
function readSeries(r: StrictReader, outer: number): Message {
  const m: Message = { node: 0, reads: [], writes: [], readP50Us: [], readP99Us: [], writeP50Us: [], writeP99Us: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.node = r.uint32(); break;
      case 18: case 16: r.uint64s(tag, m.reads); break;
      case 26: case 24: r.uint64s(tag, m.writes); break;
      case 34: case 32: r.uint64s(tag, m.readP50Us); break;
      case 42: case 40: r.uint64s(tag, m.readP99Us); break;
      case 50: case 48: r.uint64s(tag, m.writeP50Us); break;
      case 58: case 56: r.uint64s(tag, m.writeP99Us); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSeries(w: DirectWriter, m: Message): void {
  if (m.node != null) w.uint32(8).uint32(m.node);
  if (m.reads?.length > 0) { w.uint32(18).fork(); for (const value of m.reads) w.uint64(value); w.ldelim(); }
  if (m.writes?.length > 0) { w.uint32(26).fork(); for (const value of m.writes) w.uint64(value); w.ldelim(); }
  if (m.readP50Us?.length > 0) { w.uint32(34).fork(); for (const value of m.readP50Us) w.uint64(value); w.ldelim(); }
  if (m.readP99Us?.length > 0) { w.uint32(42).fork(); for (const value of m.readP99Us) w.uint64(value); w.ldelim(); }
  if (m.writeP50Us?.length > 0) { w.uint32(50).fork(); for (const value of m.writeP50Us) w.uint64(value); w.ldelim(); }
  if (m.writeP99Us?.length > 0) { w.uint32(58).fork(); for (const value of m.writeP99Us) w.uint64(value); w.ldelim(); }
}
function readEventsRequest(r: StrictReader, outer: number): Message {
  const m: Message = { after: 0, sinceMs: 0, limit: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.after = r.uint64(); break;
      case 16: m.sinceMs = r.int64(); break;
      case 24: m.limit = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeEventsRequest(w: DirectWriter, m: Message): void {
  if (m.after != null) w.uint32(8).uint64(m.after);
  if (m.sinceMs != null) w.uint32(16).int64(m.sinceMs);
  if (m.limit != null) w.uint32(24).uint32(m.limit);
}
function readEventsReply(r: StrictReader, outer: number): Message {
  const m: Message = { events: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.events.push(readEvent(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeEventsReply(w: DirectWriter, m: Message): void {
  if (m.events != null) for (const value of m.events) { w.uint32(10).fork(); writeEvent(w, value); w.ldelim(); }
}
function readEvent(r: StrictReader, outer: number): Message {
  const m: Message = { serial: 0, atMs: 0, kind: "", node: 0, words: "", severity: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.serial = r.uint64(); break;
      case 16: m.atMs = r.int64(); break;
      case 26: m.kind = r.string(); break;
      case 32: m.node = r.uint32(); break;
      case 42: m.words = r.string(); break;
      case 50: m.severity = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeEvent(w: DirectWriter, m: Message): void {
  if (m.serial != null) w.uint32(8).uint64(m.serial);
  if (m.atMs != null) w.uint32(16).int64(m.atMs);
  if (m.kind != null) w.uint32(26).string(m.kind);
  if (m.node != null) w.uint32(32).uint32(m.node);
  if (m.words != null) w.uint32(42).string(m.words);
  if (m.severity != null) w.uint32(50).string(m.severity);
}
function readLeaveRequest(r: StrictReader, outer: number): Message {
  const m: Message = { node: 0, step: 0, dryRun: false, acceptLoss: false, ticket: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.node = r.uint32(); break;
      case 16: m.step = r.enum("LeaveStep", [0,1,2,3,4]); break;
      case 24: m.dryRun = r.bool(); break;
      case 32: m.acceptLoss = r.bool(); break;
      case 42: m.ticket = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeLeaveRequest(w: DirectWriter, m: Message): void {
  if (m.node != null) w.uint32(8).uint32(m.node);
  if (m.step != null) w.uint32(16).int32(m.step);
  if (m.dryRun != null) w.uint32(24).bool(m.dryRun);
  if (m.acceptLoss != null) w.uint32(32).bool(m.acceptLoss);
  if (m.ticket != null) w.uint32(42).string(m.ticket);
}
function readLeaveReply(r: StrictReader, outer: number): Message {
  const m: Message = { partitions: 0, files: 0, sizeBytes: 0, expectedMs: 0, losing: 0, remaining: [], shardBytes: 0, shardLoss: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.partitions = r.uint32(); break;
      case 16: m.files = r.uint64(); break;
      case 24: m.sizeBytes = r.uint64(); break;
      case 32: m.expectedMs = r.uint64(); break;
      case 40: m.losing = r.uint32(); break;
      case 50: case 48: r.uint32s(tag, m.remaining); break;
      case 56: m.shardBytes = r.uint64(); break;
      case 66: m.shardLoss = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeLeaveReply(w: DirectWriter, m: Message): void {
  if (m.partitions != null) w.uint32(8).uint32(m.partitions);
  if (m.files != null) w.uint32(16).uint64(m.files);
  if (m.sizeBytes != null) w.uint32(24).uint64(m.sizeBytes);
  if (m.expectedMs != null) w.uint32(32).uint64(m.expectedMs);
  if (m.losing != null) w.uint32(40).uint32(m.losing);
  if (m.remaining?.length > 0) { w.uint32(50).fork(); for (const value of m.remaining) w.uint32(value); w.ldelim(); }
  if (m.shardBytes != null) w.uint32(56).uint64(m.shardBytes);
  if (m.shardLoss != null) w.uint32(66).string(m.shardLoss);
}
function readVacateRequest(r: StrictReader, outer: number): Message {
  const m: Message = { nodes: [], dryRun: false, acceptLoss: false, cancel: false, ticket: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint32s(tag, m.nodes); break;
      case 16: m.dryRun = r.bool(); break;
      case 24: m.acceptLoss = r.bool(); break;
      case 32: m.cancel = r.bool(); break;
      case 42: m.ticket = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeVacateRequest(w: DirectWriter, m: Message): void {
  if (m.nodes?.length > 0) { w.uint32(10).fork(); for (const value of m.nodes) w.uint32(value); w.ldelim(); }
  if (m.dryRun != null) w.uint32(16).bool(m.dryRun);
  if (m.acceptLoss != null) w.uint32(24).bool(m.acceptLoss);
  if (m.cancel != null) w.uint32(32).bool(m.cancel);
  if (m.ticket != null) w.uint32(42).string(m.ticket);
}
function readVacateReply(r: StrictReader, outer: number): Message {
  const m: Message = { losing: 0, shardLoss: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.losing = r.uint32(); break;
      case 18: m.shardLoss = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeVacateReply(w: DirectWriter, m: Message): void {
  if (m.losing != null) w.uint32(8).uint32(m.losing);
  if (m.shardLoss != null) w.uint32(18).string(m.shardLoss);
}
function readSetWeightsRequest(r: StrictReader, outer: number): Message {
  const m: Message = { bySize: false, dryRun: false, ticket: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.bySize = r.bool(); break;
      case 16: m.dryRun = r.bool(); break;
      case 26: m.ticket = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetWeightsRequest(w: DirectWriter, m: Message): void {
  if (m.bySize != null) w.uint32(8).bool(m.bySize);
  if (m.dryRun != null) w.uint32(16).bool(m.dryRun);
  if (m.ticket != null) w.uint32(26).string(m.ticket);
}
function readSetWeightsReply(r: StrictReader, outer: number): Message {
  const m: Message = { nodes: [], fitsBytesBefore: 0, fitsBytes: 0, limiting: 0, partitions: 0, sizeBytes: 0, aboutMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.nodes.push(readNodeWeight(r, r.enter())); break;
      case 16: m.fitsBytesBefore = r.uint64(); break;
      case 24: m.fitsBytes = r.uint64(); break;
      case 32: m.limiting = r.uint32(); break;
      case 40: m.partitions = r.uint32(); break;
      case 48: m.sizeBytes = r.uint64(); break;
      case 56: m.aboutMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetWeightsReply(w: DirectWriter, m: Message): void {
  if (m.nodes != null) for (const value of m.nodes) { w.uint32(10).fork(); writeNodeWeight(w, value); w.ldelim(); }
  if (m.fitsBytesBefore != null) w.uint32(16).uint64(m.fitsBytesBefore);
  if (m.fitsBytes != null) w.uint32(24).uint64(m.fitsBytes);
  if (m.limiting != null) w.uint32(32).uint32(m.limiting);
  if (m.partitions != null) w.uint32(40).uint32(m.partitions);
  if (m.sizeBytes != null) w.uint32(48).uint64(m.sizeBytes);
  if (m.aboutMs != null) w.uint32(56).uint64(m.aboutMs);
}
function readNodeWeight(r: StrictReader, outer: number): Message {
  const m: Message = { node: 0, capacityBytes: 0, weightBefore: 0, weight: 0, shareBefore: 0, share: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.node = r.uint32(); break;
      case 16: m.capacityBytes = r.uint64(); break;
      case 24: m.weightBefore = r.uint32(); break;
      case 32: m.weight = r.uint32(); break;
      case 41: m.shareBefore = r.double(); break;
      case 49: m.share = r.double(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNodeWeight(w: DirectWriter, m: Message): void {
  if (m.node != null) w.uint32(8).uint32(m.node);
  if (m.capacityBytes != null) w.uint32(16).uint64(m.capacityBytes);
  if (m.weightBefore != null) w.uint32(24).uint32(m.weightBefore);
  if (m.weight != null) w.uint32(32).uint32(m.weight);
  if (m.shareBefore != null) w.uint32(41).double(m.shareBefore);
  if (m.share != null) w.uint32(49).double(m.share);
}
function readRebalance(r: StrictReader, outer: number): Message {
  const m: Message = { moving: 0, waiting: 0, moved: 0, files: 0, chunks: 0, sizeBytes: 0, waitsFor: [], copied: 0, filesLeft: 0, remainingMs: 0, verifiedBytes: 0, lost: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.moving = r.uint32(); break;
      case 16: m.waiting = r.uint32(); break;
      case 24: m.moved = r.uint32(); break;
      case 32: m.files = r.uint64(); break;
      case 40: m.chunks = r.uint64(); break;
      case 48: m.sizeBytes = r.uint64(); break;
      case 58: m.waitsFor.push(r.string()); break;
      case 64: m.copied = r.uint32(); break;
      case 72: m.filesLeft = r.uint64(); break;
      case 80: m.remainingMs = r.uint64(); break;
      case 160: m.verifiedBytes = r.uint64(); break;
      case 168: m.lost = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRebalance(w: DirectWriter, m: Message): void {
  if (m.moving != null) w.uint32(8).uint32(m.moving);
  if (m.waiting != null) w.uint32(16).uint32(m.waiting);
  if (m.moved != null) w.uint32(24).uint32(m.moved);
  if (m.files != null) w.uint32(32).uint64(m.files);
  if (m.chunks != null) w.uint32(40).uint64(m.chunks);
  if (m.sizeBytes != null) w.uint32(48).uint64(m.sizeBytes);
  if (m.waitsFor != null) for (const value of m.waitsFor) w.uint32(58).string(value);
  if (m.copied != null) w.uint32(64).uint32(m.copied);
  if (m.filesLeft != null) w.uint32(72).uint64(m.filesLeft);
  if (m.remainingMs != null) w.uint32(80).uint64(m.remainingMs);
  if (m.verifiedBytes != null) w.uint32(160).uint64(m.verifiedBytes);
  if (m.lost != null) w.uint32(168).uint64(m.lost);
}
function readQuorumShare(r: StrictReader, outer: number): Message {
  const m: Message = { n: 0, w: 0, r: 0, partitions: 0, changing: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.n = r.uint32(); break;
      case 16: m.w = r.uint32(); break;
      case 24: m.r = r.uint32(); break;
      case 32: m.partitions = r.uint32(); break;
      case 40: m.changing = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeQuorumShare(w: DirectWriter, m: Message): void {
  if (m.n != null) w.uint32(8).uint32(m.n);
  if (m.w != null) w.uint32(16).uint32(m.w);
  if (m.r != null) w.uint32(24).uint32(m.r);
  if (m.partitions != null) w.uint32(32).uint32(m.partitions);
  if (m.changing != null) w.uint32(40).bool(m.changing);
}
function readSetQuorumRequest(r: StrictReader, outer: number): Message {
  const m: Message = { n: 0, w: 0, r: 0, name: "", dryRun: false, ticket: "", automatic: false, supernodes: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.n = r.uint32(); break;
      case 16: m.w = r.uint32(); break;
      case 24: m.r = r.uint32(); break;
      case 34: m.name = r.string(); break;
      case 40: m.dryRun = r.bool(); break;
      case 50: m.ticket = r.string(); break;
      case 56: m.automatic = r.bool(); break;
      case 64: m.supernodes = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSetQuorumRequest(w: DirectWriter, m: Message): void {
  if (m.n != null) w.uint32(8).uint32(m.n);
  if (m.w != null) w.uint32(16).uint32(m.w);
  if (m.r != null) w.uint32(24).uint32(m.r);
  if (m.name != null) w.uint32(34).string(m.name);
  if (m.dryRun != null) w.uint32(40).bool(m.dryRun);
  if (m.ticket != null) w.uint32(50).string(m.ticket);
  if (m.automatic != null) w.uint32(56).bool(m.automatic);
  if (m.supernodes != null) w.uint32(64).uint32(m.supernodes);
}
function readSetQuorumReply(r: StrictReader, outer: number): Message {
  const m: Message = { before: null, after: null, partitions: 0, placements: 0, files: 0, sizeBytes: 0, aboutMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.before = m.before == null && !r.merges ? readPolicy(r, r.enter()) : r.merged(tag, m.before, readPolicy); break;
      case 18: m.after = m.after == null && !r.merges ? readPolicy(r, r.enter()) : r.merged(tag, m.after, readPolicy); break;
      case 24: m.partitions = r.uint32(); break;
      case 32: m.placements = r.uint32(); break;
      case 40: m.files = r.uint64(); break;
      case 48: m.sizeBytes = r.uint64(); break;
      case 56: m.aboutMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.before === null) throw new MayBeInPieces("missing required 'before'");
  if (m.after === null) throw new MayBeInPieces("missing required 'after'");
  return m;
}
function writeSetQuorumReply(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writePolicy(w, m.before); w.ldelim(); }
  { w.uint32(18).fork(); writePolicy(w, m.after); w.ldelim(); }
  if (m.partitions != null) w.uint32(24).uint32(m.partitions);
  if (m.placements != null) w.uint32(32).uint32(m.placements);
  if (m.files != null) w.uint32(40).uint64(m.files);
  if (m.sizeBytes != null) w.uint32(48).uint64(m.sizeBytes);
  if (m.aboutMs != null) w.uint32(56).uint64(m.aboutMs);
}
function readTerm(r: StrictReader, outer: number): Message {
  const m: Message = { generation: 0, round: 0, incarnation: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.generation = r.uint32(); break;
      case 16: m.round = r.uint64(); break;
      case 26: m.incarnation = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeTerm(w: DirectWriter, m: Message): void {
  if (m.generation != null) w.uint32(8).uint32(m.generation);
  if (m.round != null) w.uint32(16).uint64(m.round);
  if (m.incarnation != null) w.uint32(26).string(m.incarnation);
}
function readStoredVote(r: StrictReader, outer: number): Message {
  const m: Message = { promised: null, accepted: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.promised = m.promised == null && !r.merges ? readTerm(r, r.enter()) : r.merged(tag, m.promised, readTerm); break;
      case 18: m.accepted = m.accepted == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.accepted, ClusterMap.read); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeStoredVote(w: DirectWriter, m: Message): void {
  if (m.promised != null) { w.uint32(10).fork(); writeTerm(w, m.promised); w.ldelim(); }
  if (m.accepted != null) { w.uint32(18).fork(); ClusterMap.write(w, m.accepted); w.ldelim(); }
}
function readSender(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, diskId: "", address: "", toDiskId: "", mapGeneration: 0, mapVersion: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 18: m.diskId = r.string(); break;
      case 26: m.address = r.string(); break;
      case 34: m.toDiskId = r.string(); break;
      case 40: m.mapGeneration = r.uint32(); break;
      case 48: m.mapVersion = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeSender(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.diskId != null) w.uint32(18).string(m.diskId);
  if (m.address != null) w.uint32(26).string(m.address);
  if (m.toDiskId != null) w.uint32(34).string(m.toDiskId);
  if (m.mapGeneration != null) w.uint32(40).uint32(m.mapGeneration);
  if (m.mapVersion != null) w.uint32(48).uint64(m.mapVersion);
}
function readVoteRequest(r: StrictReader, outer: number): Message {
  const m: Message = { sender: null, term: null, wakes: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.sender = m.sender == null && !r.merges ? readSender(r, r.enter()) : r.merged(tag, m.sender, readSender); break;
      case 18: m.term = m.term == null && !r.merges ? readTerm(r, r.enter()) : r.merged(tag, m.term, readTerm); break;
      case 24: m.wakes = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.sender === null) throw new MayBeInPieces("missing required 'sender'");
  return m;
}
function writeVoteRequest(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeSender(w, m.sender); w.ldelim(); }
  if (m.term != null) { w.uint32(18).fork(); writeTerm(w, m.term); w.ldelim(); }
  if (m.wakes != null) w.uint32(24).bool(m.wakes);
}
function readLeadRequest(r: StrictReader, outer: number): Message {
  const m: Message = { sender: null, term: null, proposed: null, inForce: null, restMs: 0, resigning: false, events: [], lastSeen: null, backedUpAtMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.sender = m.sender == null && !r.merges ? readSender(r, r.enter()) : r.merged(tag, m.sender, readSender); break;
      case 18: m.term = m.term == null && !r.merges ? readTerm(r, r.enter()) : r.merged(tag, m.term, readTerm); break;
      case 26: m.proposed = m.proposed == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.proposed, ClusterMap.read); break;
      case 34: m.inForce = m.inForce == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.inForce, ClusterMap.read); break;
      case 160: m.restMs = r.uint32(); break;
      case 40: m.resigning = r.bool(); break;
      case 50: m.events.push(readEvent(r, r.enter())); break;
      case 58: m.lastSeen = m.lastSeen == null && !r.merges ? readLastSeen(r, r.enter()) : r.merged(tag, m.lastSeen, readLastSeen); break;
      case 64: m.backedUpAtMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.sender === null) throw new MayBeInPieces("missing required 'sender'");
  if (m.term === null) throw new MayBeInPieces("missing required 'term'");
  return m;
}
function writeLeadRequest(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeSender(w, m.sender); w.ldelim(); }
  { w.uint32(18).fork(); writeTerm(w, m.term); w.ldelim(); }
  if (m.proposed != null) { w.uint32(26).fork(); ClusterMap.write(w, m.proposed); w.ldelim(); }
  if (m.inForce != null) { w.uint32(34).fork(); ClusterMap.write(w, m.inForce); w.ldelim(); }
  if (m.resigning != null) w.uint32(40).bool(m.resigning);
  if (m.events != null) for (const value of m.events) { w.uint32(50).fork(); writeEvent(w, value); w.ldelim(); }
  if (m.lastSeen != null) { w.uint32(58).fork(); writeLastSeen(w, m.lastSeen); w.ldelim(); }
  if (m.backedUpAtMs != null) w.uint32(64).uint64(m.backedUpAtMs);
  if (m.restMs != null) w.uint32(160).uint32(m.restMs);
}
function readVoteReply(r: StrictReader, outer: number): Message {
  const m: Message = { granted: false, promised: null, accepted: null, inForce: null, mapVersion: 0, version: "", lastEvent: 0, audit: null, lastSeen: null, alarms: [], wantsRest: false, encrypted: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.granted = r.bool(); break;
      case 18: m.promised = m.promised == null && !r.merges ? readTerm(r, r.enter()) : r.merged(tag, m.promised, readTerm); break;
      case 26: m.accepted = m.accepted == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.accepted, ClusterMap.read); break;
      case 34: m.inForce = m.inForce == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.inForce, ClusterMap.read); break;
      case 40: m.mapVersion = r.uint64(); break;
      case 50: m.version = r.string(); break;
      case 72: m.lastEvent = r.uint64(); break;
      case 82: m.audit = m.audit == null && !r.merges ? readSeal(r, r.enter()) : r.merged(tag, m.audit, readSeal); break;
      case 90: m.lastSeen = m.lastSeen == null && !r.merges ? readLastSeen(r, r.enter()) : r.merged(tag, m.lastSeen, readLastSeen); break;
      case 98: m.alarms.push(r.string()); break;
      case 160: m.wantsRest = r.bool(); break;
      case 184: m.encrypted = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.promised === null) throw new MayBeInPieces("missing required 'promised'");
  return m;
}
function writeVoteReply(w: DirectWriter, m: Message): void {
  if (m.granted != null) w.uint32(8).bool(m.granted);
  { w.uint32(18).fork(); writeTerm(w, m.promised); w.ldelim(); }
  if (m.accepted != null) { w.uint32(26).fork(); ClusterMap.write(w, m.accepted); w.ldelim(); }
  if (m.inForce != null) { w.uint32(34).fork(); ClusterMap.write(w, m.inForce); w.ldelim(); }
  if (m.mapVersion != null) w.uint32(40).uint64(m.mapVersion);
  if (m.version != null) w.uint32(50).string(m.version);
  if (m.lastEvent != null) w.uint32(72).uint64(m.lastEvent);
  if (m.audit != null) { w.uint32(82).fork(); writeSeal(w, m.audit); w.ldelim(); }
  if (m.lastSeen != null) { w.uint32(90).fork(); writeLastSeen(w, m.lastSeen); w.ldelim(); }
  if (m.alarms != null) for (const value of m.alarms) w.uint32(98).string(value);
  if (m.wantsRest != null) w.uint32(160).bool(m.wantsRest);
  if (m.encrypted != null) w.uint32(184).bool(m.encrypted);
}
function readConfirmRequest(r: StrictReader, outer: number): Message {
  const m: Message = { mapGeneration: 0, mapVersion: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.mapGeneration = r.uint32(); break;
      case 16: m.mapVersion = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfirmRequest(w: DirectWriter, m: Message): void {
  if (m.mapGeneration != null) w.uint32(8).uint32(m.mapGeneration);
  if (m.mapVersion != null) w.uint32(16).uint64(m.mapVersion);
}
function readConfirmReply(r: StrictReader, outer: number): Message {
  const m: Message = { map: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.map = m.map == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.map, ClusterMap.read); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfirmReply(w: DirectWriter, m: Message): void {
  if (m.map != null) { w.uint32(10).fork(); ClusterMap.write(w, m.map); w.ldelim(); }
}
function readForwardRequest(r: StrictReader, outer: number): Message {
  const m: Message = { method: "", request: NO_BYTES, address: "", keyId: "", owner: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.method = r.string(); break;
      case 18: m.request = r.bytes(); break;
      case 26: m.address = r.string(); break;
      case 34: m.keyId = r.string(); break;
      case 42: m.owner = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeForwardRequest(w: DirectWriter, m: Message): void {
  if (m.method != null) w.uint32(10).string(m.method);
  if (m.request != null) w.uint32(18).bytes(m.request);
  if (m.address != null) w.uint32(26).string(m.address);
  if (m.keyId != null) w.uint32(34).string(m.keyId);
  if (m.owner != null) w.uint32(42).string(m.owner);
}
function readForwardReply(r: StrictReader, outer: number): Message {
  const m: Message = { reply: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.reply = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeForwardReply(w: DirectWriter, m: Message): void {
  if (m.reply != null) w.uint32(10).bytes(m.reply);
}
function readJoinSuperNodeRequest(r: StrictReader, outer: number): Message {
  const m: Message = { member: null, dryRun: false, retention: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.member = m.member == null && !r.merges ? readSuperNodeMember(r, r.enter()) : r.merged(tag, m.member, readSuperNodeMember); break;
      case 16: m.dryRun = r.bool(); break;
      case 26: m.retention = m.retention == null && !r.merges ? readRetentionFlags(r, r.enter()) : r.merged(tag, m.retention, readRetentionFlags); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.member === null) throw new MayBeInPieces("missing required 'member'");
  return m;
}
function writeJoinSuperNodeRequest(w: DirectWriter, m: Message): void {
  { w.uint32(10).fork(); writeSuperNodeMember(w, m.member); w.ldelim(); }
  if (m.dryRun != null) w.uint32(16).bool(m.dryRun);
  if (m.retention != null) { w.uint32(26).fork(); writeRetentionFlags(w, m.retention); w.ldelim(); }
}
function readRetentionFlags(r: StrictReader, outer: number): Message {
  const m: Message = { tombstoneGraceMs: [], orphanAgeMs: [], keepVersions: [], keepForMs: [], autoPurge: [], keepFreePercent: [], compress: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: case 8: r.uint64s(tag, m.tombstoneGraceMs); break;
      case 18: case 16: r.uint64s(tag, m.orphanAgeMs); break;
      case 26: case 24: r.uint64s(tag, m.keepVersions); break;
      case 34: case 32: r.uint64s(tag, m.keepForMs); break;
      case 42: case 40: r.uint64s(tag, m.autoPurge); break;
      case 50: case 48: r.uint64s(tag, m.keepFreePercent); break;
      case 58: case 56: r.uint64s(tag, m.compress); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRetentionFlags(w: DirectWriter, m: Message): void {
  if (m.tombstoneGraceMs?.length > 0) { w.uint32(10).fork(); for (const value of m.tombstoneGraceMs) w.uint64(value); w.ldelim(); }
  if (m.orphanAgeMs?.length > 0) { w.uint32(18).fork(); for (const value of m.orphanAgeMs) w.uint64(value); w.ldelim(); }
  if (m.keepVersions?.length > 0) { w.uint32(26).fork(); for (const value of m.keepVersions) w.uint64(value); w.ldelim(); }
  if (m.keepForMs?.length > 0) { w.uint32(34).fork(); for (const value of m.keepForMs) w.uint64(value); w.ldelim(); }
  if (m.autoPurge?.length > 0) { w.uint32(42).fork(); for (const value of m.autoPurge) w.uint64(value); w.ldelim(); }
  if (m.keepFreePercent?.length > 0) { w.uint32(50).fork(); for (const value of m.keepFreePercent) w.uint64(value); w.ldelim(); }
  if (m.compress?.length > 0) { w.uint32(58).fork(); for (const value of m.compress) w.uint64(value); w.ldelim(); }
}
function readJoinSuperNodeReply(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, map: null };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 18: m.map = m.map == null && !r.merges ? ClusterMap.read(r, r.enter()) : r.merged(tag, m.map, ClusterMap.read); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.map === null) throw new MayBeInPieces("missing required 'map'");
  return m;
}
function writeJoinSuperNodeReply(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  { w.uint32(18).fork(); ClusterMap.write(w, m.map); w.ldelim(); }
}
function readRemoveSuperNodeRequest(r: StrictReader, outer: number): Message {
  const m: Message = { number: 0, dryRun: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.number = r.uint32(); break;
      case 16: m.dryRun = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRemoveSuperNodeRequest(w: DirectWriter, m: Message): void {
  if (m.number != null) w.uint32(8).uint32(m.number);
  if (m.dryRun != null) w.uint32(16).bool(m.dryRun);
}
function readRemoveSuperNodeReply(r: StrictReader, outer: number): Message {
  const m: Message = { remaining: [], voters: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.remaining.push(readSuperNodeMember(r, r.enter())); break;
      case 18: case 16: r.uint32s(tag, m.voters); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRemoveSuperNodeReply(w: DirectWriter, m: Message): void {
  if (m.remaining != null) for (const value of m.remaining) { w.uint32(10).fork(); writeSuperNodeMember(w, value); w.ldelim(); }
  if (m.voters?.length > 0) { w.uint32(18).fork(); for (const value of m.voters) w.uint32(value); w.ldelim(); }
}
function readConfirmClockRequest(r: StrictReader, outer: number): Message {
  const m: Message = { timeMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.timeMs = r.int64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfirmClockRequest(w: DirectWriter, m: Message): void {
  if (m.timeMs != null) w.uint32(8).int64(m.timeMs);
}
function readConfirmClockReply(r: StrictReader, outer: number): Message {
  const m: Message = { changed: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.changed = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfirmClockReply(w: DirectWriter, m: Message): void {
  if (m.changed != null) w.uint32(8).bool(m.changed);
}
function readFinding(r: StrictReader, outer: number): Message {
  const m: Message = { what: "", path: "", name: "", why: "", repaired: false, isObsolete: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.what = r.string(); break;
      case 18: m.path = r.string(); break;
      case 26: m.name = r.string(); break;
      case 34: m.why = r.string(); break;
      case 40: m.repaired = r.bool(); break;
      case 48: m.isObsolete = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFinding(w: DirectWriter, m: Message): void {
  if (m.what != null) w.uint32(10).string(m.what);
  if (m.path != null) w.uint32(18).string(m.path);
  if (m.name != null) w.uint32(26).string(m.name);
  if (m.why != null) w.uint32(34).string(m.why);
  if (m.repaired != null) w.uint32(40).bool(m.repaired);
  if (m.isObsolete != null) w.uint32(48).bool(m.isObsolete);
}
function readScrubRequest(r: StrictReader, outer: number): Message {
  const m: Message = { start: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.start = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeScrubRequest(w: DirectWriter, m: Message): void {
  if (m.start != null) w.uint32(8).bool(m.start);
}
function readScrubReport(r: StrictReader, outer: number): Message {
  const m: Message = { pass: 0, running: false, forced: false, aside: false, startedAtMs: 0, finishedAtMs: 0, periodMs: 0, bytes: 0, bytesTotal: 0, files: 0, contents: 0, chunks: 0, found: 0, repaired: 0, unrepaired: 0, untried: 0, findings: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.pass = r.uint64(); break;
      case 16: m.running = r.bool(); break;
      case 24: m.forced = r.bool(); break;
      case 32: m.aside = r.bool(); break;
      case 40: m.startedAtMs = r.int64(); break;
      case 48: m.finishedAtMs = r.int64(); break;
      case 56: m.periodMs = r.uint64(); break;
      case 64: m.bytes = r.uint64(); break;
      case 72: m.bytesTotal = r.uint64(); break;
      case 80: m.files = r.uint64(); break;
      case 88: m.contents = r.uint64(); break;
      case 96: m.chunks = r.uint64(); break;
      case 104: m.found = r.uint64(); break;
      case 112: m.repaired = r.uint64(); break;
      case 120: m.unrepaired = r.uint64(); break;
      case 128: m.untried = r.uint64(); break;
      case 138: m.findings.push(readFinding(r, r.enter())); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeScrubReport(w: DirectWriter, m: Message): void {
  if (m.pass != null) w.uint32(8).uint64(m.pass);
  if (m.running != null) w.uint32(16).bool(m.running);
  if (m.forced != null) w.uint32(24).bool(m.forced);
  if (m.aside != null) w.uint32(32).bool(m.aside);
  if (m.startedAtMs != null) w.uint32(40).int64(m.startedAtMs);
  if (m.finishedAtMs != null) w.uint32(48).int64(m.finishedAtMs);
  if (m.periodMs != null) w.uint32(56).uint64(m.periodMs);
  if (m.bytes != null) w.uint32(64).uint64(m.bytes);
  if (m.bytesTotal != null) w.uint32(72).uint64(m.bytesTotal);
  if (m.files != null) w.uint32(80).uint64(m.files);
  if (m.contents != null) w.uint32(88).uint64(m.contents);
  if (m.chunks != null) w.uint32(96).uint64(m.chunks);
  if (m.found != null) w.uint32(104).uint64(m.found);
  if (m.repaired != null) w.uint32(112).uint64(m.repaired);
  if (m.unrepaired != null) w.uint32(120).uint64(m.unrepaired);
  if (m.untried != null) w.uint32(128).uint64(m.untried);
  if (m.findings != null) for (const value of m.findings) { w.uint32(138).fork(); writeFinding(w, value); w.ldelim(); }
}
function readRepairRequest(r: StrictReader, outer: number): Message {
  const m: Message = { paths: [], since: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.paths.push(r.string()); break;
      case 16: m.since = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRepairRequest(w: DirectWriter, m: Message): void {
  if (m.paths != null) for (const value of m.paths) w.uint32(10).string(value);
  if (m.since != null) w.uint32(16).uint64(m.since);
}
function readRepairReply(r: StrictReader, outer: number): Message {
  const m: Message = { findings: [], pending: [], unrepaired: [], since: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.findings.push(readFinding(r, r.enter())); break;
      case 18: m.pending.push(r.string()); break;
      case 26: m.unrepaired.push(r.string()); break;
      case 32: m.since = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeRepairReply(w: DirectWriter, m: Message): void {
  if (m.findings != null) for (const value of m.findings) { w.uint32(10).fork(); writeFinding(w, value); w.ldelim(); }
  if (m.pending != null) for (const value of m.pending) w.uint32(18).string(value);
  if (m.unrepaired != null) for (const value of m.unrepaired) w.uint32(26).string(value);
  if (m.since != null) w.uint32(32).uint64(m.since);
}
function readPurgeRequest(r: StrictReader, outer: number): Message {
  const m: Message = { id: "", step: 0, prefix: "", beforeMs: 0, trash: false, versions: false, uploads: false, versioned: [], dryRun: false, absent: [], strayFiles: false, noWait: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.id = r.string(); break;
      case 16: m.step = r.enum("PurgeStep", [0,1,5,2,3,4]); break;
      case 26: m.prefix = r.string(); break;
      case 32: m.beforeMs = r.int64(); break;
      case 40: m.trash = r.bool(); break;
      case 48: m.versions = r.bool(); break;
      case 56: m.uploads = r.bool(); break;
      case 66: m.versioned.push(r.string()); break;
      case 72: m.dryRun = r.bool(); break;
      case 82: case 80: r.uint32s(tag, m.absent); break;
      case 88: m.strayFiles = r.bool(); break;
      case 96: m.noWait = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writePurgeRequest(w: DirectWriter, m: Message): void {
  if (m.id != null) w.uint32(10).string(m.id);
  if (m.step != null) w.uint32(16).int32(m.step);
  if (m.prefix != null) w.uint32(26).string(m.prefix);
  if (m.beforeMs != null) w.uint32(32).int64(m.beforeMs);
  if (m.trash != null) w.uint32(40).bool(m.trash);
  if (m.versions != null) w.uint32(48).bool(m.versions);
  if (m.uploads != null) w.uint32(56).bool(m.uploads);
  if (m.versioned != null) for (const value of m.versioned) w.uint32(66).string(value);
  if (m.dryRun != null) w.uint32(72).bool(m.dryRun);
  if (m.absent?.length > 0) { w.uint32(82).fork(); for (const value of m.absent) w.uint32(value); w.ldelim(); }
  if (m.strayFiles != null) w.uint32(88).bool(m.strayFiles);
  if (m.noWait != null) w.uint32(96).bool(m.noWait);
}
function readPurgeReply(r: StrictReader, outer: number): Message {
  const m: Message = { done: false, trashFiles: 0, trashBytes: 0, movedBytes: 0, oldVersions: 0, oldVersionBytes: 0, abortedUploads: 0, lockedVersions: 0, freedBytes: 0, unfinishedBytes: 0, waitingTombstones: 0, failures: 0, skipped: [], causes: [], hasMoreSkipped: false, mayHaveOldNames: false, unwiped: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.done = r.bool(); break;
      case 16: m.trashFiles = r.uint64(); break;
      case 24: m.trashBytes = r.uint64(); break;
      case 160: m.movedBytes = r.uint64(); break;
      case 32: m.oldVersions = r.uint64(); break;
      case 40: m.oldVersionBytes = r.uint64(); break;
      case 48: m.abortedUploads = r.uint64(); break;
      case 56: m.lockedVersions = r.uint64(); break;
      case 64: m.freedBytes = r.uint64(); break;
      case 72: m.unfinishedBytes = r.uint64(); break;
      case 80: m.waitingTombstones = r.uint64(); break;
      case 88: m.failures = r.uint64(); break;
      case 98: m.skipped.push(r.string()); break;
      case 106: m.causes.push(r.string()); break;
      case 168: m.hasMoreSkipped = r.bool(); break;
      case 184: m.mayHaveOldNames = r.bool(); break;
      case 242: m.unwiped = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writePurgeReply(w: DirectWriter, m: Message): void {
  if (m.done != null) w.uint32(8).bool(m.done);
  if (m.trashFiles != null) w.uint32(16).uint64(m.trashFiles);
  if (m.trashBytes != null) w.uint32(24).uint64(m.trashBytes);
  if (m.oldVersions != null) w.uint32(32).uint64(m.oldVersions);
  if (m.oldVersionBytes != null) w.uint32(40).uint64(m.oldVersionBytes);
  if (m.abortedUploads != null) w.uint32(48).uint64(m.abortedUploads);
  if (m.lockedVersions != null) w.uint32(56).uint64(m.lockedVersions);
  if (m.freedBytes != null) w.uint32(64).uint64(m.freedBytes);
  if (m.unfinishedBytes != null) w.uint32(72).uint64(m.unfinishedBytes);
  if (m.waitingTombstones != null) w.uint32(80).uint64(m.waitingTombstones);
  if (m.failures != null) w.uint32(88).uint64(m.failures);
  if (m.skipped != null) for (const value of m.skipped) w.uint32(98).string(value);
  if (m.causes != null) for (const value of m.causes) w.uint32(106).string(value);
  if (m.movedBytes != null) w.uint32(160).uint64(m.movedBytes);
  if (m.hasMoreSkipped != null) w.uint32(168).bool(m.hasMoreSkipped);
  if (m.mayHaveOldNames != null) w.uint32(184).bool(m.mayHaveOldNames);
  if (m.unwiped != null) w.uint32(242).string(m.unwiped);
}
function readAuditedRequests(r: StrictReader, outer: number): Message {
  const m: Message = { requests: [], dropped: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.requests.push(readAuditedRequest(r, r.enter())); break;
      case 16: m.dropped = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAuditedRequests(w: DirectWriter, m: Message): void {
  if (m.requests != null) for (const value of m.requests) { w.uint32(10).fork(); writeAuditedRequest(w, value); w.ldelim(); }
  if (m.dropped != null) w.uint32(16).uint64(m.dropped);
}
function readAuditedRequest(r: StrictReader, outer: number): Message {
  const m: Message = { timeMs: 0, who: "", from: "", accessKey: "", parentKey: "", what: "", path: "", source: "", outcome: "", reason: "", requestId: "", s3Operation: "", value: "", versionId: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.timeMs = r.int64(); break;
      case 18: m.who = r.string(); break;
      case 26: m.from = r.string(); break;
      case 34: m.accessKey = r.string(); break;
      case 42: m.parentKey = r.string(); break;
      case 50: m.what = r.string(); break;
      case 58: m.path = r.string(); break;
      case 66: m.source = r.string(); break;
      case 74: m.outcome = r.string(); break;
      case 82: m.reason = r.string(); break;
      case 90: m.requestId = r.string(); break;
      case 98: m.s3Operation = r.string(); break;
      case 106: m.value = r.string(); break;
      case 114: m.versionId = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAuditedRequest(w: DirectWriter, m: Message): void {
  if (m.timeMs != null) w.uint32(8).int64(m.timeMs);
  if (m.who != null) w.uint32(18).string(m.who);
  if (m.from != null) w.uint32(26).string(m.from);
  if (m.accessKey != null) w.uint32(34).string(m.accessKey);
  if (m.parentKey != null) w.uint32(42).string(m.parentKey);
  if (m.what != null) w.uint32(50).string(m.what);
  if (m.path != null) w.uint32(58).string(m.path);
  if (m.source != null) w.uint32(66).string(m.source);
  if (m.outcome != null) w.uint32(74).string(m.outcome);
  if (m.reason != null) w.uint32(82).string(m.reason);
  if (m.requestId != null) w.uint32(90).string(m.requestId);
  if (m.s3Operation != null) w.uint32(98).string(m.s3Operation);
  if (m.value != null) w.uint32(106).string(m.value);
  if (m.versionId != null) w.uint32(114).string(m.versionId);
}
function readAuditRequestsReply(r: StrictReader, outer: number): Message {
  const m: Message = { recorded: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.recorded = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeAuditRequestsReply(w: DirectWriter, m: Message): void {
  if (m.recorded != null) w.uint32(8).bool(m.recorded);
}
function readConfirmRestoreRequest(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfirmRestoreRequest(_w: DirectWriter, _m: Message): void {}
function readConfirmRestoreReply(r: StrictReader, outer: number): Message {
  const m: Message = { changed: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.changed = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeConfirmRestoreReply(w: DirectWriter, m: Message): void {
  if (m.changed != null) w.uint32(8).bool(m.changed);
}
function readBucketNamesRequest(r: StrictReader, outer: number): Message {
  const m: Message = { after: "", cacheGroup: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.after = r.string(); break;
      case 18: m.cacheGroup = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeBucketNamesRequest(w: DirectWriter, m: Message): void {
  if (m.after != null) w.uint32(10).string(m.after);
  if (m.cacheGroup != null) w.uint32(18).string(m.cacheGroup);
}
function readBucketNamesReply(r: StrictReader, outer: number): Message {
  const m: Message = { names: [], more: false, createdAtMs: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.names.push(r.string()); break;
      case 16: m.more = r.bool(); break;
      case 26: case 24: r.uint64s(tag, m.createdAtMs); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeBucketNamesReply(w: DirectWriter, m: Message): void {
  if (m.names != null) for (const value of m.names) w.uint32(10).string(value);
  if (m.more != null) w.uint32(16).bool(m.more);
  if (m.createdAtMs?.length > 0) { w.uint32(26).fork(); for (const value of m.createdAtMs) w.uint64(value); w.ldelim(); }
}
function readNameBelowRequest(r: StrictReader, outer: number): Message {
  const m: Message = { marker: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.marker = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNameBelowRequest(w: DirectWriter, m: Message): void {
  if (m.marker != null) w.uint32(10).string(m.marker);
}
function readNameBelowReply(r: StrictReader, outer: number): Message {
  const m: Message = { name: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.name = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeNameBelowReply(w: DirectWriter, m: Message): void {
  if (m.name != null) w.uint32(10).string(m.name);
}
function readGiveUpRequest(r: StrictReader, outer: number): Message {
  const m: Message = { path: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeGiveUpRequest(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
}
function readGiveUpReply(r: StrictReader, outer: number): Message {
  const m: Message = { changed: false, version: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.changed = r.bool(); break;
      case 16: m.version = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeGiveUpReply(w: DirectWriter, m: Message): void {
  if (m.changed != null) w.uint32(8).bool(m.changed);
  if (m.version != null) w.uint32(16).uint64(m.version);
}
function readReinstateRequest(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", version: null, content: NO_BYTES };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.version = m.version == null && !r.merges ? readVersion(r, r.enter()) : r.merged(tag, m.version, readVersion); break;
      case 26: m.content = r.bytes(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  if (m.version === null) throw new MayBeInPieces("missing required 'version'");
  return m;
}
function writeReinstateRequest(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  { w.uint32(18).fork(); writeVersion(w, m.version); w.ldelim(); }
  if (m.content != null) w.uint32(26).bytes(m.content);
}
function readReinstateReply(r: StrictReader, outer: number): Message {
  const m: Message = {  };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeReinstateReply(_w: DirectWriter, _m: Message): void {}
function readPutFileRequest(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", content: NO_BYTES, ifAbsent: false, ifVersion: 0, ifVersionId: "", ack: 0, contentType: "", metadata: {}, modifiedAtMs: 0, mode: 0, modifiedNs: 0, hasModifiedAt: false, link: false, by: "", checksum: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 18: m.content = r.bytes(); break;
      case 24: m.ifAbsent = r.bool(); break;
      case 32: m.ifVersion = r.uint64(); break;
      case 42: m.ifVersionId = r.string(); break;
      case 48: m.ack = r.uint32(); break;
      case 58: m.contentType = r.string(); break;
      case 66: r.entry(m.metadata); break;
      case 72: m.modifiedAtMs = r.int64(); break;
      case 80: m.mode = r.uint32(); break;
      case 88: m.modifiedNs = r.uint32(); break;
      case 96: m.hasModifiedAt = r.bool(); break;
      case 104: m.link = r.bool(); break;
      case 114: m.by = r.string(); break;
      case 122: m.checksum = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writePutFileRequest(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.content != null) w.uint32(18).bytes(m.content);
  if (m.ifAbsent != null) w.uint32(24).bool(m.ifAbsent);
  if (m.ifVersion != null) w.uint32(32).uint64(m.ifVersion);
  if (m.ifVersionId != null) w.uint32(42).string(m.ifVersionId);
  if (m.ack != null) w.uint32(48).uint32(m.ack);
  if (m.contentType != null) w.uint32(58).string(m.contentType);
  if (m.metadata != null) for (const key in m.metadata) w.uint32(66).fork().uint32(10).string(key).uint32(18).string(m.metadata[key]).ldelim();
  if (m.modifiedAtMs != null) w.uint32(72).int64(m.modifiedAtMs);
  if (m.mode != null) w.uint32(80).uint32(m.mode);
  if (m.modifiedNs != null) w.uint32(88).uint32(m.modifiedNs);
  if (m.hasModifiedAt != null) w.uint32(96).bool(m.hasModifiedAt);
  if (m.link != null) w.uint32(104).bool(m.link);
  if (m.by != null) w.uint32(114).string(m.by);
  if (m.checksum != null) w.uint32(122).string(m.checksum);
}
function readPutFilePiece(r: StrictReader, outer: number): Message {
  const m: Message = { file: null, content: NO_BYTES, last: false, sizeHintBytes: 0, checksum: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.file = m.file == null && !r.merges ? readPutFileRequest(r, r.enter()) : r.merged(tag, m.file, readPutFileRequest); break;
      case 18: m.content = r.bytes(); break;
      case 24: m.last = r.bool(); break;
      case 32: m.sizeHintBytes = r.uint64(); break;
      case 42: m.checksum = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writePutFilePiece(w: DirectWriter, m: Message): void {
  if (m.file != null) { w.uint32(10).fork(); writePutFileRequest(w, m.file); w.ldelim(); }
  if (m.content != null) w.uint32(18).bytes(m.content);
  if (m.last != null) w.uint32(24).bool(m.last);
  if (m.sizeHintBytes != null) w.uint32(32).uint64(m.sizeHintBytes);
  if (m.checksum != null) w.uint32(42).string(m.checksum);
}
function readDeleteFileRequest(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", ifVersion: 0, ifVersionId: "", by: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.ifVersion = r.uint64(); break;
      case 26: m.ifVersionId = r.string(); break;
      case 34: m.by = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeDeleteFileRequest(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.ifVersion != null) w.uint32(16).uint64(m.ifVersion);
  if (m.ifVersionId != null) w.uint32(26).string(m.ifVersionId);
  if (m.by != null) w.uint32(34).string(m.by);
}
function readFileChangeReply(r: StrictReader, outer: number): Message {
  const m: Message = { version: 0, versionId: "", guarantee: "", coordinator: "", datanodes: [], sizeBytes: 0, checksum: "", warnings: [], acks: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.version = r.uint64(); break;
      case 18: m.versionId = r.string(); break;
      case 26: m.guarantee = r.string(); break;
      case 34: m.coordinator = r.string(); break;
      case 42: m.datanodes.push(r.string()); break;
      case 48: m.sizeBytes = r.uint64(); break;
      case 58: m.checksum = r.string(); break;
      case 66: m.warnings.push(readFileRuleWarning(r, r.enter())); break;
      case 72: m.acks = r.uint32(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFileChangeReply(w: DirectWriter, m: Message): void {
  if (m.version != null) w.uint32(8).uint64(m.version);
  if (m.versionId != null) w.uint32(18).string(m.versionId);
  if (m.guarantee != null) w.uint32(26).string(m.guarantee);
  if (m.coordinator != null) w.uint32(34).string(m.coordinator);
  if (m.datanodes != null) for (const value of m.datanodes) w.uint32(42).string(value);
  if (m.sizeBytes != null) w.uint32(48).uint64(m.sizeBytes);
  if (m.checksum != null) w.uint32(58).string(m.checksum);
  if (m.warnings != null) for (const value of m.warnings) { w.uint32(66).fork(); writeFileRuleWarning(w, value); w.ldelim(); }
  if (m.acks != null) w.uint32(72).uint32(m.acks);
}
function readFileRuleWarning(r: StrictReader, outer: number): Message {
  const m: Message = { bucket: "", rule: "", message: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.bucket = r.string(); break;
      case 18: m.rule = r.string(); break;
      case 26: m.message = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFileRuleWarning(w: DirectWriter, m: Message): void {
  if (m.bucket != null) w.uint32(10).string(m.bucket);
  if (m.rule != null) w.uint32(18).string(m.rule);
  if (m.message != null) w.uint32(26).string(m.message);
}
function readGetFileRequest(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", version: 0, eventual: false, offset: 0, length: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.version = r.uint64(); break;
      case 24: m.eventual = r.bool(); break;
      case 32: m.offset = r.uint64(); break;
      case 40: m.length = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeGetFileRequest(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.eventual != null) w.uint32(24).bool(m.eventual);
  if (m.offset != null) w.uint32(32).uint64(m.offset);
  if (m.length != null) w.uint32(40).uint64(m.length);
}
function readStatFileRequest(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", version: 0, eventual: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.version = r.uint64(); break;
      case 24: m.eventual = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeStatFileRequest(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.eventual != null) w.uint32(24).bool(m.eventual);
}
function readFileReply(r: StrictReader, outer: number): Message {
  const m: Message = { file: null, content: NO_BYTES, guarantee: "", datanodes: [], answeredBy: "", hasAge: false, ageMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.file = m.file == null && !r.merges ? readFileInfo(r, r.enter()) : r.merged(tag, m.file, readFileInfo); break;
      case 18: m.content = r.bytes(); break;
      case 26: m.guarantee = r.string(); break;
      case 34: m.datanodes.push(r.string()); break;
      case 42: m.answeredBy = r.string(); break;
      case 48: m.hasAge = r.bool(); break;
      case 56: m.ageMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFileReply(w: DirectWriter, m: Message): void {
  if (m.file != null) { w.uint32(10).fork(); writeFileInfo(w, m.file); w.ldelim(); }
  if (m.content != null) w.uint32(18).bytes(m.content);
  if (m.guarantee != null) w.uint32(26).string(m.guarantee);
  if (m.datanodes != null) for (const value of m.datanodes) w.uint32(34).string(value);
  if (m.answeredBy != null) w.uint32(42).string(m.answeredBy);
  if (m.hasAge != null) w.uint32(48).bool(m.hasAge);
  if (m.ageMs != null) w.uint32(56).uint64(m.ageMs);
}
function readFileInfo(r: StrictReader, outer: number): Message {
  const m: Message = { version: 0, versionId: "", sizeBytes: 0, checksum: "", contentType: "", metadata: {}, modifiedAtMs: 0, writtenAtMs: 0, by: "", link: false, deleted: false, mode: 0, modifiedNs: 0, headers: {} };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.version = r.uint64(); break;
      case 18: m.versionId = r.string(); break;
      case 24: m.sizeBytes = r.uint64(); break;
      case 34: m.checksum = r.string(); break;
      case 42: m.contentType = r.string(); break;
      case 50: r.entry(m.metadata); break;
      case 56: m.modifiedAtMs = r.int64(); break;
      case 64: m.writtenAtMs = r.int64(); break;
      case 74: m.by = r.string(); break;
      case 80: m.link = r.bool(); break;
      case 88: m.deleted = r.bool(); break;
      case 96: m.mode = r.uint32(); break;
      case 104: m.modifiedNs = r.uint32(); break;
      case 114: r.entry(m.headers); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFileInfo(w: DirectWriter, m: Message): void {
  if (m.version != null) w.uint32(8).uint64(m.version);
  if (m.versionId != null) w.uint32(18).string(m.versionId);
  if (m.sizeBytes != null) w.uint32(24).uint64(m.sizeBytes);
  if (m.checksum != null) w.uint32(34).string(m.checksum);
  if (m.contentType != null) w.uint32(42).string(m.contentType);
  if (m.metadata != null) for (const key in m.metadata) w.uint32(50).fork().uint32(10).string(key).uint32(18).string(m.metadata[key]).ldelim();
  if (m.modifiedAtMs != null) w.uint32(56).int64(m.modifiedAtMs);
  if (m.writtenAtMs != null) w.uint32(64).int64(m.writtenAtMs);
  if (m.by != null) w.uint32(74).string(m.by);
  if (m.link != null) w.uint32(80).bool(m.link);
  if (m.deleted != null) w.uint32(88).bool(m.deleted);
  if (m.mode != null) w.uint32(96).uint32(m.mode);
  if (m.modifiedNs != null) w.uint32(104).uint32(m.modifiedNs);
  if (m.headers != null) for (const key in m.headers) w.uint32(114).fork().uint32(10).string(key).uint32(18).string(m.headers[key]).ldelim();
}
function readListFilesRequest(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", recursive: false, datanode: "", eventual: false, limit: 0, after: "", describeCluster: false, checkTrash: false, leftOut: false, reachMs: 0, allowIncomplete: false, checkNames: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.recursive = r.bool(); break;
      case 26: m.datanode = r.string(); break;
      case 32: m.eventual = r.bool(); break;
      case 40: m.limit = r.uint32(); break;
      case 50: m.after = r.string(); break;
      case 56: m.describeCluster = r.bool(); break;
      case 64: m.checkTrash = r.bool(); break;
      case 72: m.leftOut = r.bool(); break;
      case 80: m.reachMs = r.uint32(); break;
      case 88: m.allowIncomplete = r.bool(); break;
      case 96: m.checkNames = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeListFilesRequest(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.recursive != null) w.uint32(16).bool(m.recursive);
  if (m.datanode != null) w.uint32(26).string(m.datanode);
  if (m.eventual != null) w.uint32(32).bool(m.eventual);
  if (m.limit != null) w.uint32(40).uint32(m.limit);
  if (m.after != null) w.uint32(50).string(m.after);
  if (m.describeCluster != null) w.uint32(56).bool(m.describeCluster);
  if (m.checkTrash != null) w.uint32(64).bool(m.checkTrash);
  if (m.leftOut != null) w.uint32(72).bool(m.leftOut);
  if (m.reachMs != null) w.uint32(80).uint32(m.reachMs);
  if (m.allowIncomplete != null) w.uint32(88).bool(m.allowIncomplete);
  if (m.checkNames != null) w.uint32(96).bool(m.checkNames);
}
function readListFilesReply(r: StrictReader, outer: number): Message {
  const m: Message = { entries: [], nextAfter: "", incomplete: "", unconfirmed: "", ageMs: 0, cluster: null, inTrash: false, leftOut: [], hasNames: false };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.entries.push(readListedFile(r, r.enter())); break;
      case 18: m.nextAfter = r.string(); break;
      case 26: m.incomplete = r.string(); break;
      case 34: m.unconfirmed = r.string(); break;
      case 40: m.ageMs = r.uint64(); break;
      case 50: m.cluster = m.cluster == null && !r.merges ? readFilesCluster(r, r.enter()) : r.merged(tag, m.cluster, readFilesCluster); break;
      case 56: m.inTrash = r.bool(); break;
      case 66: m.leftOut.push(r.string()); break;
      case 72: m.hasNames = r.bool(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeListFilesReply(w: DirectWriter, m: Message): void {
  if (m.entries != null) for (const value of m.entries) { w.uint32(10).fork(); writeListedFile(w, value); w.ldelim(); }
  if (m.nextAfter != null) w.uint32(18).string(m.nextAfter);
  if (m.incomplete != null) w.uint32(26).string(m.incomplete);
  if (m.unconfirmed != null) w.uint32(34).string(m.unconfirmed);
  if (m.ageMs != null) w.uint32(40).uint64(m.ageMs);
  if (m.cluster != null) { w.uint32(50).fork(); writeFilesCluster(w, m.cluster); w.ldelim(); }
  if (m.inTrash != null) w.uint32(56).bool(m.inTrash);
  if (m.leftOut != null) for (const value of m.leftOut) w.uint32(66).string(value);
  if (m.hasNames != null) w.uint32(72).bool(m.hasNames);
}
function readFilesCluster(r: StrictReader, outer: number): Message {
  const m: Message = { n: 0, w: 0, r: 0, quorumName: "", datanodes: [], tombstoneGraceMs: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 8: m.n = r.uint32(); break;
      case 16: m.w = r.uint32(); break;
      case 24: m.r = r.uint32(); break;
      case 34: m.quorumName = r.string(); break;
      case 42: m.datanodes.push(r.string()); break;
      case 48: m.tombstoneGraceMs = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFilesCluster(w: DirectWriter, m: Message): void {
  if (m.n != null) w.uint32(8).uint32(m.n);
  if (m.w != null) w.uint32(16).uint32(m.w);
  if (m.r != null) w.uint32(24).uint32(m.r);
  if (m.quorumName != null) w.uint32(34).string(m.quorumName);
  if (m.datanodes != null) for (const value of m.datanodes) w.uint32(42).string(value);
  if (m.tombstoneGraceMs != null) w.uint32(48).uint64(m.tombstoneGraceMs);
}
function readListedFile(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", version: 0, sizeBytes: 0, checksum: "", modifiedAtMs: 0, directory: false, link: false, copy: "", writtenAtMs: 0, by: "" };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.version = r.uint64(); break;
      case 24: m.sizeBytes = r.uint64(); break;
      case 34: m.checksum = r.string(); break;
      case 40: m.modifiedAtMs = r.int64(); break;
      case 48: m.directory = r.bool(); break;
      case 56: m.link = r.bool(); break;
      case 66: m.copy = r.string(); break;
      case 72: m.writtenAtMs = r.int64(); break;
      case 82: m.by = r.string(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeListedFile(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.version != null) w.uint32(16).uint64(m.version);
  if (m.sizeBytes != null) w.uint32(24).uint64(m.sizeBytes);
  if (m.checksum != null) w.uint32(34).string(m.checksum);
  if (m.modifiedAtMs != null) w.uint32(40).int64(m.modifiedAtMs);
  if (m.directory != null) w.uint32(48).bool(m.directory);
  if (m.link != null) w.uint32(56).bool(m.link);
  if (m.copy != null) w.uint32(66).string(m.copy);
  if (m.writtenAtMs != null) w.uint32(72).int64(m.writtenAtMs);
  if (m.by != null) w.uint32(82).string(m.by);
}
function readFileVersionsRequest(r: StrictReader, outer: number): Message {
  const m: Message = { path: "", limit: 0, below: 0 };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.path = r.string(); break;
      case 16: m.limit = r.uint32(); break;
      case 24: m.below = r.uint64(); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFileVersionsRequest(w: DirectWriter, m: Message): void {
  if (m.path != null) w.uint32(10).string(m.path);
  if (m.limit != null) w.uint32(16).uint32(m.limit);
  if (m.below != null) w.uint32(24).uint64(m.below);
}
function readFileVersionsReply(r: StrictReader, outer: number): Message {
  const m: Message = { versions: [], nextBelow: 0, datanodes: [] };
  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
      case 10: m.versions.push(readFileInfo(r, r.enter())); break;
      case 16: m.nextBelow = r.uint64(); break;
      case 26: m.datanodes.push(r.string()); break;
      default: r.skip(tag);
    }
  }
  r.len = outer;
  return m;
}
function writeFileVersionsReply(w: DirectWriter, m: Message): void {
  if (m.versions != null) for (const value of m.versions) { w.uint32(10).fork(); writeFileInfo(w, value); w.ldelim(); }
  if (m.nextBelow != null) w.uint32(16).uint64(m.nextBelow);
  if (m.datanodes != null) for (const value of m.datanodes) w.uint32(26).string(value);
}
const Configuration = interned({ read: readConfiguration, write: writeConfiguration });

const ClusterMap = asReceived({ read: readClusterMap, write: writeClusterMap });

export const MESSAGES: { readonly [Name in MessageName]: MessageType<Messages[Name]> } = {
  OperationId: { read: readOperationId, write: writeOperationId },
  Extent: { read: readExtent, write: writeExtent },
  Version: { read: readVersion, write: writeVersion },
  Owner: { read: readOwner, write: writeOwner },
  Claim: { read: readClaim, write: writeClaim },
  Lease: { read: readLease, write: writeLease },
  LeasedLock: { read: readLeasedLock, write: writeLeasedLock },
  Outcome: { read: readOutcome, write: writeOutcome },
  Older: { read: readOlder, write: writeOlder },
  Head: { read: readHead, write: writeHead },
  Ballot: { read: readBallot, write: writeBallot },
  Batch: { read: readBatch, write: writeBatch },
  Hello: { read: readHello, write: writeHello },
  Run: { read: readRun, write: writeRun },
  Chosen: { read: readChosen, write: writeChosen },
  Request: { read: readRequest, write: writeRequest },
  Prepare: { read: readPrepare, write: writePrepare },
  Accept: { read: readAccept, write: writeAccept },
  Read: { read: readRead, write: writeRead },
  Uncache: { read: readUncache, write: writeUncache },
  Uncached: { read: readUncached, write: writeUncached },
  ReadRules: { read: readReadRules, write: writeReadRules },
  BucketRules: { read: readBucketRules, write: writeBucketRules },
  Fetch: { read: readFetch, write: writeFetch },
  CheckPieces: { read: readCheckPieces, write: writeCheckPieces },
  WantedPiece: { read: readWantedPiece, write: writeWantedPiece },
  CheckedPieces: { read: readCheckedPieces, write: writeCheckedPieces },
  Precondition: { read: readPrecondition, write: writePrecondition },
  Mutate: { read: readMutate, write: writeMutate },
  SetLeftOut: { read: readSetLeftOut, write: writeSetLeftOut },
  Put: { read: readPut, write: writePut },
  Remove: { read: readRemove, write: writeRemove },
  Moved: { read: readMoved, write: writeMoved },
  Restore: { read: readRestore, write: writeRestore },
  Copy: { read: readCopy, write: writeCopy },
  MoveStep: { read: readMoveStep, write: writeMoveStep },
  Amend: { read: readAmend, write: writeAmend },
  Attributes: { read: readAttributes, write: writeAttributes },
  SetAttributes: { read: readSetAttributes, write: writeSetAttributes },
  Mode: { read: readMode, write: writeMode },
  Modified: { read: readModified, write: writeModified },
  SetClaim: { read: readSetClaim, write: writeSetClaim },
  SetLease: { read: readSetLease, write: writeSetLease },
  Evicted: { read: readEvicted, write: writeEvicted },
  Discard: { read: readDiscard, write: writeDiscard },
  Settle: { read: readSettle, write: writeSettle },
  Confirm: { read: readConfirm, write: writeConfirm },
  Share: { read: readShare, write: writeShare },
  Changes: { read: readChanges, write: writeChanges },
  Sequence: { read: readSequence, write: writeSequence },
  Suspect: { read: readSuspect, write: writeSuspect },
  Scan: { read: readScan, write: writeScan },
  Complete: { read: readComplete, write: writeComplete },
  Take: { read: readTake, write: writeTake },
  MapAsk: { read: readMapAsk, write: writeMapAsk },
  Rescan: { read: readRescan, write: writeRescan },
  Remember: { read: readRemember, write: writeRemember },
  Erase: { read: readErase, write: writeErase },
  Release: { read: readRelease, write: writeRelease },
  Reclaim: { read: readReclaim, write: writeReclaim },
  Replaced: { read: readReplaced, write: writeReplaced },
  ReplacedPage: { read: readReplacedPage, write: writeReplacedPage },
  OldVersion: { read: readOldVersion, write: writeOldVersion },
  Reclaimed: { read: readReclaimed, write: writeReclaimed },
  Moving: { read: readMoving, write: writeMoving },
  ChunkAt: { read: readChunkAt, write: writeChunkAt },
  Stripe: { read: readStripe, write: writeStripe },
  Inspect: { read: readInspect, write: writeInspect },
  Inspected: { read: readInspected, write: writeInspected },
  KnownDigest: { read: readKnownDigest, write: writeKnownDigest },
  RecordStripe: { read: readRecordStripe, write: writeRecordStripe },
  AskParityKey: { read: readAskParityKey, write: writeAskParityKey },
  ParityKey: { read: readParityKey, write: writeParityKey },
  VouchParity: { read: readVouchParity, write: writeVouchParity },
  VouchedParity: { read: readVouchedParity, write: writeVouchedParity },
  RecordedStripe: { read: readRecordedStripe, write: writeRecordedStripe },
  Vouch: { read: readVouch, write: writeVouch },
  Vouched: { read: readVouched, write: writeVouched },
  Needs: { read: readNeeds, write: writeNeeds },
  Needed: { read: readNeeded, write: writeNeeded },
  Recheck: { read: readRecheck, write: writeRecheck },
  ReadBlocks: { read: readReadBlocks, write: writeReadBlocks },
  Section: { read: readSection, write: writeSection },
  Blocks: { read: readBlocks, write: writeBlocks },
  Compare: { read: readCompare, write: writeCompare },
  Answer: { read: readAnswer, write: writeAnswer },
  Failure: { read: readFailure, write: writeFailure },
  Promised: { read: readPromised, write: writePromised },
  Accepted: { read: readAccepted, write: writeAccepted },
  Refused: { read: readRefused, write: writeRefused },
  Held: { read: readHeld, write: writeHeld },
  HeldArchive: { read: readHeldArchive, write: writeHeldArchive },
  Fetched: { read: readFetched, write: writeFetched },
  Mutated: { read: readMutated, write: writeMutated },
  Settled: { read: readSettled, write: writeSettled },
  Confirmed: { read: readConfirmed, write: writeConfirmed },
  Change: { read: readChange, write: writeChange },
  NodeHealth: { read: readNodeHealth, write: writeNodeHealth },
  ChangeBatch: { read: readChangeBatch, write: writeChangeBatch },
  Noted: { read: readNoted, write: writeNoted },
  SequenceAt: { read: readSequenceAt, write: writeSequenceAt },
  ClockReport: { read: readClockReport, write: writeClockReport },
  ClockSteps: { read: readClockSteps, write: writeClockSteps },
  TimeSpan: { read: readTimeSpan, write: writeTimeSpan },
  HeardDisk: { read: readHeardDisk, write: writeHeardDisk },
  Scanned: { read: readScanned, write: writeScanned },
  Memory: { read: readMemory, write: writeMemory },
  Completed: { read: readCompleted, write: writeCompleted },
  Taken: { read: readTaken, write: writeTaken },
  MapAt: { read: readMapAt, write: writeMapAt },
  Carried: { read: readCarried, write: writeCarried },
  Rescanned: { read: readRescanned, write: writeRescanned },
  Compared: { read: readCompared, write: writeCompared },
  HeldRange: { read: readHeldRange, write: writeHeldRange },
  Erased: { read: readErased, write: writeErased },
  Remembered: { read: readRemembered, write: writeRemembered },
  Node: { read: readNode, write: writeNode },
  Gone: { read: readGone, write: writeGone },
  Policy: { read: readPolicy, write: writePolicy },
  ReplicaSet: { read: readReplicaSet, write: writeReplicaSet },
  Configuration,
  ClusterMap,
  NodeDirectory: { read: readNodeDirectory, write: writeNodeDirectory },
  Storage: { read: readStorage, write: writeStorage },
  SetStorageRequest: { read: readSetStorageRequest, write: writeSetStorageRequest },
  SetCompressionRequest: { read: readSetCompressionRequest, write: writeSetCompressionRequest },
  SetCompressionReply: { read: readSetCompressionReply, write: writeSetCompressionReply },
  SetStorageReply: { read: readSetStorageReply, write: writeSetStorageReply },
  StorageScheme: { read: readStorageScheme, write: writeStorageScheme },
  StorageReport: { read: readStorageReport, write: writeStorageReport },
  StorageStatus: { read: readStorageStatus, write: writeStorageStatus },
  SuperNodeMember: { read: readSuperNodeMember, write: writeSuperNodeMember },
  Leader: { read: readLeader, write: writeLeader },
  Voters: { read: readVoters, write: writeVoters },
  Security: { read: readSecurity, write: writeSecurity },
  MapSignature: { read: readMapSignature, write: writeMapSignature },
  SetSecurityRequest: { read: readSetSecurityRequest, write: writeSetSecurityRequest },
  SetSecurityReply: { read: readSetSecurityReply, write: writeSetSecurityReply },
  RequireEncryptionRequest: { read: readRequireEncryptionRequest, write: writeRequireEncryptionRequest },
  RequireEncryptionReply: { read: readRequireEncryptionReply, write: writeRequireEncryptionReply },
  Account: { read: readAccount, write: writeAccount },
  S3Key: { read: readS3Key, write: writeS3Key },
  AddAccountRequest: { read: readAddAccountRequest, write: writeAddAccountRequest },
  RemoveAccountRequest: { read: readRemoveAccountRequest, write: writeRemoveAccountRequest },
  AccountReply: { read: readAccountReply, write: writeAccountReply },
  EnrollRequest: { read: readEnrollRequest, write: writeEnrollRequest },
  EnrollReply: { read: readEnrollReply, write: writeEnrollReply },
  SigningKeysRequest: { read: readSigningKeysRequest, write: writeSigningKeysRequest },
  GatewayPort: { read: readGatewayPort, write: writeGatewayPort },
  AuditWebhookReport: { read: readAuditWebhookReport, write: writeAuditWebhookReport },
  S3Endpoint: { read: readS3Endpoint, write: writeS3Endpoint },
  ProviderReport: { read: readProviderReport, write: writeProviderReport },
  ExportSecretsRequest: { read: readExportSecretsRequest, write: writeExportSecretsRequest },
  ExportSecretsReply: { read: readExportSecretsReply, write: writeExportSecretsReply },
  ExportedSecret: { read: readExportedSecret, write: writeExportedSecret },
  ReportPortsRequest: { read: readReportPortsRequest, write: writeReportPortsRequest },
  ReportPortsReply: { read: readReportPortsReply, write: writeReportPortsReply },
  ReportingGateway: { read: readReportingGateway, write: writeReportingGateway },
  TraceFilter: { read: readTraceFilter, write: writeTraceFilter },
  TracedRequest: { read: readTracedRequest, write: writeTracedRequest },
  FeedTraceRequest: { read: readFeedTraceRequest, write: writeFeedTraceRequest },
  FeedTraceReply: { read: readFeedTraceReply, write: writeFeedTraceReply },
  ReadTraceRequest: { read: readReadTraceRequest, write: writeReadTraceRequest },
  ReadTraceReply: { read: readReadTraceReply, write: writeReadTraceReply },
  SigningKeysReply: { read: readSigningKeysReply, write: writeSigningKeysReply },
  SigningKey: { read: readSigningKey, write: writeSigningKey },
  DayKey: { read: readDayKey, write: writeDayKey },
  NodeLoad: { read: readNodeLoad, write: writeNodeLoad },
  GetMapRequest: { read: readGetMapRequest, write: writeGetMapRequest },
  MapReply: { read: readMapReply, write: writeMapReply },
  Launch: { read: readLaunch, write: writeLaunch },
  LastSeen: { read: readLastSeen, write: writeLastSeen },
  Seen: { read: readSeen, write: writeSeen },
  Grant: { read: readGrant, write: writeGrant },
  FollowRequest: { read: readFollowRequest, write: writeFollowRequest },
  FollowReply: { read: readFollowReply, write: writeFollowReply },
  JoinRequest: { read: readJoinRequest, write: writeJoinRequest },
  JoinReply: { read: readJoinReply, write: writeJoinReply },
  HeartbeatRequest: { read: readHeartbeatRequest, write: writeHeartbeatRequest },
  WorkerReport: { read: readWorkerReport, write: writeWorkerReport },
  Seal: { read: readSeal, write: writeSeal },
  AuditRequest: { read: readAuditRequest, write: writeAuditRequest },
  AuditPage: { read: readAuditPage, write: writeAuditPage },
  OldDatabase: { read: readOldDatabase, write: writeOldDatabase },
  Garbage: { read: readGarbage, write: writeGarbage },
  Alarm: { read: readAlarm, write: writeAlarm },
  PeerTimes: { read: readPeerTimes, write: writePeerTimes },
  HeartbeatReply: { read: readHeartbeatReply, write: writeHeartbeatReply },
  FileSystemUse: { read: readFileSystemUse, write: writeFileSystemUse },
  ListRequest: { read: readListRequest, write: writeListRequest },
  ListEntry: { read: readListEntry, write: writeListEntry },
  ListReply: { read: readListReply, write: writeListReply },
  NamesRequest: { read: readNamesRequest, write: writeNamesRequest },
  NameEntry: { read: readNameEntry, write: writeNameEntry },
  NamePage: { read: readNamePage, write: writeNamePage },
  WatchRequest: { read: readWatchRequest, write: writeWatchRequest },
  WatchedFile: { read: readWatchedFile, write: writeWatchedFile },
  WatchReply: { read: readWatchReply, write: writeWatchReply },
  RevisionsRequest: { read: readRevisionsRequest, write: writeRevisionsRequest },
  RevisionsReply: { read: readRevisionsReply, write: writeRevisionsReply },
  UsageRequest: { read: readUsageRequest, write: writeUsageRequest },
  UsageReply: { read: readUsageReply, write: writeUsageReply },
  OldNames: { read: readOldNames, write: writeOldNames },
  Reclaimable: { read: readReclaimable, write: writeReclaimable },
  BackupRequest: { read: readBackupRequest, write: writeBackupRequest },
  BackupReply: { read: readBackupReply, write: writeBackupReply },
  StatusRequest: { read: readStatusRequest, write: writeStatusRequest },
  NodeStatus: { read: readNodeStatus, write: writeNodeStatus },
  NodeAlarm: { read: readNodeAlarm, write: writeNodeAlarm },
  StatusReply: { read: readStatusReply, write: writeStatusReply },
  SuperNodeStatus: { read: readSuperNodeStatus, write: writeSuperNodeStatus },
  Insecure: { read: readInsecure, write: writeInsecure },
  Joint: { read: readJoint, write: writeJoint },
  AdaptiveStatus: { read: readAdaptiveStatus, write: writeAdaptiveStatus },
  HistoryRequest: { read: readHistoryRequest, write: writeHistoryRequest },
  HistoryReply: { read: readHistoryReply, write: writeHistoryReply },
  Series: { read: readSeries, write: writeSeries },
  EventsRequest: { read: readEventsRequest, write: writeEventsRequest },
  EventsReply: { read: readEventsReply, write: writeEventsReply },
  Event: { read: readEvent, write: writeEvent },
  LeaveRequest: { read: readLeaveRequest, write: writeLeaveRequest },
  LeaveReply: { read: readLeaveReply, write: writeLeaveReply },
  VacateRequest: { read: readVacateRequest, write: writeVacateRequest },
  VacateReply: { read: readVacateReply, write: writeVacateReply },
  SetWeightsRequest: { read: readSetWeightsRequest, write: writeSetWeightsRequest },
  SetWeightsReply: { read: readSetWeightsReply, write: writeSetWeightsReply },
  NodeWeight: { read: readNodeWeight, write: writeNodeWeight },
  Rebalance: { read: readRebalance, write: writeRebalance },
  QuorumShare: { read: readQuorumShare, write: writeQuorumShare },
  SetQuorumRequest: { read: readSetQuorumRequest, write: writeSetQuorumRequest },
  SetQuorumReply: { read: readSetQuorumReply, write: writeSetQuorumReply },
  Term: { read: readTerm, write: writeTerm },
  StoredVote: { read: readStoredVote, write: writeStoredVote },
  Sender: { read: readSender, write: writeSender },
  VoteRequest: { read: readVoteRequest, write: writeVoteRequest },
  LeadRequest: { read: readLeadRequest, write: writeLeadRequest },
  VoteReply: { read: readVoteReply, write: writeVoteReply },
  ConfirmRequest: { read: readConfirmRequest, write: writeConfirmRequest },
  ConfirmReply: { read: readConfirmReply, write: writeConfirmReply },
  ForwardRequest: { read: readForwardRequest, write: writeForwardRequest },
  ForwardReply: { read: readForwardReply, write: writeForwardReply },
  JoinSuperNodeRequest: { read: readJoinSuperNodeRequest, write: writeJoinSuperNodeRequest },
  RetentionFlags: { read: readRetentionFlags, write: writeRetentionFlags },
  JoinSuperNodeReply: { read: readJoinSuperNodeReply, write: writeJoinSuperNodeReply },
  RemoveSuperNodeRequest: { read: readRemoveSuperNodeRequest, write: writeRemoveSuperNodeRequest },
  RemoveSuperNodeReply: { read: readRemoveSuperNodeReply, write: writeRemoveSuperNodeReply },
  ConfirmClockRequest: { read: readConfirmClockRequest, write: writeConfirmClockRequest },
  ConfirmClockReply: { read: readConfirmClockReply, write: writeConfirmClockReply },
  Finding: { read: readFinding, write: writeFinding },
  ScrubRequest: { read: readScrubRequest, write: writeScrubRequest },
  ScrubReport: { read: readScrubReport, write: writeScrubReport },
  RepairRequest: { read: readRepairRequest, write: writeRepairRequest },
  RepairReply: { read: readRepairReply, write: writeRepairReply },
  PurgeRequest: { read: readPurgeRequest, write: writePurgeRequest },
  PurgeReply: { read: readPurgeReply, write: writePurgeReply },
  AuditedRequests: { read: readAuditedRequests, write: writeAuditedRequests },
  AuditedRequest: { read: readAuditedRequest, write: writeAuditedRequest },
  AuditRequestsReply: { read: readAuditRequestsReply, write: writeAuditRequestsReply },
  ConfirmRestoreRequest: { read: readConfirmRestoreRequest, write: writeConfirmRestoreRequest },
  ConfirmRestoreReply: { read: readConfirmRestoreReply, write: writeConfirmRestoreReply },
  BucketNamesRequest: { read: readBucketNamesRequest, write: writeBucketNamesRequest },
  BucketNamesReply: { read: readBucketNamesReply, write: writeBucketNamesReply },
  NameBelowRequest: { read: readNameBelowRequest, write: writeNameBelowRequest },
  NameBelowReply: { read: readNameBelowReply, write: writeNameBelowReply },
  GiveUpRequest: { read: readGiveUpRequest, write: writeGiveUpRequest },
  GiveUpReply: { read: readGiveUpReply, write: writeGiveUpReply },
  ReinstateRequest: { read: readReinstateRequest, write: writeReinstateRequest },
  ReinstateReply: { read: readReinstateReply, write: writeReinstateReply },
  PutFileRequest: { read: readPutFileRequest, write: writePutFileRequest },
  PutFilePiece: { read: readPutFilePiece, write: writePutFilePiece },
  DeleteFileRequest: { read: readDeleteFileRequest, write: writeDeleteFileRequest },
  FileChangeReply: { read: readFileChangeReply, write: writeFileChangeReply },
  FileRuleWarning: { read: readFileRuleWarning, write: writeFileRuleWarning },
  GetFileRequest: { read: readGetFileRequest, write: writeGetFileRequest },
  StatFileRequest: { read: readStatFileRequest, write: writeStatFileRequest },
  FileReply: { read: readFileReply, write: writeFileReply },
  FileInfo: { read: readFileInfo, write: writeFileInfo },
  ListFilesRequest: { read: readListFilesRequest, write: writeListFilesRequest },
  ListFilesReply: { read: readListFilesReply, write: writeListFilesReply },
  FilesCluster: { read: readFilesCluster, write: writeFilesCluster },
  ListedFile: { read: readListedFile, write: writeListedFile },
  FileVersionsRequest: { read: readFileVersionsRequest, write: writeFileVersionsRequest },
  FileVersionsReply: { read: readFileVersionsReply, write: writeFileVersionsReply },
};
