#!/usr/bin/env python3
"""An independent verifier of only1mcp's proofs, written from FORMAT.md alone.

Needs Python 3.10 or newer and nothing else.

  verify.py proof PROOF --keys KEYS [--since EXPORT] [--receipt RECEIPT] [--witness VKEY]
  verify.py consistency FILE --keys KEYS [--since EXPORT] [--witness VKEY]
  verify.py export FILE [--keys KEYS] [--checkpoint NOTE]... [--receipt RECEIPT]... [--witness VKEY]

  verify.py many FILE      each line holds the arguments of one command as a JSON array; prints one line for each

Prints `valid: ...` and exits with 0, or prints `CODE: detail` and exits with 1.
"""

import argparse
import base64
import binascii
import hashlib
import json
import re
import sys

# ---- ed25519, RFC 8032, verification only ----

P = 2**255 - 19
Q = 2**252 + 27742317777372353535851937790883648493
D = -121665 * pow(121666, P - 2, P) % P
ROOT = pow(2, (P - 1) // 4, P)


def recover_x(y, sign):
    if y >= P:
        return None
    square = (y * y - 1) * pow(D * y * y + 1, P - 2, P) % P
    if square == 0:
        return None if sign else 0
    x = pow(square, (P + 3) // 8, P)
    if (x * x - square) % P:
        x = x * ROOT % P
    if (x * x - square) % P:
        return None
    return P - x if x & 1 != sign else x


def decompress(data):
    y = int.from_bytes(data, "little")
    sign, y = y >> 255, y & ((1 << 255) - 1)
    x = recover_x(y, sign)
    return None if x is None else (x, y, 1, x * y % P)


def add(a, b):
    m, n = (a[1] - a[0]) * (b[1] - b[0]) % P, (a[1] + a[0]) * (b[1] + b[0]) % P
    c, d = 2 * a[3] * b[3] * D % P, 2 * a[2] * b[2] % P
    e, f, g, h = n - m, d - c, d + c, n + m
    return (e * f % P, g * h % P, f * g % P, e * h % P)


def multiply(scalar, point):
    out = (0, 1, 1, 0)
    while scalar:
        if scalar & 1:
            out = add(out, point)
        point, scalar = add(point, point), scalar >> 1
    return out


BASE_Y = 4 * pow(5, P - 2, P) % P
BASE_X = recover_x(BASE_Y, 0)
BASE = (BASE_X, BASE_Y, 1, BASE_X * BASE_Y % P)


def verifies(key, message, signature):
    if len(key) != 32 or len(signature) != 64:
        return False
    a, r = decompress(key), decompress(signature[:32])
    s = int.from_bytes(signature[32:], "little")
    if a is None or r is None or s >= Q:
        return False
    h = int.from_bytes(hashlib.sha512(signature[:32] + key + message).digest(), "little") % Q
    left, right = multiply(s, BASE), add(r, multiply(h, a))
    return not (
        (left[0] * right[2] - right[0] * left[2]) % P or (left[1] * right[2] - right[1] * left[2]) % P
    )


# ---- forms ----


class Fault(Exception):
    def __init__(self, code, detail=""):
        super().__init__(f"{code}: {detail}")
        self.code = code


def malformed(detail):
    return Fault("MALFORMED", detail)


def need(condition, detail):
    if not condition:
        raise malformed(detail)


def hash_of(text):
    need(isinstance(text, str) and re.fullmatch("[0-9a-f]{64}", text), "a hash")
    return bytes.fromhex(text)


def bytes_of(text):
    need(isinstance(text, str) and len(text) % 2 == 0 and re.fullmatch("[0-9a-f]*", text), "hexadecimal text")
    return bytes.fromhex(text)


def number(value):
    need(isinstance(value, int) and not isinstance(value, bool) and 0 <= value < 1 << 64, "a number")
    return value


def decimal(text):
    need(re.fullmatch("0|[1-9][0-9]*", text) and int(text) < 1 << 64, "a decimal number")
    return int(text)


def unbase64(text):
    try:
        out = base64.b64decode(text, validate=True)
    except (binascii.Error, ValueError):
        raise malformed("base64") from None
    need(base64.b64encode(out).decode() == text, "base64")
    return out


def u64(value):
    return value.to_bytes(8, "big")


def from_json(text):
    try:
        out = json.loads(text)
    except ValueError:
        raise malformed("JSON") from None
    need(isinstance(out, dict), "an object")
    return out


def path_of(value):
    need(isinstance(value, list) and len(value) <= 64, "a path")
    return [hash_of(text) for text in value]


# ---- chain and tree ----


def link(previous, index, digest):
    return hashlib.sha3_256(previous + u64(index) + digest).digest()


def leaf(index, digest):
    return hashlib.sha256(b"\0" + u64(index) + digest).digest()


def parent(left, right):
    return hashlib.sha256(b"\1" + left + right).digest()


EMPTY = hashlib.sha256().digest()


def split(size):
    return 1 << ((size - 1).bit_length() - 1)


def included(place, size, hash, path):
    """Computes the root from an inclusion path, which RFC 6962 defines recursively from its end."""
    if size == 1:
        return hash if not path else None
    if not path:
        return None
    k = split(size)
    if place < k:
        left = included(place, k, hash, path[:-1])
        return left and parent(left, path[-1])
    right = included(place - k, size - k, hash, path[:-1])
    return right and parent(path[-1], right)


def consistent(old, size, path, root, whole):
    """Computes the old and new root of a subtree from a consistency path, recursively from its end as in RFC 6962."""
    if old == size:
        if whole:
            return (root, root) if not path else None
        return (path[0], path[0]) if len(path) == 1 else None
    if not path:
        return None
    k = split(size)
    if old <= k:
        found = consistent(old, k, path[:-1], root, whole)
        return found and (found[0], parent(found[1], path[-1]))
    found = consistent(old - k, size - k, path[:-1], root, False)
    return found and (parent(path[-1], found[0]), parent(path[-1], found[1]))


def is_consistent(old, new, path):
    (old_size, old_root), (size, root) = old, new
    if old_size == size:
        return not path and old_root == root
    if old_size == 0:
        return not path and old_root == EMPTY
    return old_size < size and consistent(old_size, size, path, old_root, True) == (old_root, root)


class Frontier:
    def __init__(self, size, peaks):
        need(len(peaks) == size.bit_count(), "the frontier")
        self.size, self.peaks = size, list(peaks)

    def append(self, hash):
        size = self.size
        while size & 1:
            hash, size = parent(self.peaks.pop(), hash), size >> 1
        self.peaks.append(hash)
        self.size += 1

    def root(self):
        if not self.peaks:
            return EMPTY
        out = self.peaks[-1]
        for peak in reversed(self.peaks[:-1]):
            out = parent(peak, out)
        return out


# ---- events ----

SEALED = (b"\1", b"\2", b"\3")
ABSENT = {0x05, 0x0A, 0x0B, 0x0C, 0x12, 0x14, 0x15, 0x16, 0x17, 0x18}


def raw_parts(data):
    out = []
    while data:
        need(len(data) >= 4, "a part")
        length, data = int.from_bytes(data[:4], "big"), data[4:]
        need(len(data) >= length, "a part")
        out.append(data[:length])
        data = data[length:]
    return out


def parts(data):
    try:
        return [part.decode() for part in raw_parts(data)]
    except UnicodeDecodeError:
        raise malformed("a text") from None


# Critical events that are not proposed themselves: they are signed with the entry they follow from.
ENTRY_SIGNED = "budget.exceeded budget.unattributed_restart ledger.broken node.alarm node.lost".split()


class Event:
    def __init__(self, data):
        need(data[:1] in (b"\1", b"\2"), "an event's version")
        final = 0x19 if data[:1] == b"\1" else 0x1A
        fields, at, last = {}, 1, 0
        while at < len(data):
            tag, length = data[at], int.from_bytes(data[at + 1 : at + 5], "big")
            need(tag > last and at + 5 + length <= len(data), "an event's fields")
            fields[tag], at, last = data[at + 5 : at + 5 + length], at + 5 + length, tag
        need(last == final, "an event's fields")
        need(all(tag in fields or tag in ABSENT for tag in range(1, final + 1)), "an event's fields")
        self.fields = fields
        sealed = raw_parts(fields.get(0x1A, b""))
        need(len(sealed) % 4 == 0 and bool(sealed) == (final == 0x1A), "an event's sealed parts")
        for number, key, commitment in zip(sealed[::4], sealed[1::4], sealed[2::4]):
            need(number in SEALED and len(key) == 16 and len(commitment) == 32, "an event's sealed parts")
        details = parts(fields[0x19])
        need(len(details) % 2 == 0, "an event's details")
        self.details = list(zip(details[::2], details[1::2]))
        need(all(a < b for a, b in zip(self.details, self.details[1:])), "an event's details")
        self.detail = dict(reversed(self.details))
        self.action = fields[0x06].decode()
        self.is_system_success = fields[0x03] == b"system" and fields[0x08] == b"\1"

    def signers(self):
        actions = "node.set_signing_key node.set_role node.remove cluster.restore cluster.recover_unsafe"
        if not self.is_system_success or self.action not in actions.split():
            return None
        out = {}
        for name, value in self.details:
            if re.fullmatch("signer [0-9]+", name):
                out[int(name[7:])] = bytes.fromhex(value) if re.fullmatch("[0-9a-f]{64}", value) else None
        return out or None

    def origin_after(self, before):
        """Returns cluster and epoch from this event on."""
        details, out = self.detail, []
        if not self.is_system_success or self.action not in ("cluster.restore", "cluster.recover_unsafe"):
            return before
        for suffix in ("_before", ""):
            epoch = details.get("epoch" + suffix, "")
            if not re.fullmatch("[0-9]{1,19}", epoch):
                return before
            out.append((details.get("cluster_id" + suffix, before[0]), int(epoch)))
        follows = out[0] == before and out[1][1] == before[1] + 1 and re.fullmatch("[0-9a-f]{64}", out[1][0])
        return out[1] if follows else before

    def key(self):
        """Returns the node and the signing key that this event announces, if it does."""
        resource = parts(self.fields[0x07])
        if self.is_system_success and self.action == "node.set_signing_key" and resource[0] == "node":
            return decimal(resource[1]), hash_of(self.detail.get("signing_key"))
        return None

    def proposed(self):
        """Returns which kind of statement was signed, and the digest in it."""
        details = self.detail
        name = "entry" if self.action in ENTRY_SIGNED else "content" if "content" in details else "details"
        if not re.fullmatch("[0-9a-f]{64}", details.get(name, "")):
            raise Fault("EVENT_SIGNATURE_INVALID", "its form")
        if name == "details" and self.fields[0x08] == b"\1":
            others = [text.encode() for pair in self.details if pair[0] != name for text in pair]
            encoded = b"".join(len(text).to_bytes(4, "big") + text for text in others)
            return b"2", hashlib.sha3_256(encoded).digest()
        return {"content": b"1", "details": b"2", "entry": b"3"}[name], bytes.fromhex(details[name])

    def check_signature(self, keys, must_know):
        signature = self.fields.get(0x18)
        if signature is None:
            return
        if len(signature) != 72:
            raise Fault("EVENT_SIGNATURE_INVALID", "its form")
        kind, content = self.proposed()
        node = int.from_bytes(signature[:8], "big")
        if node not in keys:
            if must_know or self.action == "audit.drop_payloads" and must_know is not None:
                raise Fault("EVENT_SIGNER_UNKNOWN", f"node {node}")
            return
        message = b"only1mcp event " + kind + b"\n"
        values = {0x04: 0, 0x06: 0, 0x07: 0, 0x0D: signature[:8], 0x0E: 0, 0x19: content}
        if kind == b"3":
            values = {0x0D: signature[:8], 0x19: content}
        for tag, value in values.items():
            value = value or self.fields[tag]
            message += bytes([tag]) + len(value).to_bytes(4, "big") + value
        if not verifies(keys[node], message, signature[8:]):
            raise Fault("EVENT_SIGNATURE_INVALID", f"node {node}")


class DropCheck:
    """Checks dropped payloads against the events that record their drop."""

    def __init__(self, start, tenant):
        self.start, self.all_tenants, self.dropped = start, tenant == "*", {}

    def add_dropped(self, index, digest, record):
        if record is None:
            if self.all_tenants:
                raise Fault("PAYLOAD_MISSING", f"event {index}")
            return
        if record <= index:
            raise Fault("PAYLOAD_MISSING", f"event {index}: its record comes before it")
        self.dropped.setdefault(record, []).append((index, digest))

    def check_record(self, index, event):
        dropped = self.dropped.pop(index, None)
        if dropped is None:
            return
        details = event.detail
        is_record = event.is_system_success and event.action == "audit.drop_payloads" and 0x18 in event.fields
        bounds = [details.get(name, "") for name in ("first", "last", "dropped")]
        if not is_record or not all(re.fullmatch("[0-9]{1,20}", text) for text in bounds):
            raise Fault("PAYLOAD_MISSING", f"event {dropped[0][0]}: {index} is not a record")
        first, last, count = map(int, bounds)
        if dropped[0][0] < first or dropped[-1][0] > last or first <= self.start:
            raise Fault("PAYLOAD_MISSING", f"event {dropped[0][0]}: {index} records {first} to {last}")
        digest = hashlib.sha3_256(b"".join(u64(at) + digest for at, digest in dropped)).hexdigest()
        if len(dropped) != count or details.get("digest") != digest:
            raise Fault("RETENTION_MISMATCH", f"{first} to {last}, recorded by {index}")

    def finish(self):
        for record in sorted(self.dropped):
            raise Fault("PAYLOAD_MISSING", f"event {self.dropped[record][0][0]}: {record} is not in the file")


# ---- checkpoints ----


def key_id(name, kind, key):
    return hashlib.sha256(name.encode() + b"\n" + bytes([kind]) + key).digest()[:4]


class Note:
    def __init__(self, text):
        need(isinstance(text, str) and len(text.encode()) <= 65536, "a note")
        need(not any(c < " " and c != "\n" for c in text), "a note's characters")
        at = text.rfind("\n\n")
        need(at >= 0 and text.endswith("\n") and at + 2 < len(text), "a note")
        self.text, lines = text[: at + 1], text[at + 2 : -1].split("\n")
        need(len(lines) <= 64, "too many signatures")
        self.signatures = []
        for line in lines:
            found = re.fullmatch("\u2014 ([^ ]+) ([^ ]+)", line)
            need(found, "a signature line")
            name, data = found[1], unbase64(found[2])
            need(len(data) > 4 and "+" not in name and not re.search(r"\s", name), "a signature line")
            self.signatures.append((name, data[:4], data[4:]))
        body = self.text.split("\n")
        need(len(body) == 5 and body[4] == "", "a checkpoint's lines")
        origin = re.fullmatch("only1mcp/([0-9a-f]{64})/([1-9][0-9]*)", body[0])
        need(origin, "an origin")
        self.origin = (origin[1], decimal(origin[2]))
        self.size, self.root = decimal(body[1]), unbase64(body[2])
        need(len(self.root) == 32, "a root")
        need(body[3].startswith("chain "), "a chain hash")
        self.chain = hash_of(body[3][6:])

    def check_signers(self, origin, signers):
        if self.origin[0] != origin[0]:
            raise Fault("OTHER_CLUSTER")
        if self.origin[1] != origin[1]:
            raise Fault("OTHER_EPOCH")
        name, by = f"only1mcp/{origin[0]}/{origin[1]}", set()
        for node, key in signers.items():
            if key is None:
                continue
            for line_name, line_id, signature in self.signatures:
                if line_name == name and line_id == key_id(name, 1, key):
                    if not verifies(key, self.text.encode(), signature):
                        raise Fault("SIGNATURE_INVALID", f"node {node}")
                    by.add(node)
        if len(by) < majority(signers):
            raise Fault("QUORUM_MISSING", f"{len(by)} of {len(signers)}")

    def check_witness(self, vkeys):
        for vkey in vkeys:
            need(vkey.count("+") >= 2, "a verifier key")
            name, stated_id, data = vkey.split("+", 2)
            key = unbase64(data)
            need(key[:1] == b"\4" and len(key) == 33 and key_id(name, 4, key[1:]).hex() == stated_id, "a verifier key")
            found = False
            for line_name, line_id, signature in self.signatures:
                if line_name == name and line_id.hex() == stated_id:
                    seconds = int.from_bytes(signature[:8], "big")
                    message = f"cosignature/v1\ntime {seconds}\n{self.text}".encode()
                    if not verifies(key[1:], message, signature[8:]):
                        raise Fault("SIGNATURE_INVALID", name)
                    found = True
            if not found:
                raise Fault("WITNESS_MISSING", name)


class Keys:
    def __init__(self, text):
        file = from_json(text)
        need(file.get("format") == "only1mcp-keys-1", "keys: the format")
        hash_of(file.get("cluster_id"))
        self.origin = (file["cluster_id"], number(file.get("epoch")))
        self.index, self.signers = number(file.get("index")), {}
        need(isinstance(file.get("signers"), list) and file["signers"], "keys: no signers")
        for signer in file["signers"]:
            need(isinstance(signer, dict), "keys: a signer")
            node, key = number(signer.get("node")), signer.get("key")
            need(node not in self.signers, "keys: a node twice")
            self.signers[node] = None if key is None else hash_of(key)


def majority(signers):
    return len(signers) // 2 + 1


class Followed:
    """Tracks the signers along the chain, from the pinned keys on. Places are (index, origin, signers)."""

    def __init__(self, keys):
        self.places, self.pending = [(keys.index, keys.origin, keys.signers)], []

    def event(self, index, event):
        if index > self.places[0][0] and event.signers():
            before = (self.pending or self.places)[-1][1]
            self.pending.append((index, event.origin_after(before), event.signers()))

    def advance_to(self, index):
        waiting, first = [], self.places[0][1]
        for named in self.pending:
            _, origin, signers = self.places[-1]
            cannot_sign = origin != first and sum(key is not None for key in signers.values()) < majority(signers)
            if named[0] <= index and (named[1] != origin or cannot_sign):
                waiting = []
                self.places.append(named)
            else:
                waiting.append(named)
        self.pending = waiting

    def mark_covered(self, index):
        self.places += [named for named in self.pending if named[0] <= index]
        self.pending = [named for named in self.pending if named[0] > index]

    def check(self, note):
        then = ([place for place in self.places if place[0] <= note.size] or self.places[:1])[-1]
        own = ([place for place in self.places if place[1] == note.origin] or [then])[-1]
        if own[1] == then[1] or own[0] > note.size:
            return note.check_signers(then[1], then[2])
        note.check_signers(own[1], own[2])
        raise Fault("ROLLED_BACK", f"{note.size} events of epoch {own[1][1]}")


# ---- files ----


def check_proof(text, followed, receipt, witnesses):
    file = from_json(text)
    need(file.get("format") == "only1mcp-proof-1", "the format")
    index, note_text = number(file.get("index")), file.get("checkpoint")
    previous, digest, own = (hash_of(file.get(name)) for name in ("previous", "digest", "hash"))
    path = path_of(file.get("path"))
    data = None if file.get("bytes") is None else bytes_of(file["bytes"])
    if receipt and (number(receipt.get("audit_index")) != index or receipt.get("event_hash") != own.hex()):
        raise Fault("RECEIPT_MISMATCH")
    if link(previous, index, digest) != own:
        raise Fault("CHAIN_MISMATCH")
    if data is not None:
        if hashlib.sha3_256(data).digest() != digest:
            raise Fault("EDITED")
        Event(data)
    note = Note(note_text)
    followed.check(note)
    if not 1 <= index <= note.size:
        raise Fault("NOT_COVERED")
    if included(index - 1, note.size, leaf(index, digest), path) != note.root:
        raise Fault("INCLUSION_INVALID")
    if index == note.size and note.chain != own:
        raise Fault("CHAIN_MISMATCH")
    note.check_witness(witnesses)
    return f"event {index} of {note.size}"


def check_consistency(text, followed, witnesses):
    file = from_json(text)
    need(file.get("format") == "only1mcp-consistency-1", "the format")
    path, old, new = path_of(file.get("path")), None, None
    old = Note(file.get("old"))
    followed.check(old)
    new = Note(file.get("new"))
    followed.check(new)
    if old.size > new.size:
        raise Fault("ROLLED_BACK")
    if old.size == new.size and old.root != new.root:
        raise Fault("FORKED")
    if not is_consistent((old.size, old.root), (new.size, new.root), path):
        raise Fault("CONSISTENCY_INVALID")
    new.check_witness(witnesses)
    return f"{old.size} events are the beginning of {new.size}"


def check_export(text, keys, checkpoints, receipts, witnesses):
    need(text.endswith("\n"), "the file was cut in a line")
    lines = [from_json(line) for line in text[:-1].split("\n")]
    header, lines = lines[0], lines[1:]
    need(header.get("format") == "only1mcp-audit-1", "the format")
    cluster, epoch = hash_of(header.get("cluster_id")), number(header.get("epoch"))
    start, end = header.get("start"), number(header.get("end_index"))
    need(isinstance(start, dict), "start")
    begin, begin_hash = number(start.get("index")), hash_of(start.get("hash"))
    need(begin > 0 or begin_hash == bytes(32), "the hash before the first event")
    tenant, log_time = header.get("tenant"), number(header.get("log_time_ms"))
    need(isinstance(tenant, str), "tenant")
    trailer = lines.pop() if lines and "signed" in lines[-1] else None
    frontier = Frontier(begin, path_of(header.get("frontier", [])))
    known = {node: key for node, key in (keys.signers if keys else {}).items() if key}
    pinned, announced_at = dict(known), {}
    followed, places, records = keys and Followed(keys), {begin: (begin_hash, frontier.root())}, hashlib.sha256()
    index, hash, drops = begin, begin_hash, DropCheck(begin, tenant)
    must_know = begin == 0 and tenant in ("*", "system") if keys else None
    for at, line in enumerate(lines):
        found, digest, own = number(line.get("index")), hash_of(line.get("digest")), hash_of(line.get("hash"))
        if found != index + 1:
            if found <= index:
                raise Fault("INSERTED", f"event {found} is there again, or out of order")
            later = any(other.get("index") == index + 1 for other in lines[at:])
            raise Fault("MOVED" if later else "DELETED", f"event {index + 1}")
        data = None if line.get("bytes") is None else bytes_of(line["bytes"])
        gone = line.get("expired")
        need(gone is None or isinstance(gone, dict), "an expired payload")
        if data is not None and hashlib.sha3_256(data).digest() != digest:
            raise Fault("EDITED", f"event {found}")
        if link(hash, found, digest) != own:
            raise Fault("CHAIN_BROKEN", f"event {found}")
        index, hash = found, own
        frontier.append(leaf(index, digest))
        places[index] = (hash, frontier)
        if data is None:
            drops.add_dropped(index, digest, None if gone is None else number(gone.get("record")))
        else:
            need(gone is None, "an event with bytes that is marked as expired")
            event = Event(data)
            if event.key():
                known[event.key()[0]] = event.key()[1]
                announced_at[event.key()[0]] = index
            event.check_signature(known, must_know)
            drops.check_record(index, event)
            if followed:
                followed.event(index, event)
        places[index] = (hash, frontier.root())
        records.update(u64(index) + digest + own + (b"\0" if data is None else b"\1"))
    if index != end:
        raise Fault("TRUNCATED", f"{index} instead of {end}")
    drops.finish()
    notes = [(Note(text), True) for text in checkpoints]
    if keys:
        if trailer is None:
            raise Fault("EXPORT_UNSIGNED")
        signed = trailer["signed"]
        need(isinstance(signed, dict), "the last line")
        node, key = number(signed.get("node")), hash_of(signed.get("key"))
        message = b"only1mcp export 1\n" + cluster + u64(epoch) + u64(begin) + begin_hash + u64(end)
        message += u64(log_time) + len(tenant.encode()).to_bytes(4, "big") + tenant.encode() + records.digest()
        if known.get(node) != key or not verifies(key, message, bytes_of(signed.get("signature"))):
            raise Fault("EXPORT_SIGNATURE_INVALID", f"node {node}")
        if trailer.get("checkpoint") is not None:
            notes.append((Note(trailer["checkpoint"]), False))
        for note, given in sorted(notes, key=lambda pair: pair[0].size):
            followed.advance_to(note.size)
            followed.check(note)
            if given:
                note.check_witness(witnesses)
            if note.size < begin:
                raise Fault("NOT_COVERED", f"checkpoint {note.size}")
            if note.size > index:
                raise Fault("TRUNCATED", f"checkpoint {note.size}")
            if places[note.size] != (note.chain, note.root):
                raise Fault("FORKED", f"checkpoint {note.size}")
            followed.mark_covered(note.size)
        followed.advance_to(index)
        is_covered = node in announced_at and any(announced_at[node] <= note.size for note, _ in notes)
        is_attested = is_covered or followed.places[-1][2].get(node) == key
        if pinned.get(node) != key and not (tenant in ("*", "system") and is_attested):
            raise Fault("EXPORT_SIGNATURE_INVALID", f"the key of node {node}")
    for receipt in receipts:
        at = number(receipt.get("audit_index"))
        if at < begin:
            raise Fault("NOT_COVERED", f"receipt {at}")
        if at > index:
            raise Fault("TRUNCATED", f"receipt {at}")
        if places[at][0].hex() != receipt.get("event_hash"):
            raise Fault("FORKED", f"receipt {at}")
    return f"{len(lines)} events, up to {index}", followed


def run(arguments):
    options = argparse.ArgumentParser()
    options.add_argument("what", choices=["proof", "consistency", "export"])
    options.add_argument("file")
    options.add_argument("--keys")
    options.add_argument("--since")
    for many in ("--receipt", "--checkpoint", "--witness"):
        options.add_argument(many, action="append", default=[])
    args = options.parse_args(arguments)

    def read(name):
        with open(name, encoding="utf-8-sig", newline="") as file:
            return file.read().replace("\r\n", "\n")

    try:
        keys = Keys(read(args.keys)) if args.keys else None
        receipts = [from_json(read(name)) for name in args.receipt]
        text = read(args.file)
        if args.what == "export":
            notes = [read(name) for name in args.checkpoint]
            result, _ = check_export(text, keys, notes, receipts, args.witness)
        elif keys is None:
            raise malformed("--keys is needed")
        else:
            followed = check_export(read(args.since), keys, [], [], [])[1] if args.since else Followed(keys)
            if args.what == "proof":
                result = check_proof(text, followed, receipts[0] if receipts else None, args.witness)
            else:
                result = check_consistency(text, followed, args.witness)
    except Fault as fault:
        return 1, str(fault)
    except UnicodeDecodeError:
        return 1, "MALFORMED: not UTF-8"
    return 0, f"valid: {result}"


def main():
    if len(sys.argv) == 3 and sys.argv[1] == "many":
        with open(sys.argv[2], encoding="utf-8") as file:
            for line in file:
                print(run(json.loads(line))[1])
        return 0
    code, result = run(sys.argv[1:])
    print(result)
    return code


if __name__ == "__main__":
    sys.exit(main())
